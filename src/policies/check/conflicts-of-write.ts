/** Chooses the conflicts for which a write is refused: those that it adds among Portolan's own lines. */

import { distinctValues } from '#base/distinct-values'
import { memoize } from '#base/memoize'
import type { Access } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { endsMayOverlap } from '#policies/access/overlap'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { StoredRow } from '#policies/store/access-file'
import { ownFilesOf, parseAccessOf } from '#policies/store/decision-store'
import { isStatedRow, patternsOfRow } from '#policies/store/lines/row'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import { findWrongEnd, wrongEndsOfGuarantees } from './check-ends'
import type { ForbiddenSet } from './check-forbidden'
import { checkForbidden, settleFound, withAbsentExceptions } from './check-forbidden'
import { findFailingWays, stillWorks } from './check-ways'
import { denialsOf, denialsWithEndIn, forbiddenByDenial } from './denials'
import { forbiddenByGuarantees } from './guarantees'
import { withInheritedWorkloads } from './inherited-workloads'
import type { CheckedFiles, ExampleCall, ExceptedPattern, ObjectFacts } from './known-ends'
import { markOfRow } from './unchecked-lines'
import type { ConnectionConflict, StillWorks, WayFails, WrongEnd } from './verdict'

export type CheckedWrite = {
  readonly before: Workspace
  readonly after: FilesAfterWrite
  readonly namespaces: readonly string[]
  /** The places of the lines whose rules it adds. */
  readonly ruled: ReadonlySet<string | undefined>
  /** The rules that can admit more than the files did. */
  readonly opened: readonly Access[]
}

/** `findLostCall` returns a call that these files allow, and that the `other` files do not. */
type FilesAfterWrite = CheckedFiles & {
  readonly objects:
    | (ObjectFacts & {
        readonly findLostCall: (other: Workspace, connections: ExceptedPattern) => ExampleCall | undefined
      })
    | undefined
}

export type WriteConflict = ConflictOfLine | AddedCall | WayFails | WrongEnd

type ConflictOfLine = Extract<ConnectionConflict, { kind: 'rule-admits' | 'guarantee' }> & { readonly line: string }

/** A call that only the write lets through. `denial` is the place of its `deny` line, and is unset for a guarantee. */
type AddedCall = StillWorks & { readonly denial: string | undefined }

/** `possible` are those that the input neither confirms nor refutes. */
export type ConflictsOfWrite = Readonly<Record<'certain' | 'possible', readonly WriteConflict[]>>

/** A new guarantee, and a conflict that only someone else's policy causes, are not among them. Their lines are stored. */
export function conflictsOfWrite({ before, after, namespaces, ruled, opened }: CheckedWrite): ConflictsOfWrite {
  const rows = addedRowsOf(before, after.workspace)
  const denied = new Set(rows.flatMap((stored) => (isNewDenial(before, stored) ? stored.place : [])))
  const stated = rows.filter(({ row }) => row.verb !== 'deny')
  if (ruled.size + opened.length + denied.size + stated.length === 0) return { certain: [], possible: [] }
  const files = { ...after, workspace: withInheritedWorkloads(after, ['deny']) }
  const isAdded = (conflict: ConnectionConflict, set: ForbiddenSet): boolean =>
    isOfLine(conflict) && (ruled.has(conflict.line) || set.places.some((place) => denied.has(place)))
  const sets = forbiddenSetsIn(files, namespaces)
  const results = sets.map((set) =>
    settleFound(files, { ...set, found: set.found.filter(({ conflict }) => isAdded(conflict, set)) }),
  )
  const ofSelectors = [
    ...results.flatMap(({ conflicts }) => conflicts).filter(isOfLine),
    ...stated.flatMap(({ row }) => conflictsOfAllowingRow(files, row)),
    ...(ruled.size === 0 ? [] : addedWrongGuarantees(before, files)),
  ]
  return {
    certain:
      ofSelectors.length > 0
        ? distinctValues(ofSelectors)
        : sets.flatMap((set) => (sharesPodsWith(set, opened) && findAddedCall(before, files, set)) || []),
    possible: results
      .flatMap(({ doubts, unverified }) => [...doubts, ...unverified.map(({ doubt }) => doubt)])
      .flatMap((doubt) => (doubt.kind === 'possible' && isOfLine(doubt.conflict) ? doubt.conflict : [])),
  }
}

