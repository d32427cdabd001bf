/**
 * The one check behind every OK. It judges the lines, the decisions and the policies of a directory, and needs no flows.
 * It asks the same questions for every command, and a claim only chooses the lines.
 */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import { namespaceOfEnd } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { mayOverlap } from '#policies/access/overlap'
import type { Pattern } from '#policies/patterns/pattern'
import { printPattern } from '#policies/patterns/pattern'
import { compiledNamespaceOf, convertedNamespaceOf } from '#policies/reconcile/target-of-files'
import { parseAccessOf } from '#policies/store/decision-store'
import { patternsOfRow } from '#policies/store/lines/row'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import type { Permit } from '#policies/store/permits'
import type { Workspace } from '#policies/store/workspace'
import { allowedConnectionOf, allowedConnectionsIn, hasEndIn } from './allowed-connections'
import { conflictsOfAcceptances } from './check-acceptances'
import { checkAllowed } from './check-allowed'
import { conflictsOfClusterDefault } from './check-cluster-default'
import { checkEndOfDenial, doubtsOfDenied, wrongEndsOfGuarantees } from './check-ends'
import type { ForbiddenSet } from './check-forbidden'
import { checkForbidden, settleFound } from './check-forbidden'
import { needsLookup } from './check-lookups'
import { conflictsOfPlatforms, isCausedBy } from './check-platform'
import { checkRenamed } from './check-renamed'
import { conflictsOfRules } from './check-rules'
import { compareSource } from './compare-source'
import { conflictsOfWorkloads } from './compare-workloads'
import { forbiddenSetsIn, isOfLine } from './conflicts-of-write'
import {
  accessOfPattern,
  denialsOf,
  denialsOfPattern,
  denialsWithEndIn,
  forbiddenByAccess,
  forbiddenByDenial,
  linesLeftOpenIn,
} from './denials'
import { findIdleLines } from './find-idle-lines'
import { findUnread } from './find-unread'
import { forbiddenByGuarantees } from './guarantees'
import { withInheritedWorkloads } from './inherited-workloads'
import type { CheckedFiles, ObjectFacts } from './known-ends'
import { patternOfConnection } from './known-ends'
import { linesForPartsOf, notesOfLine, notesOfUnreadEnds } from './notes-of-line'
import { rejectBrokenFiles } from './reject-broken-files'
import { isTypedDenial, lastingDoubtsOf, markOfRow, rowsByPlace } from './unchecked-lines'
import type { CheckResults, FilesClaim, FilesVerdict, LineConflict, LineDoubt, LineNote, WrongEnd } from './verdict'
import { namespacesOfConflict, typedConnectionOf } from './verdict'

/**
 * `objects` is what the cluster's objects show about these files, if the caller has read any.
 * It throws a `QueryError` for a file that cannot mean what it says.
 */
export function checkFiles(given: Workspace, claim: FilesClaim, objects?: ObjectFacts): FilesVerdict {
  const namespaces = namespacesOfClaim(given, claim)
  rejectBrokenFiles(given, namespaces)
  const workspace = withInheritedWorkloads({ workspace: given, objects }, ['allow', 'deny'])
  const files = { workspace, objects }
  const ask = (own: CheckedFiles): readonly Partial<CheckResults>[] => {
    if (claim.kind === 'removed') return [checkForbidden(own, forbiddenByAccess(own, claim))]
    return claim.kind === 'directory' ? checkDirectory(own, namespaces, claim) : checkConnection(own, namespaces, claim)
  }
  const results = ask(files)
  const unowned = objects?.withUnownedPolicies()
  const unfinished = unfinishedNamespacesOf(workspace)
    .filter((name) => namespaces.includes(name))
    .map((namespace): LineNote => ({ kind: 'unfinished', namespace }))
  const found = results.flatMap((one) => one.conflicts ?? [])
  const ofUnowned = unowned === undefined ? [] : furtherConflictsOf(ask({ workspace, objects: unowned }), found)
  const conflicts = withoutRepeatedCauses([...found, ...ofUnowned])
  const unverified = results.flatMap((one) => one.unverified ?? [])
  const lasting = lastingDoubtsOf(workspace, unverified, claim)
  const doubts = oneForEachCause([...results.flatMap((one) => one.doubts ?? []), ...lasting.doubts])
  const unread = findUnread(files, claim, namespaces)
  return {
    status: conflicts.length > 0 ? 'not-ready' : doubts.length + unread.length > 0 ? 'unknown' : 'ready',
    conflicts,
    doubts,
    unread,
    unchecked: lasting.unchecked,
    notes: distinctValues([...results.flatMap((one) => one.notes ?? []), ...unfinished]),
  }
}

