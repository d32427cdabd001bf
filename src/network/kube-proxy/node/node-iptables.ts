/** Computes the settings, Service plan and rules of kube-proxy in iptables mode on one node. */

import type { Finding, Parsed } from '#base/finding'
import type { Family } from '#base/ip'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { ChainNaming } from '#network/kube-proxy/iptables/chain-names'
import { type IptablesRestoreInput, renderIptables } from '#network/kube-proxy/iptables/render-iptables'
import { servicePlanFinding } from '#network/services/plan/findings'
import { parseProxyConfigMap } from '#network/services/plan/parse-proxy-config'
import { planServices, proxyNodeOf } from '#network/services/plan/plan-services'
import type { ProxySettings } from '#network/services/plan/proxy-settings'
import type { ServicePlan } from '#network/services/plan/service-plan'
import type { Cluster, ConfigMap } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { proxyConfigLocations } from '#objects/model/platforms'
import { type AssumedServiceFields, assumptionsOfPlan } from './assumptions'

export type NodeIptablesOptions = {
  readonly family: Family
  /** If absent, no endpoint is local. */
  readonly node?: string
  /** Overrides the kube-proxy ConfigMap. */
  readonly settings: Partial<ProxySettings>
  readonly chainNames?: ChainNaming
  /** The node's existing chains. Stale ones are deleted. */
  readonly previousChains?: Iterable<string>
}

export type NodeIptables = {
  readonly plan: ServicePlan
  readonly sync: IptablesRestoreInput
  readonly assumptions: readonly AssumedServiceFields[]
}

export function computeNodeIptables(
  cluster: Cluster,
  slices: readonly EndpointSlice[],
  options: NodeIptablesOptions,
): Parsed<NodeIptables> {
  const found = proxySettingsOf(cluster)
  const node = options.node === undefined ? undefined : proxyNodeOf(cluster, options.node)
  const plan = planServices(cluster, slices, {
    family: options.family,
    settings: { ...found.value, ...options.settings },
    ...(node === undefined ? {} : { node }),
  })
  const sync = renderIptables(plan.value, {
    ...(options.chainNames === undefined ? {} : { chainNames: options.chainNames }),
    ...(options.previousChains === undefined ? {} : { previousChains: options.previousChains }),
  })
  const assumptions = assumptionsOfPlan(plan.value, slices)
  const findings = [
    ...found.findings,
    ...noteIpvsMode(cluster, found.value),
    ...noteMode(cluster, plan.value.settings),
    ...plan.findings,
  ]
  return { value: { plan: plan.value, sync, assumptions }, findings }
}

export function noteIpvsMode(cluster: Cluster, { mode }: Partial<ProxySettings>): readonly Finding[] {
  const configMap = proxyConfigMapOf(cluster)
  if (configMap === undefined || mode !== 'ipvs') return []
  const message = 'ipvs keeps its Services outside iptables; rendered rules are not those of the node'
  return [servicePlanFinding(configMap.meta, 'proxy-config.other-mode', { message, path: 'mode' })]
}

function noteMode(cluster: Cluster, { mode }: ProxySettings): readonly Finding[] {
  const configMap = proxyConfigMapOf(cluster)
  if (configMap === undefined || mode !== 'nftables') return []
  const message = 'kube-proxy runs in nftables mode; the iptables rules are those it would write in iptables mode'
  const hint = 'use portolan nftables for the rules of the node'
  return [servicePlanFinding(configMap.meta, 'proxy-config.other-mode', { message, path: 'mode', hint })]
}

/** On EKS, the ConfigMap kube-proxy has only a kubeconfig. */
export function proxyConfigMapOf({ configMaps }: Cluster): ConfigMap | undefined {
  const named = proxyConfigLocations
    .flatMap(({ configMap }) => configMaps.get(configMap) ?? [])
    .find(({ data }) => Object.keys(data).join() !== 'kubeconfig')
  return named ?? hashedProxyConfigs(configMaps)[0]
}

/** Talos adds a hash of the content to the name. The newest ConfigMap comes first. */
const hashedProxyConfigs = memoize((configMaps: Cluster['configMaps']) =>
  [...configMaps]
    .flatMap(([key, configMap]) => (/^kube-system\/kube-proxy-config-[\da-f]+$/.test(key) ? configMap : []))
    .sort((a, b) => compareText(b.meta.creationTimestamp ?? '', a.meta.creationTimestamp ?? '')),
)

/** The settings in the kube-proxy ConfigMap that kubeadm and others write, empty when the input has none. */
export function proxySettingsOf(cluster: Cluster): Parsed<Partial<ProxySettings>> {
  const configMap = proxyConfigMapOf(cluster)
  if (configMap === undefined) return { value: {}, findings: [] }
  return parseProxyConfigMap(configMap)
}
