/** Tests that a renamed workload has every connection of its former name. A merge can add a line for that name. */

import { distinctValues } from '#base/distinct-values'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessIn, allPorts, directions, subjectSideOf } from '#policies/access/access'
import type { LineSide } from '#policies/access/access-line'
import { compareWith } from '#policies/access/beyond'
import { printEnd } from '#policies/patterns/pattern'
import type { AccessFile, StoredRow } from '#policies/store/access-file'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import type { EndWord } from '#policies/store/lines/end-word'
import { wordOfPattern } from '#policies/store/lines/end-word'
import type { LineContext } from '#policies/store/lines/resolve-word'
import { resolveWord, subjectsOfLine } from '#policies/store/lines/resolve-word'
import type { Row } from '#policies/store/lines/row'
import { isDerivedRow } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import { isWordOf, wordOfWorkload, workloadsAt } from '#policies/store/lines/workload-line'
import { contextOfStore, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import type { CheckResults, SuccessorLacks } from './verdict'

export type Renaming = { readonly former: WorkloadEnd; readonly successor: WorkloadEnd }

export function checkRenamed(
  { workspace, objects }: CheckedFiles,
  namespaces: readonly string[],
): Partial<CheckResults> {
  const claimed = accessFilesOf(workspace).filter((file) => file.namespaces.some((name) => namespaces.includes(name)))
  const renamings = renamingsOf(workspace).filter(({ former }) =>
    claimed.some(({ context }) => workloadsAt(context.workloads, former).length > 0),
  )
  // While the objects have both workloads, each can have connections of its own.
  const replaced = renamings.filter(({ former }) => objects?.servedPortsOf(former) === undefined)
  return {
    conflicts: replaced.flatMap((renaming) => findLackedConnections(workspace, claimed, renaming)),
    notes: renamings.map(({ former }) => ({ kind: 'former-stays', workload: printEnd(former) })),
  }
}

/** Returns what the `workload` lines of all files say. */
export function renamingsOf(workspace: Workspace): readonly Renaming[] {
  const table = workloadsOfStore(storeOf(workspace))
  const lines = accessFilesOf(workspace).flatMap(({ context }) => [...context.workloads.values()].flat())
  return distinctValues(
    lines.flatMap((line) => {
      const former = line.renamed && wordOfWorkload(table, line).pattern
      return line.renamed !== undefined && former?.kind === 'workload' ? { former, successor: line.renamed } : []
    }),
  )
}

function accessFilesOf(workspace: Workspace): readonly AccessFile[] {
  return ownFilesOf(storeOf(workspace)).map((file) => parseAccessOf(file))
}

function findLackedConnections(
  workspace: Workspace,
  claimed: readonly AccessFile[],
  { former, successor }: Renaming,
): readonly SuccessorLacks[] {
  const files = accessFilesOf(workspace)
  const contextOf = ({ context }: AccessFile): LineContext => contextOfStore(storeOf(workspace), context.platform)
  // A denial for the successor is a decision about that connection too.
  const findUndecided = compareWith(
    files.flatMap((file) => file.rows.flatMap(({ row }) => accessOfRow(contextOf(file), row))),
  )
  const rename = (word: EndWord): EndWord => (isWordOf(former, word) ? wordOfPattern(successor) : word)
  const needsRule = (access: Access, { fields }: Row): boolean =>
    files.some(({ context }) =>
      directions.some(
        (direction) =>
          subjectsOfLine(context, [access[subjectSideOf({ direction })]], direction, fields.get('only')).length > 0,
      ),
    )
  const conflictsOfRow = (file: AccessFile, { row, place }: StoredRow): readonly SuccessorLacks[] =>
    row.clients
      .flatMap((client) => row.servers.map((server) => [client, server] as const))
      .filter((ends) => ends.some((word) => isWordOf(former, word)))
      .filter(([client, server]) => {
        const renamed = { ...row, clients: [rename(client)], servers: [rename(server)] }
        return findUndecided(accessOfRow(contextOf(file), renamed)).some((access) => needsRule(access, row))
      })
      .map(([client, server]) => ({
        kind: 'successor-lacks',
        connection: [client.text, row.ports === undefined ? server.text : `${server.text}:${row.ports.text}`],
        former: printEnd(former),
        successor: printEnd(successor),
        line: place,
      }))
  const conflicts = claimed.flatMap((file) =>
    file.rows.flatMap((stored) =>
      stored.row.verb === 'deny' || isDerivedRow(stored.row) ? [] : conflictsOfRow(file, stored),
    ),
  )
  // The files of both ends can have the same line.
  return conflicts.filter(
    ({ connection }, at) => conflicts.findIndex((one) => one.connection.join() === connection.join()) === at,
  )
}

function accessOfRow(context: LineContext, row: Row): readonly Access[] {
  const endsOf = (words: readonly EndWord[], side: LineSide): readonly AccessEnd[] =>
    words.flatMap((word) => resolveWord(context, word, side, 'allow')).flatMap(({ ends }) => ends)
  return accessIn({
    clients: endsOf(row.clients, 'client'),
    servers: endsOf(row.servers, 'server'),
    ports: row.ports?.list ?? [allPorts],
  })
}