function namespacesOfClaim(workspace: Workspace, claim: FilesClaim): readonly string[] {
  const all = [...workspace.keys()]
  if (claim.kind === 'directory') return claim.namespaces ?? all
  if (claim.kind === 'removed')
    return all.filter((name) =>
      claim.access.some((one) => accessSides.some((side) => namespaceOfEnd(one[side]) === name)),
    )
  return all.filter((name) => hasEndIn(claim.pattern, name))
}

function checkDirectory(
  files: CheckedFiles,
  namespaces: readonly string[],
  { fresh, namespaces: claimed }: Extract<FilesClaim, { readonly kind: 'directory' }>,
): readonly Partial<CheckResults>[] {
  const { workspace } = files
  const compared = compareSource(workspace, '', namespaces)
  const ofRules = conflictsOfRules(workspace, compared)
  const ofWorkloads = conflictsOfWorkloads(files, namespaces)
  const ofPlatforms = conflictsOfPlatforms(files, namespaces)
  const isNamed = (conflict: LineConflict): boolean =>
    ofPlatforms.some((cause) => isCausedBy(cause, conflict)) ||
    (conflict.kind === 'lookup-fails' && ofRules.some(({ namespace }) => namespace === conflict.namespace)) ||
    (conflict.kind === 'end-denies' &&
      conflict.line === undefined &&
      (ofRules.some(({ namespace }) => namespace === conflict.namespace) ||
        ofWorkloads.some(({ workload }) => conflict.connection.some((end) => end.split(':')[0] === workload))))
  const allowed = allowedConnectionsIn(workspace, compared)
  const ofAllowed = allowed.flatMap((one) => checkAllowed(files, one))
  const isFresh = (place: string): boolean => {
    const row = fresh?.size ? rowsByPlace(workspace).get(place)?.row : undefined
    return row !== undefined && fresh?.has(markOfRow(row)) === true
  }
  const added = allowed.flatMap(({ pattern, places }) => (pattern !== undefined && places.some(isFresh) ? pattern : []))
  const denied = deniedPatternsIn(workspace, namespaces)
  const typedDenials = fresh === undefined ? [] : denied.filter(({ isTyped }) => isTyped)
  const denials = claimed === undefined ? denialsOf(workspace) : denialsWithEndIn(workspace, namespaces)
  const forbidden = [
    ...denials.flatMap((denial) => forbiddenByDenial(files, denial, 'directory') ?? []),
    ...forbiddenByGuarantees(files, namespaces, claimed === undefined),
  ]
  const typed = compared.flatMap(({ line }) =>
    linesLeftOpenIn(convertedNamespaceOf(workspace, line.name).lines, ({ date }) => date === undefined),
  )
  return [
    { conflicts: [...ofRules, ...ofWorkloads, ...ofPlatforms, ...conflictsOfClusterDefault(files)] },
    // A line that lacks its rules, its labels or its addresses is denied for that reason, which is named once.
    ...ofAllowed.map((one) => ({ ...one, conflicts: (one.conflicts ?? []).filter((conflict) => !isNamed(conflict)) })),
    ...forbidden.map((set) => checkForbidden(files, set, namespaces)),
    ...denied.flatMap((denial) => checkServerOfDenial(files, workspace, denial)),
    { conflicts: wrongEndsOfGuarantees(files).filter((conflict) => concerns(conflict, namespaces)) },
    checkRenamed(files, namespaces),
    { conflicts: conflictsOfAcceptances(workspace, namespaces) },
    {
      notes: [...typed.map((spared): LineNote => ({ kind: 'spared', ...spared })), ...findIdleLines(files, namespaces)],
    },
    { notes: added.flatMap((pattern) => notesOfLine(files, 'allow', pattern)) },
    { notes: typedDenials.flatMap(({ pattern }) => notesOfLine(files, 'block', pattern)) },
  ]
}

