/** The settings that the detected environment gives to the kube-proxy and Cilium models. */

import type { Finding } from '#base/finding'
import type { Ip } from '#base/ip'
import { hostPrefix, printPrefix } from '#base/prefix'
import { type CiliumOptions, enforcingOptionsOf } from '#network/cilium/policy/options'
import { proxySettingsOf } from '#network/kube-proxy/node/node-iptables'
import type { ProxyMode, ProxySettings } from '#network/services/plan/proxy-settings'
import type { Verdict } from '#objects/model/trace'
import type { Context } from '../context'
import { contextFinding } from '../findings'
import { policyEngines } from './policy-engines'

/** The mode whose rules Portolan computes for each kube-proxy mode. IPVS has no renderer. */
export const modeledProxyMode: Readonly<Record<ProxyMode, 'iptables' | 'nftables'>> = {
  iptables: 'iptables',
  nftables: 'nftables',
  ipvs: 'iptables',
}

/** The settings that override the kube-proxy ConfigMap when rules are computed. */
export function proxySettings({ cluster, environment, options }: Context): Partial<ProxySettings> {
  const { podCidrs, kubeProxyMode, kubeProxyVersion } = environment
  const configured = proxySettingsOf(cluster).value
  const isBefore134 = Number(kubeProxyVersion.value.split('.')[1]) < 34
  const isFromArgs = podCidrs.source === 'input' && configured.detectLocal === undefined
  return {
    ...(kubeProxyMode.source === 'option' && { mode: kubeProxyMode.value }),
    ...(isFromArgs && { detectLocal: { kind: 'ClusterCIDR', cidrs: podCidrs.value } }),
    ...(isBefore134 && {
      omitsOpenFirewall: false,
      preferSameTrafficDistribution: configured.preferSameTrafficDistribution ?? false,
    }),
    ...options.kubeProxy,
  }
}

/** Returns a context in which kube-proxy's pod CIDR includes `source`, to test whether the unknown CIDR affects a verdict. */
export function withPodCidr(context: Context, source: Ip): Context {
  const detectLocal = { kind: 'ClusterCIDR', cidrs: [printPrefix(hostPrefix(source))] } as const
  return { ...context, options: { ...context.options, kubeProxy: { ...context.options.kubeProxy, detectLocal } } }
}

export function unknownPodCidr({ kind }: Verdict): string {
  return `kube-proxy has no pod CIDR, because the input shows none. With --cluster-cidr the verdict is ${kind}`
}

export function ciliumOptions({ cluster, environment, options, assumesEnforcement }: Context): CiliumOptions {
  const { enforcement, dnsCache } = options
  return {
    version: environment.ciliumVersion.value,
    ...(assumesEnforcement && enforcingOptionsOf(cluster)),
    ...(enforcement !== undefined && { enforcement }),
    ...(dnsCache !== undefined && { dnsCache }),
  }
}

/** Warns about each of these flags that was given, because it has no effect under `condition`. */
export function unusedOptions(flags: Readonly<Record<string, unknown>>, condition: string): readonly Finding[] {
  return Object.keys(flags)
    .filter((flag) => flags[flag] !== undefined)
    .map((flag) => contextFinding('environment.option-unused', { message: `${flag} has no effect ${condition}` }))
}

/** Whether NodeLocal DNSCache answers on the node. Cilium translates a ClusterIP before the cache can see it. */
export function isNodeLocalDns({ environment }: Context, address: string): boolean {
  return (
    !policyEngines[environment.policyEngine.value].bypassesNodeLocalDns &&
    environment.nodeLocalDns.value.includes(address)
  )
}

export function unusedCiliumOptions({ environment, options }: Context): readonly Finding[] {
  if (policyEngines[environment.policyEngine.value].usesCiliumSettings) return []
  return unusedOptions(
    { '--cilium': options.cilium, '--enforcement': options.enforcement, '--dns-cache': options.dnsCache },
    'under Kubernetes policy semantics',
  )
}
