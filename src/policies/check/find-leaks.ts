/** Finds the rules of the files through which some access passes. It compares selectors, so it can be uncertain. */

import { memoize } from '#base/memoize'
import { tunnelPorts } from '#network/istio/membership'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import type { Access, AccessEnd } from '#policies/access/access'
import { accessPort, directions, isWholeNamespace, namespaceOfEnd, subjectSideOf } from '#policies/access/access'
import { accessSides, allowedBy } from '#policies/access/access-line'
import type { EditablePolicy, RuleAccess } from '#policies/access/access-of'
import { accessOf, deniedAccessOf, subjectOfPolicy } from '#policies/access/access-of'
import { beyond, containsEnd, within } from '#policies/access/beyond'
import { isDnsBesideSet } from '#policies/access/dns-queries'
import { mayOverlap, sharesPorts } from '#policies/access/overlap'
import { placeOfField } from '#policies/reconcile/generated-policies'
import { folderOf } from '#policies/reconcile/target'
import { compiledNamespaceOf, isolatedDirectionsOf } from '#policies/reconcile/target-of-files'
import type { Permit } from '#policies/store/permits'
import { linesOfPermits } from '#policies/store/permits'
import { farthestRelation } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { policiesInFiles } from '#policies/store/workspace'
import type { CheckedFiles } from './known-ends'
import { relateKnownEnds } from './relate-known-ends'

/** One rule at each end that a policy isolates. It has none if neither end is isolated. */
export type Leak = { readonly rules: readonly AdmittingRule[]; readonly isCertain: boolean }

/** `permit` has the rule, and `line` is its place. */
export type AdmittingRule = {
  readonly rule: RuleAccess
  readonly permit: Permit | undefined
  readonly line: string | undefined
}

type PossibleRule = AdmittingRule & { readonly isCertain: boolean }

/** Returns nothing if the policies are certain to close all of the access, apart from the lines that `isSpared` names. */
export function findLeaks(files: CheckedFiles, access: Access, isSpared: (permit: Permit) => boolean): readonly Leak[] {
  const { workspace } = files
  const closedEnds = directions.flatMap((direction) => {
    const subject = access[subjectSideOf({ direction })]
    const namespace = namespaceOfEnd(subject) ?? ''
    return workspace.has(namespace) && isolates(workspace, namespace, direction, subject)
      ? [admittingRulesOf(files, namespace, { ...access, direction }, isSpared)]
      : []
  })
  const leaks = closedEnds.reduce<readonly Leak[]>(
    (found, rules) => found.flatMap((leak) => rules.flatMap((rule) => joinRule(files, leak, rule))),
    [{ rules: [], isCertain: true }],
  )
  return leaks.length > 0 && mayBeDenied(workspace, access)
    ? leaks.map((leak) => ({ ...leak, isCertain: false }))
    : leaks
}

/** True if the policies of one end are certain to close all of the access, whatever those of the other end admit. */
export function closesAlone(files: CheckedFiles, access: Access, direction: Direction): boolean {
  const { workspace } = files
  const subject = access[subjectSideOf({ direction })]
  const namespace = namespaceOfEnd(subject) ?? ''
  return (
    workspace.has(namespace) &&
    isolates(workspace, namespace, direction, subject) &&
    admittingRulesOf(files, namespace, { ...access, direction }, () => false).length === 0
  )
}

/** Each end can admit another part of a set, and then nothing passes both. */
function joinRule(files: CheckedFiles, leak: Leak, { isCertain, ...added }: PossibleRule): readonly Leak[] {
  const [{ rule: other } = added] = leak.rules
  const relation = farthestRelation(accessSides.map((side) => relateKnownEnds(files, added.rule[side], other[side])))
  const isAtPort = sharesPorts(added.rule.ports, other.ports)
  const areCertain = leak.isCertain && isCertain
  if (areCertain && (relation === 'apart' || !isAtPort)) return []
  return [{ rules: [...leak.rules, added], isCertain: areCertain && relation !== 'may-overlap' }]
}

/** True if a policy of the files can deny what a rule allows. Only the policy engine knows their order. */
export function mayBeDenied(workspace: Workspace, access: Access): boolean {
  return accessSides.some((side) => {
    const namespace = namespaceOfEnd(access[side]) ?? ''
    if (!workspace.has(namespace)) return false
    const { cluster } = folderOf(workspace, namespace).parsed
    return cluster.calicoPolicies.size > 0 || denyRulesOf(cluster).some((rule) => mayOverlap(rule, access))
  })
}

const denyRulesOf = memoize(({ tierPolicies, ciliumPolicies }: Cluster) =>
  deniedAccessOf([...tierPolicies.values(), ...ciliumPolicies.values()]),
)

/** True if a policy is certain to isolate all of these pods. */
export function isolates(workspace: Workspace, namespace: string, direction: Direction, pods: AccessEnd): boolean {
  if (compiledNamespaceOf(workspace, namespace)?.line[direction] === 'handwritten') return true
  return subjectsOf(policiesInFiles(workspace, namespace)).some(
    ({ subject, isolated }) => isolated.includes(direction) && containsEnd(subject, pods),
  )
}

/** A default deny comes first, because it answers for every line of its namespace. */
const subjectsOf = memoize((policies: readonly EditablePolicy[]) =>
  policies
    .flatMap((policy) => {
      const subject = subjectOfPolicy(policy)
      return subject === undefined ? [] : { subject, isolated: isolatedDirectionsOf(policy) }
    })
    .toSorted((a, b) => Number(isWholeNamespace(b.subject)) - Number(isWholeNamespace(a.subject))),
)

/** A tunnel of a mesh leads to every port of its server. */
export const portsOfTunnels = Object.values(tunnelPorts).map((port) => accessPort('TCP', port))

function admittingRulesOf(
  files: CheckedFiles,
  namespace: string,
  denied: Access,
  isSpared: (permit: Permit) => boolean,
): readonly PossibleRule[] {
  const { workspace } = files
  const { lines, target } = compiledNamespaceOf(workspace, namespace) ?? {}
  const permits = lines?.permits ?? []
  const tunnels = target?.platform.hasMesh && denied.server.kind === 'pods' ? portsOfTunnels : []
  const rules = accessOf(policiesInFiles(workspace, namespace)).flatMap((rule) => {
    if (rule.direction !== denied.direction || isDnsBesideSet(rule, denied, target?.platform.dns)) return []
    const isAtPort = sharesPorts(rule.ports, denied.ports)
    const mayBeAtPort = sharesPorts(rule.ports, tunnels) || rule.ports.some(({ kind }) => kind === 'named')
    if (!isAtPort && !mayBeAtPort) return []
    const relation = farthestRelation(accessSides.map((side) => relateKnownEnds(files, rule[side], denied[side])))
    return relation === 'apart' ? [] : { ...rule, rule, isCertain: isAtPort && relation !== 'may-overlap' }
  })
  if (rules.length === 0) return []
  const spared = permits.filter(
    (permit) => permit.facts.by === 'platform' || permit.facts.lookups !== undefined || isSpared(permit),
  )
  return beyond(rules, spared).map(({ rule, isCertain }) => {
    const permit = rule.isHandwritten
      ? undefined
      : permits.find((one) => within([rule], allowedBy(linesOfPermits([one]))).length > 0)
    return { rule, isCertain, permit, line: permit?.facts.place }
  })
}

/** Returns the file and the line of a rule. */
export function placeOfRule(workspace: Workspace, { policy, peerPath }: RuleAccess): string {
  return placeOfField(folderOf(workspace, policy.namespace ?? ''), policy, peerPath)
}
