/** Turns the arguments of `policy allow`, `block`, `remove` and `compile` into a function of the directory's files. */

import { badArgument, undefinedOnError } from '#base/failure'
import { isGlob } from '#base/glob'
import type { Labels } from '#objects/model/meta'
import type { Renaming } from '#policies/check/check-renamed'
import type { ConnectionConflict, TypedConnection } from '#policies/check/verdict'
import { parsePattern, parsePatternEnd } from '#policies/patterns/parse-pattern'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { hasArrow, withServiceWord } from '#policies/patterns/typed-text'
import { anyValue } from '#policies/record/required-labels'
import { closeNamespaces } from '#policies/source/close-namespace'
import { compileSource } from '#policies/source/compile-source'
import type { LinesOutcome } from '#policies/source/lines-report'
import type { LinesSetting } from '#policies/source/lines-setting'
import { reportingRefusal } from '#policies/source/reject-conflicts'
import { rejectIncludedConnection, rejectIncludedWorkload } from '#policies/source/reject-included-removal'
import { blockConnection, removeConnection, removeRowSet, removeWorkload } from '#policies/source/remove-lines'
import { renameWorkloads } from '#policies/source/rename-workload'
import { setLines } from '#policies/source/set-lines'
import type { Row } from '#policies/store/lines/row'
import { parseRow } from '#policies/store/lines/row'
import type { WorkloadEnd } from '#policies/store/lines/workload-line'
import type { Workspace } from '#policies/store/workspace'
import type { LinesAction } from '#policies/words/lay-out-lines'

export type LinesCommand = (workspace: Workspace, setting: LinesSetting) => LinesOutcome

export type ChoiceFlags = { readonly reason?: string; readonly for?: readonly string[] }

/** It throws for a mistake in the arguments. */
export function commandOfAction(action: LinesAction, { reason, for: names }: ChoiceFlags): LinesCommand {
  switch (action.kind) {
    case 'allow':
    case 'block': {
      const pattern = parseConnectionOf(action.kind, action.connection)
      if (action.kind === 'allow' && pattern.ports === undefined)
        throw badArgument(`${action.connection[1]} needs its port; add :PORT, or ':*' for all`)
      const verb = action.kind === 'allow' ? 'allow' : 'deny'
      const choice = {
        verb,
        pattern,
        reason: reason || undefined,
        names: names?.map((name) => parseName(name, pattern)),
      } as const
      if (action.kind === 'block') return (workspace, setting) => blockConnection(workspace, choice, setting)
      const isIneffective = (conflict: ConnectionConflict): boolean =>
        conflict.kind === 'way-fails' || (conflict.kind === 'wrong-end' && conflict.verb === 'allow')
      return (workspace, setting) =>
        reportingRefusal(workspace, isIneffective, () => setLines(workspace, choice, setting))
    }
    case 'remove': {
      const row = parseImportedForm(action.connection)
      if (row !== undefined) return (workspace, setting) => removeRowSet(workspace, row, setting)
      const pattern = parseConnectionOf(action.kind, action.connection)
      return (workspace, setting) => {
        const outcome = removeConnection(workspace, pattern, setting)
        rejectIncludedConnection(workspace, pattern, setting, outcome.report)
        return outcome
      }
    }
    case 'remove-workload': {
      const workload = parseWorkload(action.workload, '--workload')
      const oldLabels = parseOldLabels(action.oldLabels)
      return (workspace, setting) => {
        rejectIncludedWorkload(workspace, workload)
        return removeWorkload(workspace, workload, setting, oldLabels)
      }
    }
    case 'rename': {
      const oldLabels = parseOldLabels(action.oldLabels)
      const renamings = action.renamings.map((text) => ({ ...parseRenaming(text), oldLabels }))
      return (workspace, setting) => renameWorkloads(workspace, renamings, setting)
    }
    case 'close':
      return (workspace, setting) => closeNamespaces(workspace, action.namespaces, setting)
    case 'close-cluster':
      return (workspace, setting) => compileSource(workspace, setting, { closesCluster: true })
    default:
      return (workspace, setting) => compileSource(workspace, setting)
  }
}

/** Returns the namespace of each end that has pods, as a glob. It is undefined if the command is about all. */
export function namespacesOfAction(action: LinesAction): readonly string[] | undefined {
  if (!('connection' in action)) return undefined
  const pattern = undefinedOnError(() => parseConnectionOf(action.kind, action.connection))
  return pattern && podEndsOf(pattern).map(({ namespace }) => namespace)
}

function parseName(text: string, { server }: Pattern): string {
  if (server.kind !== 'internet' && server.kind !== 'range')
    throw badArgument('--for needs internet or a range of addresses as the server')
  const end = parsePatternEnd(text, 'server', '--for')
  if (end.kind === 'name') return end.name
  throw badArgument(`--for needs a DNS name, as in api.example.org, and has ${text}`)
}

function parseConnectionOf(command: string, connection: TypedConnection): Pattern {
  if (connection.some(hasArrow))
    throw badArgument(
      `write the client and the server without an arrow, as in: portolan policy ${command} shop/web shop/api:8080`,
    )
  return parsePattern(`${connection[0]} -> ${withServiceWord(connection[1])}`, 'the connection')
}

/** Returns undefined unless the connection has a form that a line can have, and no pattern. */
function parseImportedForm(connection: TypedConnection): Row | undefined {
  const isPattern = undefinedOnError(() => parseConnectionOf('remove', connection)) !== undefined
  if (isPattern || connection.some((end) => /[|#]/.test(end))) return undefined
  return undefinedOnError(() => parseRow('deny', `${connection.join(' -> ')} | by=adopted`, '').row)
}

function parseRenaming(text: string): Renaming {
  const [former = '', successor, further] = text.split('=')
  if (successor === undefined || further !== undefined)
    throw badArgument(`--rename needs the old and the new name, as in shop/web=shop/front, and has ${text}`)
  return { former: parseWorkload(former, '--rename'), successor: parseWorkload(successor, '--rename') }
}

function parseOldLabels(text: string | undefined): Labels | undefined {
  if (text === undefined) return undefined
  const end = undefinedOnError(() => parsePatternEnd(`*/${text}`, 'client', ''))
  const values = end?.kind === 'labels' ? Object.values(end.labels) : []
  if (end?.kind === 'labels' && values.length > 0 && !values.includes(anyValue)) return end.labels
  throw badArgument(`--old-labels needs the labels of a pod, as in app=web,tier=front, and has ${text}`)
}

function parseWorkload(text: string, flag: string): WorkloadEnd {
  const end = parsePatternEnd(text, 'client', flag)
  if (end.kind === 'workload' && !isGlob(end.namespace)) return end
  throw badArgument(`${flag} needs one workload, as in shop/web, and has ${text}`)
}
