/** What one policy does on its own: whether it allows or denies, and which pods it isolates. */

import { memoize } from '#base/memoize'
import { labelsOfNamespace } from '#network/policy/matrix/exposure'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { CalicoPolicy } from '#objects/model/calico'
import type { CiliumPolicy, CiliumSpec } from '#objects/model/cilium-policy'
import type { Cluster } from '#objects/model/cluster'
import type { NetworkPolicy } from '#objects/model/network-policy'
import { type LabelSelector, matchesSelector } from '#objects/model/selector'
import type { TierPolicy } from '#objects/model/tier-policy'
import { directions, namespaceOfEnd, podsIn, type SelectedPods } from '#policies/access/access'
import { directionsOfPolicy, type EditablePolicy, endOfCiliumSelector } from '#policies/access/access-of'
import { podsOfCalicoSelectors } from '#policies/access/calico-pods'
import type { PolicyObject } from './policy-object'

/**
 * - `allows`: it only adds access to the pods that it selects, so a copy keeps that access.
 * - `denies`: it only takes access away, before any policy that allows.
 * - `depends`: its effect depends on its order, or it does both.
 */
export type RuleEffect = 'allows' | 'denies' | 'depends'

/** Some pods that lose all access in one direction, except what a rule allows. */
export type IsolatedPods = { readonly direction: Direction; readonly pods: SelectedPods }

export function effectOf(object: PolicyObject): RuleEffect {
  const { parsed } = object
  if (parsed?.map === 'networkPolicies' || parsed?.map === 'namePolicies') return 'allows'
  if (parsed?.map === 'tierPolicies') {
    const { tier, ingress, egress } = parsed.policy as TierPolicy
    return tier === 'admin' && [...ingress, ...egress].every(({ action }) => action === 'deny') ? 'denies' : 'depends'
  }
  if (calicoIsolationsOf(object).length > 0) return 'allows'
  const specs = ciliumSpecsOf(object)
  if (specs.length === 0 || specs.some(({ nodeSelector }) => nodeSelector !== undefined)) return 'depends'
  const has = (section: keyof CiliumSpec['sections']): boolean =>
    specs.some(({ sections }) => sections[section]?.length)
  if (!has('ingressDeny') && !has('egressDeny')) return 'allows'
  return has('ingress') || has('egress') || isolationsOf(object).length > 0 ? 'depends' : 'denies'
}

/** It leaves out what no selector of a NetworkPolicy can express. The evaluation of the bridge finds those pods. */
export const isolationsOf = memoize((object: PolicyObject): readonly IsolatedPods[] => {
  const policy = editablePolicyOf(object)
  return policy === undefined ? calicoIsolationsOf(object) : isolationsOfPolicy(policy)
})

/** Empty unless it is a global policy that acts as a NetworkPolicy does: it only allows, and has no order or tier. */
function calicoIsolationsOf({ parsed, namespace }: PolicyObject): readonly IsolatedPods[] {
  if (parsed?.map !== 'calicoPolicies' || namespace !== '') return []
  const policy = parsed.policy as CalicoPolicy
  const { tier = 'default', order, stage, ingress, egress } = policy
  const isPlain = tier === 'default' && order === undefined && stage === 'filter'
  const pods = podsOfCalicoSelectors(policy)
  if (!isPlain || pods === undefined || [...ingress, ...egress].some(({ action }) => action !== 'Allow')) return []
  return policy.directions.map((direction) => ({ direction, pods }))
}

export function editablePolicyOf({ parsed }: PolicyObject): EditablePolicy | undefined {
  return parsed?.map === 'networkPolicies' || parsed?.map === 'namePolicies' || parsed?.map === 'ciliumPolicies'
    ? (parsed.policy as EditablePolicy)
    : undefined
}

export function isolationsOfPolicy(policy: EditablePolicy): readonly IsolatedPods[] {
  const { namespace } = policy.meta
  if (!('specs' in policy))
    return directionsOfPolicy(policy).map((direction) => ({ direction, pods: podsIn(namespace, policy.podSelector) }))
  return policy.specs.flatMap(({ endpointSelector, sections, enableDefaultDeny }) => {
    const pods = endpointSelector && endOfCiliumSelector(endpointSelector.selector, namespace || '*')
    if (pods?.kind !== 'pods') return []
    const hasRules = (direction: Direction): boolean =>
      [sections[direction], sections[`${direction}Deny`]].some((rules) => rules?.length)
    return directions.flatMap((direction) =>
      hasRules(direction) && enableDefaultDeny[direction] !== false ? { direction, pods } : [],
    )
  })
}

/** The selectors of the pods that these policies isolate in one namespace and direction. */
export function isolatedIn(
  cluster: Cluster,
  policies: readonly PolicyObject[],
  namespace: string,
  direction: Direction,
): readonly LabelSelector[] {
  const labels = labelsOfNamespace(cluster, namespace)
  return policies
    .filter((policy) => policy.namespace === namespace || policy.namespace === '')
    .flatMap((policy) => isolationsOf(policy))
    .filter((isolation) => isolation.direction === direction && matchesSelector(isolation.pods.namespaces, labels))
    .map(({ pods }) => pods.pods)
}

/** The namespaces in which these policies can isolate pods. */
export function isolatedNamespaces(cluster: Cluster, policies: readonly PolicyObject[]): readonly string[] {
  const named = new Set(policies.flatMap((policy) => isolationsOf(policy)).map(({ pods }) => namespaceOfEnd(pods)))
  return [...new Set([...named].flatMap((name) => name ?? [...cluster.namespaces.keys()]))].sort()
}

export function allowsEverything(object: PolicyObject): boolean {
  const policy = networkPolicyOf(object)
  return (
    policy !== undefined &&
    directionsOfPolicy(policy).every((direction) =>
      policy[direction].some(({ peers, ports }) => peers.length + ports.length === 0),
    )
  )
}

export function networkPolicyOf({ parsed }: PolicyObject): NetworkPolicy | undefined {
  return parsed?.map === 'networkPolicies' ? (parsed.policy as NetworkPolicy) : undefined
}

function ciliumSpecsOf({ parsed }: PolicyObject): readonly CiliumSpec[] {
  return parsed?.map === 'ciliumPolicies' ? (parsed.policy as CiliumPolicy).specs : []
}