type ConnectionClaim = Extract<FilesClaim, { readonly pattern: Pattern }>

/** An old fault at an end of the connection is named, and does not affect the status. */
function checkConnection(
  files: CheckedFiles,
  ends: readonly string[],
  claim: ConnectionClaim,
): readonly Partial<CheckResults>[] {
  const { kind, pattern, address } = claim
  const { workspace } = files
  const others = conflictsOfRules(workspace, compareSource(workspace, '', ends)).map(
    ({ namespace }): LineNote => ({ kind: 'other-lines', namespace }),
  )
  const notes = [...others, ...conflictsOfWorkloads(files, ends)]
  const results =
    kind === 'allowed' ? checkAllowedLine(files, ends, pattern, address) : checkDeniedLine(files, ends, claim)
  return [...results, { notes }]
}

/** The claim has the line, and the denials and the guarantees of which its rules admit a part. */
function checkAllowedLine(
  files: CheckedFiles,
  ends: readonly string[],
  pattern: Pattern,
  address: string | undefined,
): readonly Partial<CheckResults>[] {
  const { workspace } = files
  const allowed = allowedConnectionOf(workspace, pattern)
  const places = new Set(allowed.permits.map(({ facts }) => facts.place))
  const forbidden = forbiddenSetsIn(files, ends).map(
    (set): ForbiddenSet => ({
      ...set,
      found: set.found.filter(({ conflict }) => isOfLine(conflict) && places.has(conflict.line)),
    }),
  )
  const access = accessOfPattern(workspace, pattern)
  const isAllowed = ({ meant }: WrongEnd): boolean => {
    const own = patternOfConnection(meant)
    return (
      own !== undefined && accessOfPattern(workspace, own).some((one) => access.some((other) => mayOverlap(one, other)))
    )
  }
  const results = checkAllowed(files, allowed, address)
  const reported = results.flatMap(({ conflicts = [], doubts = [] }) => [
    ...conflicts,
    ...doubts.flatMap((doubt) => (doubt.kind === 'possible' ? doubt.conflict : [])),
  ])
  const isNews = (note: LineNote): boolean =>
    !reported.some(
      (one) =>
        (one.kind === 'way-fails' && note.kind === 'way-fails') ||
        (one.kind === 'end-denies' && note.kind === 'end-unread' && one.direction === note.direction),
    )
  const ofPlatforms = conflictsOfPlatforms(files, ends).filter((cause) =>
    cause.kind === 'dns-differs'
      ? needsLookup(pattern) && hasEndIn({ ...pattern, server: pattern.client }, cause.namespace)
      : [pattern.client.kind, pattern.server.kind].includes(cause.end),
  )
  return [
    ...results.map((one) => ({
      ...one,
      conflicts: (one.conflicts ?? []).filter((conflict) => !ofPlatforms.some((cause) => isCausedBy(cause, conflict))),
    })),
    ...forbidden.map((set) => settleFound(files, set)),
    { conflicts: [...wrongEndsOfGuarantees(files).filter(isAllowed), ...ofPlatforms] },
    { notes: [...notesOfLine(files, 'allow', pattern), ...notesOfUnreadEnds(files, pattern)].filter(isNews) },
  ]
}