/** A waypoint or a node can stand in for one end of a call, so the other end is enough. */
function sharesPodsWith({ access }: ForbiddenSet, rules: readonly Access[]): boolean {
  return access.some((own) =>
    accessSides.some(
      (side) => own[side].kind === 'pods' && rules.some((rule) => endsMayOverlap(rule[side], own[side])),
    ),
  )
}

/** No selector shows a call through the tunnel of a mesh, or to an address that two names share. */
function findAddedCall(before: Workspace, files: FilesAfterWrite, set: ForbiddenSet): AddedCall | undefined {
  const { objects } = files
  const { connection, question, places } = set
  if (question === undefined || !objects?.knowsEnds(question.pattern)) return undefined
  if (checkForbidden(files, set).conflicts.length === 0) return undefined
  const call = objects.findLostCall(before, withAbsentExceptions(files, question))
  return call && { ...stillWorks(connection, call), denial: places[0] }
}

/** Returns the denials and the guarantees that can have an end in these namespaces. */
export function forbiddenSetsIn(files: CheckedFiles, namespaces: readonly string[]): readonly ForbiddenSet[] {
  return [
    ...denialsWithEndIn(files.workspace, namespaces).flatMap((one) => forbiddenByDenial(files, one, 'directory') ?? []),
    ...forbiddenByGuarantees(files, namespaces),
  ]
}

/** True if the rule of an `allow` or a `wait` line admits what is forbidden. */
export function isOfLine(conflict: ConnectionConflict): conflict is ConflictOfLine {
  return conflict.kind === 'rule-admits'
    ? conflict.line !== undefined
    : conflict.kind === 'guarantee' && conflict.policy === undefined
}

function addedRowsOf(before: Workspace, after: Workspace): readonly StoredRow[] {
  return ownFilesOf(storeOf(after)).flatMap((file) => {
    const old = storeOf(before).get(file.path)?.file
    if (old?.access === file.access) return []
    const known = old === undefined ? new Set() : marksIn(parseAccessOf(old).rows)
    return parseAccessOf(file).rows.filter(({ row }) => isChosen(row) && !known.has(markOfRow(row)))
  })
}

const isChosen = (row: StoredRow['row']): boolean => row.verb === 'deny' || isStatedRow(row)

const marksIn = memoize(
  (rows: readonly StoredRow[]) => new Set(rows.flatMap(({ row }) => (isChosen(row) ? markOfRow(row) : []))),
)

/** A file can also take a denial over from another file, or get other words for it. */
function isNewDenial(before: Workspace, stored: StoredRow): boolean {
  return stored.row.verb === 'deny' && stored.lines.some(({ id }) => !deniedIdsOf(before).has(id))
}

const deniedIdsOf = memoize(
  (workspace: Workspace): ReadonlySet<string> =>
    new Set([...denialsOf(workspace), ...knownDecisions(workspace).denials].map(({ id }) => id)),
)

/**
 * Returns why a new `allow` line would not work, whatever other policies do.
 * A review also denies a recorded attempt on a port that its server lacks, so this is not asked of a denial.
 */
function conflictsOfAllowingRow(files: CheckedFiles, row: StoredRow['row']): readonly WriteConflict[] {
  return patternsOfRow(row).flatMap<WriteConflict>(
    (pattern) =>
      findWrongEnd(files, 'allow', pattern) ?? findFailingWays(files, pattern).filter((way) => !way.keepsSource),
  )
}

function addedWrongGuarantees(before: Workspace, files: CheckedFiles): readonly WrongEnd[] {
  const found = wrongEndsOfGuarantees(files)
  const known = found.length === 0 ? [] : wrongEndsOfGuarantees({ ...files, workspace: before })
  return found.filter(({ connection }) => !known.some((one) => one.connection.join() === connection.join()))
}
