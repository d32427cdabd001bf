/** The one check behind every OK. It judges the lines, the decisions and the policies of a directory, and needs no flows. */

import { distinctValues } from '#base/distinct-values'
import { matchesGlob } from '#base/glob'
import { isPods, podEndsOf } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import { unfinishedNamespacesOf } from '#policies/store/namespace-fields'
import type { Workspace } from '#policies/store/workspace'
import { conflictsOfAcceptances } from './check-acceptances'
import { checkAllowed, doubtsOfLines } from './check-allowed'
import { checkBlocked, checkDenials } from './check-denials'
import { conflictsOfDns } from './check-dns'
import {
  absentEndsOf,
  checkEndsOfLines,
  doubtsOfDenied,
  findWrongEnd,
  sharedLabelsOf,
  wrongEndsOfGuarantees,
} from './check-ends'
import { checkGuarantees } from './check-guarantees'
import { checkInheritedGuarantees, conflictsOfInheritedRules } from './check-inherited-rules'
import { checkLookups } from './check-lookups'
import { doubtsOfOpenEnds } from './check-open-ends'
import { checkOtherEnds } from './check-other-ends'
import { checkOtherPolicies, doubtsOfOtherPolicies } from './check-other-policies'
import { doubtsOfOutsideEnds } from './check-outside-ends'
import { checkRenamed } from './check-renamed'
import { conflictsOfRules } from './check-rules'
import { conflictsOfStated, translatedLinesOf } from './check-stated'
import { checkWaysOfAllowed } from './check-ways'
import { compareSource } from './compare-source'
import { conflictsOfWorkloads } from './compare-workloads'
import { findIdleLines } from './find-idle-lines'
import { findUnread } from './find-unread'
import { withInheritedWorkloads } from './inherited-workloads'
import type { CheckedFiles, ObjectFacts } from './known-ends'
import { rejectBrokenFiles } from './reject-broken-files'
import type { CheckResults, FilesClaim, FilesVerdict, LineNote, WrongEnd } from './verdict'
import { namespacesOfConflict } from './verdict'

/**
 * `objects` is what the cluster's objects show about these files, if the caller has read any.
 * It throws a `QueryError` for a file that cannot mean what it says.
 */
export function checkFiles(given: Workspace, claim: FilesClaim, objects?: ObjectFacts): FilesVerdict {
  const namespaces = namespacesOfClaim(given, claim)
  rejectBrokenFiles(given, namespaces)
  const workspace = withInheritedWorkloads({ workspace: given, objects }, ['allow', 'deny'])
  const files = { workspace, objects }
  const results =
    claim.kind === 'directory' ? checkDirectory(files, namespaces, claim) : checkConnection(files, namespaces, claim)
  const unfinished = unfinishedNamespacesOf(workspace)
    .filter((name) => namespaces.includes(name))
    .map((namespace): LineNote => ({ kind: 'unfinished', namespace }))
  const conflicts = distinctValues(results.flatMap((one) => one.conflicts ?? []))
  const doubts = distinctValues(results.flatMap((one) => one.doubts ?? []))
  const unread = findUnread(files, claim, namespaces)
  return {
    status: conflicts.length > 0 ? 'not-ready' : doubts.length + unread.length > 0 ? 'unknown' : 'ready',
    conflicts,
    doubts,
    unread,
    notes: distinctValues([...results.flatMap((one) => one.notes ?? []), ...unfinished]),
  }
}

function namespacesOfClaim(workspace: Workspace, claim: FilesClaim): readonly string[] {
  const all = [...workspace.keys()]
  if (claim.kind === 'directory') return claim.namespaces ?? all
  return all.filter((name) => podEndsOf(claim.pattern).some(({ namespace }) => matchesGlob(namespace, name)))
}

