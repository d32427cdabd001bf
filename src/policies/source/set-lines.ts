/** `policy allow` and `policy block`: set the lines of one pattern at both ends, and change only their rules. */

import { didYouMean } from '#base/closest-name'
import { matchesGlob } from '#base/glob'
import { badRequest } from '#diagnosis/context/query-error'
import { rejectBrokenFiles } from '#policies/check/reject-broken-files'
import { addressOf } from '#policies/check/resolve-ends'
import { markOfRow, rowsByPlace } from '#policies/check/unchecked-lines'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { editedSince } from '#policies/reconcile/edited-since'
import { isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { splitVerb } from '#policies/store/line-fields'
import { rowOfPattern } from '#policies/store/lines/row'
import { printWorkloadLines } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { hasStoredLines, policiesInFiles, storeOf } from '#policies/store/workspace'
import { allowLines } from './allow-lines'
import { completePlatforms, withUncheckedLines } from './complete-platform'
import { convertNamespaces, olderNamespacesAmong } from './convert-files'
import { warningsOfCopies } from './current-copies'
import { withDroppedWorkloads } from './dropped-workloads'
import type { LinesOutcome, LinesReport } from './lines-report'
import { reportOf, warningsOfWrite } from './lines-report'
import type { LinesSetting } from './lines-setting'
import { settingOfPattern, verdictOf } from './lines-setting'
import { rejectSharedEnds } from './reject-wider-names'
import { resolutionOf, resolveArguments } from './resolve-lines'
import type { LinesChoice } from './type-row'
import { withdrawLines } from './withdraw-lines'

/** It throws a `QueryError` for a mistake, and for a connection that a guarantee may forbid. */
export function setLines(given: Workspace, typed: LinesChoice, whole: LinesSetting): LinesOutcome {
  const completed = completePlatforms(given, whole)
  const { verb, isOfWideLine = false } = typed
  const pattern = verb === 'none' ? typed.pattern : resolveArguments(completed, typed.pattern, whole)
  const setting = settingOfPattern(whole, pattern)
  const choice = { ...typed, pattern }
  const ends = endNamespacesOf(completed, pattern)
  rejectBrokenFiles(completed, ends)
  const converted = convertNamespaces(completed, namespacesToConvert(completed, ends, choice), whole)
  const namespaces = ends.filter((namespace) => hasStoredLines(converted, namespace))
  if (namespaces.length === 0) throw noNamespaceError(converted, pattern)
  const change =
    verb === 'allow'
      ? allowLines(converted, choice, namespaces, setting)
      : withdrawLines(converted, choice, namespaces, setting)
  const { workspace: written } = change
  if (verb !== 'none') rejectSharedEnds(written, [pattern], setting)
  const kind = verb === 'allow' ? 'allowed' : 'blocked'
  const address = addressOf(typed.pattern.server)
  const changed = changedLinesOf(converted, written)
  // Without its denial, a connection may work or fail, as the other lines say.
  const isLifted = verb === 'none' && changed.removedLines.some((line) => splitVerb(line).verb === 'deny')
  const mark = markOfRow(rowOfPattern(verb === 'allow' ? 'allow' : 'deny', pattern, new Map()))
  const isKnown = [...rowsByPlace(converted).values()].some(({ row }) => row.verb === verb && markOfRow(row) === mark)
  const fresh = new Set(isKnown || setting.isReviewed ? [] : [mark])
  const claim = isLifted
    ? ({ kind: 'directory', namespaces: [] } as const)
    : ({ kind, pattern, address, former: converted, fresh, isOfWideLine } as const)
  const verdict = verdictOf(setting, verb === 'none' ? withDroppedWorkloads(written, converted) : written, claim)
  const workspace = withUncheckedLines(written, verdict.unchecked, (own) => own === mark)
  const warnings = [
    ...resolutionOf(typed.pattern, pattern),
    ...change.warnings,
    ...warningsOfCopies(workspace, namespaces),
    ...warningsOfWrite(given, workspace),
  ]
  const report = { ...reportOf(verdict, warnings), ...changed }
  return { report, edited: editedSince(given, workspace) }
}

function endNamespacesOf(workspace: Workspace, pattern: Pattern): readonly string[] {
  const hasEnd = (name: string): boolean => podEndsOf(pattern).some(({ namespace }) => matchesGlob(namespace, name))
  return [...workspace.keys()].filter(hasEnd)
}

/** A namespace with only handwritten policies gets an access file if they isolate an end, and may not admit the connection. */
function namespacesToConvert(workspace: Workspace, ends: readonly string[], { verb }: LinesChoice): readonly string[] {
  const older = olderNamespacesAmong(workspace, ends)
  const isClosedByHand = (namespace: string): boolean =>
    !hasStoredLines(workspace, namespace) &&
    policiesInFiles(workspace, namespace).some((policy) => isolatedDirectionsOf(policy).length > 0)
  return ends.filter((namespace) => older.includes(namespace) || (verb !== 'none' && isClosedByHand(namespace)))
}

function noNamespaceError(workspace: Workspace, pattern: Pattern): Error {
  const names = [...new Set(podEndsOf(pattern).map(({ namespace }) => namespace))]
  const hint = names.map((name) => didYouMean(name, workspace.keys())).find((one) => one !== undefined)
  return badRequest(
    `the directory has no policies for ${names.join(' or ')}${hint ?? '; name the directory that has them, or close that namespace with portolan policy review or policy compile --close'}`,
  )
}

export function changedLinesOf(before: Workspace, after: Workspace): Pick<LinesReport, 'addedLines' | 'removedLines'> {
  const changed = ownFilesOf(storeOf(after)).flatMap((file) => {
    const old = storeOf(before).get(file.path)?.file
    return old === undefined || old.access === file.access
      ? []
      : [[old, file].map((one) => new Set(parseAccessOf(one).rows.map(({ text }) => text)))]
  })
  const onlyIn = (own = new Set<string>(), other = new Set<string>()): readonly string[] =>
    [...own].filter((text) => !other.has(text))
  // The selector of a workload that no file had comes from manifests or from the cluster, so the user should see it.
  const known = workloadsOfStore(storeOf(before))
  const defined = [...workloadsOfStore(storeOf(after))].flatMap(([key, lines]) => (known.has(key) ? [] : lines))
  return {
    addedLines: [
      ...new Set(changed.flatMap(([old, next]) => onlyIn(next, old))),
      ...defined.flatMap(printWorkloadLines),
    ],
    removedLines: [...new Set(changed.flatMap(([old, next]) => onlyIn(old, next)))],
  }
}