function checkDeniedLine(
  files: CheckedFiles,
  ends: readonly string[],
  { pattern, former, isOfWideLine }: ConnectionClaim,
): readonly Partial<CheckResults>[] {
  const stored = deniedPatternsIn(files.workspace, ends).filter(
    (one) => printPattern(one.pattern) === printPattern(pattern),
  )
  const places = stored.flatMap((one) => one.places)
  const connection = typedConnectionOf(pattern)
  const staying = isOfWideLine ? linesForPartsOf(files, ends, pattern) : undefined
  const isSpared = staying && ((permit: Permit): boolean => staying.some(({ place }) => place === permit.facts.place))
  const parts = denialsOfPattern(files.workspace, pattern).flatMap(
    (one) => forbiddenByDenial(files, one, 'cluster', isSpared) ?? [],
  )
  // A denial of every port has one part for each protocol.
  const whole: ForbiddenSet = {
    connection,
    places,
    access: parts.flatMap(({ access }) => access),
    question: { pattern, exceptions: parts.flatMap(({ question }) => question?.exceptions ?? []) },
    found: parts.flatMap(({ found }) => found.map((one) => ({ ...one, conflict: { ...one.conflict, connection } }))),
    isAccepted: parts.length > 0 && parts.every(({ isAccepted }) => isAccepted),
  }
  return [
    checkForbidden(files, whole),
    ...checkServerOfDenial(files, former, { pattern, places }),
    { notes: [...notesOfLine(files, 'block', pattern), ...(staying ?? [])] },
  ]
}

type DeniedPattern = { readonly pattern: Pattern; readonly places: readonly string[]; readonly isTyped: boolean }

function deniedPatternsIn(workspace: Workspace, namespaces: readonly string[]): readonly DeniedPattern[] {
  return [...new Set(namespaces.flatMap((name) => compiledNamespaceOf(workspace, name)?.file ?? []))]
    .flatMap((file) => parseAccessOf(file).rows)
    .filter(({ row }) => row.verb === 'deny')
    .flatMap(({ row, place }) =>
      patternsOfRow(row).map((pattern) => ({ pattern, places: [place], isTyped: isTypedDenial(row) })),
    )
}

function checkServerOfDenial(
  files: CheckedFiles,
  former: Workspace,
  { pattern, places }: Omit<DeniedPattern, 'isTyped'>,
): readonly Partial<CheckResults>[] {
  const unverified = doubtsOfDenied(files, former, pattern).map((doubt) => ({ doubt, places }))
  return [checkEndOfDenial(files, pattern, places[0]), { unverified }]
}

/** Returns the connections that only the policies outside the files break. */
function furtherConflictsOf(
  results: readonly Partial<CheckResults>[],
  known: readonly LineConflict[],
): readonly LineConflict[] {
  const broken = new Set(known.flatMap((one) => ('connection' in one ? one.connection.join() : [])))
  return results
    .flatMap(({ conflicts = [] }) => conflicts)
    .filter((one) => one.kind === 'still-works' || one.kind === 'end-denies' || one.kind === 'lookup-fails')
    .flatMap((one) => (broken.has(one.connection.join()) ? [] : { ...one, isElsewhere: true }))
}

/** All connections of a client fail at the same lookup. */
function withoutRepeatedCauses(conflicts: readonly LineConflict[]): readonly LineConflict[] {
  const keyOf = (conflict: LineConflict): unknown =>
    conflict.kind === 'lookup-fails' ? conflict.connection[0] : conflict
  return [...groupBy(distinctValues(conflicts), keyOf).values()].map(([first]) => first)
}

/** A set of policies, the lookups of a client, and a line with several clients or servers get one doubt each. */
function oneForEachCause(doubts: readonly LineDoubt[]): readonly LineDoubt[] {
  const keyOf = (doubt: LineDoubt): unknown => {
    if (doubt.kind === 'unevaluated') return doubt.policies.join()
    if (doubt.kind === 'unchecked') return doubt.line === undefined ? doubt : `${doubt.line} ${doubt.subject}`
    return doubt.conflict.kind === 'lookup-fails' ? doubt.conflict.connection[0] : doubt
  }
  return [...groupBy(distinctValues(doubts), keyOf).values()].map(([first, ...others]) =>
    first.kind === 'unchecked' && others.length > 0 ? { ...first, further: others.length } : first,
  )
}

function concerns(conflict: WrongEnd, namespaces: readonly string[]): boolean {
  return namespacesOfConflict(conflict).some((glob) => namespaces.some((name) => matchesGlob(glob, name)))
}