function checkDirectory(
  files: CheckedFiles,
  namespaces: readonly string[],
  { added = [], denied = [], namespaces: claimed }: Extract<FilesClaim, { readonly kind: 'directory' }>,
): readonly Partial<CheckResults>[] {
  const { workspace } = files
  const compared = compareSource(workspace, '', namespaces)
  const permits = compared.flatMap(({ lines }) => lines.permits)
  const stated = new Set(permits.map(({ facts }) => facts.id))
  const ofOutsideClients = knownDecisions(workspace).patterns.flatMap(({ id, pattern }) =>
    stated.has(id) && !isPods(pattern.client) ? pattern : [],
  )
  const ofRules = conflictsOfRules(workspace, compared)
  // A line that lacks its rules is denied for that reason, which is named once.
  const compiled = namespaces.filter((name) => !ofRules.some(({ namespace }) => namespace === name))
  return [
    { conflicts: ofRules },
    { conflicts: conflictsOfInheritedRules(workspace, namespaces) },
    checkGuarantees(files, namespaces),
    ...checkInheritedGuarantees(files, namespaces),
    { conflicts: wrongEndsOfGuarantees(files).filter((one) => concerns(one, namespaces)) },
    { conflicts: conflictsOfWorkloads(files, namespaces) },
    { conflicts: conflictsOfDns(files, namespaces) },
    ...checkOtherEnds(files, permits),
    ...translatedLinesOf(files, permits).map(({ pattern }) => ({
      conflicts: conflictsOfStated(files, pattern, compiled),
    })),
    checkEndsOfLines(files, namespaces),
    ...ofOutsideClients.map((pattern) => ({ conflicts: checkWaysOfAllowed(files, pattern).conflicts ?? [] })),
    checkDenials(files, namespaces),
    { doubts: claimed === undefined ? [...doubtsOfOpenEnds(files), ...doubtsOfOutsideEnds(files, permits)] : [] },
    checkRenamed(files, namespaces),
    { notes: findIdleLines(files, namespaces) },
    { conflicts: conflictsOfAcceptances(workspace, namespaces) },
    { doubts: doubtsOfLines(files, added) },
    { doubts: denied.flatMap((pattern) => doubtsOfDenied(files, workspace, pattern)) },
    { doubts: added.flatMap((pattern) => doubtsOfOtherPolicies(files, 'allowed', pattern)) },
    checkOtherPolicies(files, namespaces),
    { notes: added.flatMap((pattern) => absentEndsOf(files, 'allow', pattern)) },
    { notes: added.flatMap((pattern) => sharedLabelsOf(files, pattern)) },
    { notes: denied.flatMap((pattern) => absentEndsOf(files, 'block', pattern)) },
  ]
}

/** An old fault at an end of the connection is named, and does not affect the status. */
function checkConnection(
  files: CheckedFiles,
  ends: readonly string[],
  { kind, pattern, address, former }: Exclude<FilesClaim, { readonly kind: 'directory' }>,
): readonly Partial<CheckResults>[] {
  const notes = conflictsOfRules(files.workspace, compareSource(files.workspace, '', ends)).map(
    ({ namespace }): LineNote => ({ kind: 'other-lines', namespace }),
  )
  const absent = absentEndsOf(files, kind === 'allowed' ? 'allow' : 'block', pattern)
  const common = {
    doubts: doubtsOfOtherPolicies(files, kind, pattern),
    notes: [...absent, ...notes, ...conflictsOfWorkloads(files, ends)],
  }
  if (kind === 'allowed') {
    const ofEnds = { conflicts: addedWrongGuarantees(files, former), notes: sharedLabelsOf(files, pattern) }
    const ofLookups = address === undefined ? checkLookups(files, pattern) : []
    return [checkAllowed(files, pattern), checkWaysOfAllowed(files, pattern, address), ...ofLookups, ofEnds, common]
  }
  const wrong = findWrongEnd(files, 'block', pattern)
  const ofEnds = { conflicts: wrong === undefined ? [] : [wrong], doubts: doubtsOfDenied(files, former, pattern) }
  return [checkBlocked(files, pattern), ofEnds, common]
}

function addedWrongGuarantees(files: CheckedFiles, former: Workspace): readonly WrongEnd[] {
  const found = wrongEndsOfGuarantees(files)
  const known = found.length === 0 ? [] : wrongEndsOfGuarantees({ ...files, workspace: former })
  return found.filter(({ connection }) => !known.some((one) => one.connection.join() === connection.join()))
}

function concerns(conflict: WrongEnd, namespaces: readonly string[]): boolean {
  return namespacesOfConflict(conflict).some((glob) => namespaces.some((name) => matchesGlob(glob, name)))
}
