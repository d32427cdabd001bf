/** What the compiler and the printer must know about a cluster. */

import { getOrAdd } from '#base/get-or-add'
import type { Family } from '#base/ip'
import { familyOf } from '#base/ip'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { findNamePolicyKind } from '#objects/model/policy-kinds'
import type { AccessPort } from '#policies/access/access'
import { isPing, peerSideOf } from '#policies/access/access'
import { isOfPortolan } from '#policies/access/access-of'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { CompilePlatform, PlacedAccess } from '#policies/compile/compiled-rule'
import type { PolicyKind } from '#policies/record/policy-name'
import { ownRangesOf } from '#policies/rules/own-ranges'
import { hasEndPort } from '#policies/rules/render-rule'
import { policiesInFiles } from '#policies/store/workspace'
import type { FileView } from './own-policies'
import { isDefaultDeny } from './own-policies'
import type { PrintedKind } from './print-policy'

type Cluster = Pick<Assessed, 'context' | 'inventory' | 'policyIndex'>

export function compilePlatformOf(cluster: Cluster): CompilePlatform {
  return getOrAdd(knownPlatforms, cluster.policyIndex, () => {
    const { hasEntities, view } = cluster.policyIndex.semantics
    // Under Cilium, no range matches a pod or a node.
    if (hasEntities) return { families: familiesOf(cluster) }
    const { lacksIpv6, sharesExcepts, seesClusterIps } = view ?? {}
    return { lacksIpv6, sharesExcepts, seesClusterIps, ownRanges: ownRangesOf(cluster.context) }
  })
}

const knownPlatforms = new WeakMap<PolicyIndex, CompilePlatform>()

function familiesOf({ context, inventory }: Cluster): readonly Family[] {
  const { isDualStack, family } = ciliumSettingsOf(context.cluster)
  if (isDualStack) return ['ipv4', 'ipv6']
  const ofPods = inventory.index.pods.flatMap(({ addresses }) => addresses.map(familyOf))
  const families = new Set([...ofPods, family ?? (ofPods.length === 0 ? 'ipv4' : undefined)])
  return [...families].filter((one) => one !== undefined)
}

/**
 * Returns the kind for a new policy: that of Portolan's default deny, or else that of the namespace's other policies.
 * Those that Portolan has added for single rules count last, so that the kind does not depend on the order of decisions.
 */
export function usualKind({ context, namespace, parsed, workspace }: FileView & Pick<Assessed, 'context'>): PolicyKind {
  const { networkPolicies, ciliumPolicies } = parsed.cluster
  const all = policiesInFiles(workspace, namespace).filter(({ meta }) => !findNamePolicyKind(meta.kind))
  const handwritten = all.filter(({ meta }) => !isOfPortolan(meta))
  const own = [all.filter(isDefaultDeny), handwritten, all].find(({ length }) => length > 0) ?? []
  if (own.length > 0 && own.every((policy) => !('specs' in policy))) return 'networkpolicy'
  const isCilium = policySupportOf(context).hasCiliumPolicies && (ciliumPolicies.size > 0 || networkPolicies.size === 0)
  return isCilium ? 'ciliumnetworkpolicy' : 'networkpolicy'
}

/** Returns a function that chooses the kind of policy which can have a rule. */
export function kindsOfRules(view: FileView & Cluster): (rule: PlacedAccess) => PrintedKind {
  const usual = usualKind(view)
  const { namePolicyKind, hasCiliumPolicies } = policySupportOf(view.context)
  const losesRanges = hasCiliumPolicies && view.policyIndex.semantics.view?.mayIgnoreEndPort === true
  return (rule) => {
    const peer = rule[peerSideOf(rule)]
    if (peer.kind === 'name') return namePolicyKind ?? 'ciliumnetworkpolicy'
    const isOfCilium = (port: AccessPort): boolean =>
      port.kind !== 'all' && (isPing(port) || (losesRanges && hasEndPort(port)))
    const needsCilium = peer.kind === 'entity' || rule.lookup !== undefined || rule.ports.some(isOfCilium)
    return needsCilium ? 'ciliumnetworkpolicy' : usual
  }
}
