/** What the detected platform's policies see, and which policies it supports. */

import { ciliumSettingsOf } from '#network/cilium/policy/options'
import { clusterNameservers } from '#network/dns/cluster-nameservers'
import type { PluginView } from '#network/policy/evaluate/plugin-view'
import { ciliumSupports } from '#objects/model/cilium-version'
import { canHaveName, nodesWithoutNames } from '#objects/model/name-policy'
import type { NewPodTraffic } from '#objects/model/policy-agents'
import { type NamePolicyKind, namePolicyKinds } from '#objects/model/policy-kinds'
import { type Context, memoizePerObjects } from '../context'
import { isNodeLocalDns } from '../environment/engine-settings'
import { policyEngines } from '../environment/policy-engines'
import { agentsOf, ciliumSettings } from './agents'
import { absentKindsOf, platformOf } from './detect-platform'
import { deviationsOf, modeOf, policyAgentOf } from './deviations'
import { nodeResolverOf } from './node-resolver'

export const pluginViewOf = memoizePerObjects((context): PluginView => {
  const { cluster, environment, options } = context
  const addresses = clusterNameservers(cluster).service?.addresses ?? []
  // A cache outside the host network gets queries only through a local redirect of the DNS Service.
  const pod = agentsOf(cluster, 'node-local-dns').find((one) => one.pod?.hostNetwork === false)?.pod
  const caches = pod ? [] : environment.nodeLocalDns.value.filter((address) => isNodeLocalDns(context, address))
  const held = caches.filter((address) => addresses.includes(address))
  const cache = { title: 'NodeLocal DNSCache', addresses: held.length > 0 ? held : caches, isCertain: held.length > 0 }
  const resolver = nodeResolverOf(cluster) ?? (caches.length > 0 ? cache : undefined)
  return {
    seesClusterIps: options.semantics === undefined && deviationsOf(cluster).seesClusterIps !== undefined,
    sharesExcepts: options.semantics === undefined && deviationsOf(cluster).sharesExcepts !== undefined,
    lacksIpv6: options.semantics === undefined && deviationsOf(cluster).skipsIpv6Policies !== undefined,
    mayIgnoreEndPort:
      options.semantics === undefined &&
      policyEngines[environment.policyEngine.value].usesCiliumSettings &&
      !ciliumSupports(environment.ciliumVersion.value, 'networkPolicyEndPort'),
    resolver,
    heldAddresses: [...new Set([...caches, ...(resolver?.isCertain ? resolver.addresses : [])])],
    redirect: pod && { addresses, pod },
    lacksEntityRules: absentKindsOf(cluster, platformOf(cluster).distribution).includes('CiliumNetworkPolicy'),
  }
})

export type PolicySupport = {
  readonly hasCiliumPolicies: boolean
  /** Whether a rule of a CiliumNetworkPolicy can allow a DNS name. */
  readonly hasNameRules: boolean
  /** The platform's own kind of policy for DNS names, if the cluster enforces one. */
  readonly namePolicyKind: NamePolicyKind | undefined
  readonly newPod: NewPodTraffic | undefined
}

export function policySupportOf(context: Context): PolicySupport {
  const { cluster, environment } = context
  const isCilium = policyEngines[environment.policyEngine.value].usesCiliumSettings
  const hasCiliumPolicies = isCilium && !pluginViewOf(context).lacksEntityRules
  return {
    hasCiliumPolicies,
    hasNameRules: hasCiliumPolicies && ciliumSettingsOf(cluster).hasL7Proxy,
    namePolicyKind: hasCiliumPolicies ? undefined : enforcedNameKindsOf(context)[0],
    newPod: (modeOf(cluster) ?? policyAgentOf(cluster))?.newPod,
  }
}

/** Whether some kind of policy can allow a DNS name in this cluster. */
export function canAllowNames(context: Context): boolean {
  const { hasNameRules, namePolicyKind } = policySupportOf(context)
  return hasNameRules || namePolicyKind !== undefined
}

/** The same for one name, which the schema of the platform's kind can refuse. */
export function canAllowName(context: Context, name: string): boolean {
  const { hasNameRules, namePolicyKind } = policySupportOf(context)
  return hasNameRules || (namePolicyKind !== undefined && canHaveName(namePolicyKind, name))
}

/** Whether some kind of policy is known to allow a range of ports in this cluster. */
export function canAllowPortRanges(context: Context): boolean {
  return !pluginViewOf(context).mayIgnoreEndPort || policySupportOf(context).hasCiliumPolicies
}

/** The platform's setting or its nodes decide. Without those, an applied policy shows that the cluster serves its kind. */
const enforcedNameKindsOf = memoizePerObjects(({ cluster, environment }): readonly NamePolicyKind[] =>
  namePolicyKinds.filter((type) => {
    if (!type.engines.includes(environment.policyEngine.value)) return false
    const nodes = [...cluster.nodes.values()].filter(({ meta }) => !meta.assumed.includes('*'))
    if (type.nodeLabel !== undefined && nodes.length > 0) return nodesWithoutNames(type, nodes).length === 0
    const setting = type.ciliumSetting && ciliumSettings(cluster)?.[type.ciliumSetting]
    return setting ? setting === 'true' : [...cluster.namePolicies.values()].some((one) => one.type.kind === type.kind)
  }),
)
