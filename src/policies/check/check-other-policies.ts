/** Comparing selectors shows what rules that only allow add up to. A policy with an order or a denial needs the policy engine. */

import { matchesGlob } from '#base/glob'
import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { blocksOf, directions, namespaceOfEnd, peerSideOf, subjectSideOf } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { accessOf } from '#policies/access/access-of'
import { containsEnd, within } from '#policies/access/beyond'
import { sharesPorts } from '#policies/access/overlap'
import type { Pattern } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { compiledNamespacesOf } from '#policies/reconcile/target-of-files'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import { relateEnds, wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles, storeOf } from '#policies/store/workspace'
import { accessOfDenial, accessOfPattern, denialsWithEndIn } from './check-denials'
import { conflictsOfCuts } from './check-stated'
import { closesAlone, portsOfTunnels } from './find-leaks'
import type { CheckedFiles } from './known-ends'
import { patternOfConnection } from './known-ends'
import type { DirectedAccess, OtherPolicy } from './other-policies'
import { otherPoliciesIn } from './other-policies'
import type { CheckResults, LineDoubt, TypedConnection } from './verdict'
import { typedConnectionOf } from './verdict'

/** A policy that can act against a line, and the direction in which it can. */
type Rival = { readonly key: string; readonly direction: Direction }

/** Returns the doubt about one connection that a command claims to be open or closed. */
export function doubtsOfOtherPolicies(
  { workspace, objects }: CheckedFiles,
  claimed: 'allowed' | 'blocked',
  pattern: Pattern,
): readonly LineDoubt[] {
  const others = otherPoliciesIn(
    workspace,
    podEndsOf(pattern).map(({ namespace }) => namespace),
  )
  if (others.length === 0 || objects?.knowsEnds(pattern)) return []
  const access = accessOfPattern(workspace, pattern)
  const rivalsOf = claimed === 'allowed' ? rivalsOfAllowed : rivalsOfBlocked
  // Without the selectors of its ends, each of the policies can have it.
  const rivals = access.length === 0 ? others : access.flatMap((one) => rivalsOf(workspace, one, others))
  return unevaluated(typedConnectionOf(pattern), rivals)
}

/** Tests every line of these namespaces in that way. It returns one doubt for each set of policies. */
export function checkOtherPolicies(files: CheckedFiles, namespaces: readonly string[]): Partial<CheckResults> {
  if (otherPoliciesIn(files.workspace, ['*']).length === 0) return {}
  const results = [...checkAllowLines(files, namespaces), ...checkDenyLines(files, namespaces)]
  const doubts = results.flatMap((one) => one.doubts ?? [])
  return {
    conflicts: results.flatMap((one) => one.conflicts ?? []),
    doubts: [...groupBy(doubts, (doubt) => ('policies' in doubt ? doubt.policies.join() : '')).values()].map(
      ([first]) => first,
    ),
  }
}

function checkAllowLines(files: CheckedFiles, namespaces: readonly string[]): readonly Partial<CheckResults>[] {
  const { workspace, objects } = files
  const table = workloadsOfStore(storeOf(workspace))
  // A line that lacks its rule, as inside a denial, is not meant to work or is named for that reason.
  const permits = compiledNamespacesOf(workspace, (name) => namespaces.includes(name)).flatMap(({ lines, line }) =>
    within(
      lines.permits.filter(({ facts }) => facts.by !== 'platform' && facts.lookups === undefined),
      accessOf(policiesInFiles(workspace, line.name)),
    ),
  )
  return [...groupBy(permits, (permit) => wordsOfAccess(table, permit).join()).values()].map(([permit]) => {
    const rivals = rivalsOfAllowed(workspace, permit, otherPoliciesAt(workspace, permit), isAddressException)
    if (rivals.length === 0) return {}
    const connection = wordsOfAccess(table, permit)
    const pattern = patternOfConnection(connection)
    const doubts = objects?.isRunning() ? [] : unevaluated(connection, rivals)
    if (pattern === undefined || !objects?.knowsEnds(pattern)) return { doubts }
    const cuts = objects.cutsOf(pattern).filter((cut) => rivals.some(({ direction }) => direction === cut.direction))
    const certain = cuts.filter(({ isCertain }) => isCertain)
    return { conflicts: conflictsOfCuts(pattern, certain), doubts: cuts.length > certain.length ? doubts : [] }
  })
}

