/** Joins what all files of a workspace decide. */

import { once } from '#base/memoize'
import type { AccessLine } from '#policies/access/access-line'
import { linesOfMarks, rejectLostDecisions } from '#policies/store/upgrade/older-content'
import { expandRow } from './access-file'
import { answering, orphanedWaits, unansweredWaits } from './answers'
import { closedCluster } from './closed-cluster'
import type { StoredFile } from './decision-store'
import { inheritedFilesOf, ownFilesOf, parseAccessOf, parseDecisionsOf, parseTextOf } from './decision-store'
import type { Decisions, Wait } from './decisions'
import { indexDecisions } from './decisions'
import type { DecisionsFile } from './decisions-text'
import { decisionsOfLines, joinDecisionsFiles, statementsOf } from './line-decisions'
import type { Workspace } from './workspace'
import { markedAccessIn, storeOf } from './workspace'

/** `decisiveLines` are the lines of `access` without those of plain rows. */
export type WorkspaceDecisions = Decisions & { readonly decisiveLines: readonly AccessLine[] }

export function decisionsOfWorkspace(workspace: Workspace): WorkspaceDecisions {
  const [own, inherited] = [ownFilesOf(storeOf(workspace)), inheritedFilesOf(storeOf(workspace))]
  const sharedWaits = includedWaitLinesOf(inherited, own)
  const decisions = joinDecisions([
    ...inherited.map((file) => forEveryCluster(parseDecisionsOf(file))),
    ...own.flatMap((file) => [parseTextOf(file), statementsOf(parseAccessOf(file))]),
    decisionsOfLines([...own.flatMap((file) => parseAccessOf(file).decisiveLines), ...sharedWaits]),
  ])
  const decisive = [...linesOfFiles([...inherited, ...own], 'decisiveLines'), ...sharedWaits]
  const namespaces = [...new Set(own.flatMap((file) => parseAccessOf(file).namespaces))]
  const converted = new Set(own.flatMap((file) => [...parseAccessOf(file).context.namespaces.keys()]))
  for (const file of own)
    if (file.text === undefined) rejectLostDecisions(file.path, parseAccessOf(file).older, converted, decisions)
  const waits = unansweredWaits([...decisions.waits, ...orphanedWaits(decisions, decisive, converted)], decisive)
  const stored = new Set([...namespaces, ...inherited.flatMap((file) => parseAccessOf(file).namespaces)])
  const ofComments = once(() =>
    linesOfMarks(
      [...workspace.keys()].flatMap((name) => (stored.has(name) ? [] : markedAccessIn(workspace, name))),
      waits,
    ),
  )
  const lacksLine = ({ id }: Wait): boolean =>
    !decisive.some((line) => line.verb === 'wait' && (line.waitId ?? line.id) === id)
  const ofWaits = waits.some(lacksLine) ? ofComments().filter(({ verb }) => verb === 'wait') : []
  const answered = answering(decisive, waits)
  const allLines = once(() => [
    ...[...linesOfFiles([...inherited, ...own], 'lines'), ...sharedWaits].map(answered),
    ...ofComments(),
  ])
  return {
    ...decisions,
    waits,
    decisiveLines: [...decisive.map(answered), ...ofWaits],
    access: {
      namespaces,
      get lines() {
        return allLines()
      },
    },
  }
}

/** An included file has no namespace and need not define its workloads, so the files of the cluster give its waits their pods. */
function includedWaitLinesOf(inherited: readonly StoredFile[], own: readonly StoredFile[]): readonly AccessLine[] {
  return inherited
    .flatMap((file) => (file.isIncluded ? parseAccessOf(file).rows : []))
    .filter((stored) => stored.row.verb === 'wait' && stored.lines.length === 0)
    .flatMap(({ row, place }) => own.flatMap((file) => expandRow(parseAccessOf(file).context, row, place).lines))
    .filter(({ lookups }) => lookups === undefined)
}

function linesOfFiles(files: readonly StoredFile[], which: 'lines' | 'decisiveLines'): readonly AccessLine[] {
  // The queries that the DNS proxy passes are part of another line's connection.
  return files.flatMap((file) => parseAccessOf(file)[which]).filter(({ lookups }) => lookups === undefined)
}

/**
 * Returns the decisions of a shared file that hold in every cluster.
 * An accepted risk and a retired connection depend on the record of one cluster, so each cluster decides them itself.
 */
function forEveryCluster(file: DecisionsFile): DecisionsFile {
  return { ...file, decisions: file.decisions.filter(({ verb, id }) => verb === 'deny' || id === closedCluster.id) }
}

/** Returns everything that the files decide. */
export function decisionsOfFiles(files: readonly StoredFile[]): Decisions {
  return {
    ...joinDecisions(files.map(parseDecisionsOf)),
    access: { namespaces: [], lines: linesOfFiles(files, 'lines') },
  }
}

function joinDecisions(files: readonly DecisionsFile[]): Decisions {
  const { decisions, asked, removals, patterns, waits, groups } = joinDecisionsFiles(files)
  const removed = new Set(removals.flatMap(({ id, title }) => [id, title]))
  const removedTitles = new Map(removals.map(({ id, title }) => [id, title]))
  return { ...indexDecisions(decisions, asked, patterns, waits, groups), removed, removedTitles }
}
