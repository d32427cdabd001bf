/** What the compiler and the printer must know about the cluster of a review. */

import { getOrAdd } from '#base/get-or-add'
import type { Family } from '#base/ip'
import { familyOf } from '#base/ip'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import { ciliumSettingsOf } from '#network/cilium/policy/options'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { ownRangesOf } from '#policies/rules/own-ranges'
import type { PolicyPlatform } from '#policies/store/platform'
import type { Assessed } from './namespace-view'

type PlatformSource = Pick<Assessed, 'context' | 'inventory' | 'policyIndex'>

export function platformOfCluster(cluster: PlatformSource): PolicyPlatform {
  return getOrAdd(knownPlatforms, cluster.policyIndex, () => {
    const { hasEntities, view } = cluster.policyIndex.semantics
    const { hasCiliumPolicies, namePolicyKind } = policySupportOf(cluster.context)
    const kinds = { hasCiliumPolicies, namePolicyKind, losesPortRanges: hasCiliumPolicies && view?.mayIgnoreEndPort }
    // Under Cilium, no range matches a pod or a node.
    if (hasEntities) return { ...kinds, families: familiesOf(cluster) }
    const { lacksIpv6, sharesExcepts, seesClusterIps } = view ?? {}
    return { ...kinds, lacksIpv6, sharesExcepts, seesClusterIps, ownRanges: ownRangesOf(cluster.context) }
  })
}

const knownPlatforms = new WeakMap<PolicyIndex, PolicyPlatform>()

function familiesOf({ context, inventory }: PlatformSource): readonly Family[] {
  const { isDualStack, family } = ciliumSettingsOf(context.cluster)
  if (isDualStack) return ['ipv4', 'ipv6']
  const ofPods = inventory.index.pods.flatMap(({ addresses }) => addresses.map(familyOf))
  const families = new Set([...ofPods, family ?? (ofPods.length === 0 ? 'ipv4' : undefined)])
  return [...families].filter((one) => one !== undefined)
}