/** If the objects have its ends, `checkDenials` evaluates a denial under all policies. */
function checkDenyLines(
  { workspace, objects }: CheckedFiles,
  namespaces: readonly string[],
): readonly Partial<CheckResults>[] {
  if (objects?.isRunning()) return []
  return denialsWithEndIn(workspace, namespaces).flatMap((denial) => {
    const access = accessOfDenial(workspace, denial)
    if (access === undefined) return []
    const connection = wordsOfAccess(workloadsOfStore(storeOf(workspace)), access)
    const pattern = patternOfConnection(connection)
    if (pattern !== undefined && objects?.knowsEnds(pattern)) return []
    return { doubts: unevaluated(connection, rivalsOfBlocked(workspace, access, otherPoliciesAt(workspace, access))) }
  })
}

/** A deny rule for some addresses of a line's range is an exception to that line, as a `deny` line is. */
function isAddressException(rule: DirectedAccess, access: Access): boolean {
  const [denied, allowed] = [rule[peerSideOf(rule)], access[peerSideOf(rule)]]
  return [denied, allowed].every((end) => blocksOf(end).length > 0) && !containsEnd(denied, allowed)
}

function rivalsOfAllowed(
  workspace: Workspace,
  access: Access,
  others: readonly OtherPolicy[],
  isException?: typeof isAddressException,
): readonly Rival[] {
  const hasNoRule = (rule: DirectedAccess): boolean =>
    namespacesAt(workspace, [access[subjectSideOf(rule)]]).some(({ line }) => !deniesByDefault(line, rule.direction))
  return others.flatMap(({ key, effects }) =>
    [...effects().denies, ...effects().closes.filter(hasNoRule)]
      .filter((rule) => mayMatch(workspace, rule, access) && !isException?.(rule, access))
      .map(({ direction }) => ({ key, direction })),
  )
}

/** None matters while an end at which none admits the connection closes it. */
function rivalsOfBlocked(workspace: Workspace, access: Access, others: readonly OtherPolicy[]): readonly Rival[] {
  const rivals = others.flatMap(({ key, effects }) =>
    effects().admits.flatMap((rule) => (mayMatch(workspace, rule, access) ? { key, direction: rule.direction } : [])),
  )
  const closes = (direction: Direction): boolean =>
    !rivals.some((rival) => rival.direction === direction) && closesAlone(workspace, access, direction)
  return rivals.length === 0 || directions.some(closes) ? [] : rivals
}

/** In a mesh, the packets of a call can have the port of a tunnel. */
function mayMatch(workspace: Workspace, rule: DirectedAccess, access: Access): boolean {
  const table = workloadsOfStore(storeOf(workspace))
  const isOfEnds =
    access[subjectSideOf(rule)].kind === 'pods' &&
    accessSides.every((side) => relateEnds(table, rule[side], access[side]) !== 'apart')
  if (!isOfEnds) return false
  return (
    sharesPorts(rule.ports, access.ports) ||
    [...rule.ports, ...access.ports].some(({ kind }) => kind === 'named') ||
    (sharesPorts(rule.ports, portsOfTunnels) &&
      access.server.kind === 'pods' &&
      namespacesAt(workspace, [access.client, access.server]).some(({ target }) => target.platform.hasMesh))
  )
}

function otherPoliciesAt(workspace: Workspace, { client, server }: Access): readonly OtherPolicy[] {
  return otherPoliciesIn(workspace, globsOf([client, server]))
}

function namespacesAt(workspace: Workspace, ends: readonly AccessEnd[]): readonly CompiledNamespace[] {
  const globs = globsOf(ends)
  return compiledNamespacesOf(workspace, (name) => globs.some((glob) => matchesGlob(glob, name)))
}

function globsOf(ends: readonly AccessEnd[]): readonly string[] {
  return ends.flatMap((end) => (end.kind === 'pods' ? (namespaceOfEnd(end) ?? '*') : []))
}

function unevaluated(connection: TypedConnection, rivals: readonly Pick<Rival, 'key'>[]): readonly LineDoubt[] {
  const policies = [...new Set(rivals.map(({ key }) => key))]
  return policies.length === 0 ? [] : [{ kind: 'unevaluated', connection, policies }]
}
