/** The cluster state that all paths share: each node's rules, the policies and the IP owners. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup, groupBy } from '#base/group-by'
import { type Family, type Ip, printIp } from '#base/ip'
import type { Prefix } from '#base/prefix'
import { compareText } from '#base/text'
import { rangesWithoutMasquerade } from '#network/cilium/maps/render-ipmasq'
import type { NftLayoutVersion } from '#network/kube-proxy/nftables/layout'
import { computeNodeRules } from '#network/kube-proxy/node/node-rules'
import type { ConntrackEntry } from '#network/netfilter/trace/hooks/conntrack-entry'
import type { RulesetTraceInput } from '#network/netfilter/trace/trace-ruleset'
import { kubernetesSemantics } from '#network/policy/evaluate/kubernetes-semantics'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { preparePolicies } from '#network/policy/evaluate/prepare-policies'
import type { ProxySettings } from '#network/services/plan/proxy-settings'
import type { Cluster } from '#objects/model/cluster'
import { type EndpointSlice, serviceNameLabel } from '#objects/model/endpoint-slice'
import { keyOf } from '#objects/model/meta'
import { type NodeSource, nodeIps } from '#objects/model/node'
import type { StateTableEntry } from '#objects/model/path'
import type { Service } from '#objects/model/service'
import type { Verdict } from '#objects/model/trace'
import { type AddressOwners, indexAddressOwners } from './address-owners'
import type { PolicyAgentView } from './policy-agent-view'

/** Rules dumped from a node. */
export type DumpedRules = Pick<RulesetTraceInput, 'rulesets' | 'nft' | 'sets' | 'routes'>

type RouteRequest = {
  readonly node: string
  readonly source: Ip
  readonly destination: Ip
  readonly isLocalSource: boolean
  /** The destination with which the packet arrived, before NAT. */
  readonly addressedTo: Ip
}
/** `text` is the selected route. `verdict` is set if the node does not forward the packet. */
type RealRoute = { readonly text: string | undefined; readonly verdict?: Verdict }

export type PathSettings = {
  readonly cluster: Cluster
  readonly slices: readonly EndpointSlice[]
  readonly datapath: 'iptables' | 'nftables'
  /** Applies to nftables mode. Defaults to 1.34. */
  readonly layout?: NftLayoutVersion
  /** Overrides the kube-proxy ConfigMap. */
  readonly settings: Partial<ProxySettings>
  readonly serviceCidrs?: readonly string[]
  /** Dumped rules by node, which replace the computed ones. */
  readonly rulesets?: Pick<ReadonlyMap<string, DumpedRules>, 'has' | 'get'>
  /** Looks a packet up in a node's real routes. Returns undefined if they are unknown. */
  readonly route?: (hop: RouteRequest) => RealRoute | undefined
  /** The address from which a node sends to a destination, if it is not the Node's own. */
  readonly sourceOf?: (node: string, destination: Ip, peer: string | undefined) => NodeSource | undefined
  /** The node of each address that the Nodes do not list, such as that of a tunnel. */
  readonly otherAddresses?: ReadonlyMap<string, string>
  /** Set if the dumped rules can contain those of a policy agent. */
  readonly policyAgent?: PolicyAgentView | undefined
  /** Existing conntrack entries by node. */
  readonly conntrack?: ReadonlyMap<string, readonly ConntrackEntry[]>
  /** Existing session affinity entries, from `xt_recent` lists or nftables sets. */
  readonly remembered?: readonly StateTableEntry[]
  /** Seeds the choice of SNAT source ports. */
  readonly seed: number
  /** Defaults to the policies of the cluster under Kubernetes semantics. */
  readonly policies?: PolicyIndex
}

export type LoadedRules = DumpedRules & {
  readonly nodeIps: readonly string[]
  /** Computed rules contain only kube-proxy's rules, not the network plugin's. */
  readonly isComputed: boolean
  readonly findings: readonly Finding[]
}

export type RulesRequest = { readonly destination: Ip; readonly port: number }

export type PathContext = {
  readonly setting: PathSettings
  readonly places: AddressOwners
  readonly policies: PolicyIndex
  /** The destinations that ip-masq-agent does not masquerade. Undefined if the input has no such configuration. */
  readonly unmasked: readonly Prefix[] | undefined
  /** Computes rules only for the Services that can match the destination. */
  readonly rulesOf: (node: string, to: RulesRequest) => LoadedRules
  /** Whether the node's rules are computed and none of them matches the destination. */
  readonly isPlain: (node: string, to: RulesRequest) => boolean
}

export function createPathContext(setting: PathSettings): PathContext {
  const { cluster } = setting
  const known = new Map<string, LoadedRules>()
  const places = indexAddressOwners(cluster, setting.otherAddresses)
  const focus = focusOf(setting, places)
  return {
    setting,
    places,
    policies: setting.policies ?? preparePolicies(cluster, { semantics: kubernetesSemantics }),
    unmasked: rangesWithoutMasquerade(cluster),
    isPlain: (node, to) => setting.rulesets?.has(node) !== true && focus(to).text === '',
    rulesOf: (node, to) => {
      const { family } = to.destination
      const { text, ...focused } = focus(to)
      const key = `${family} ${node} ${setting.rulesets?.has(node) === true ? '' : text}`
      return getOrAdd(known, key, () => loadedRules({ ...setting, ...focused }, places, node, family))
    },
  }
}

type Focus = Pick<PathSettings, 'cluster' | 'slices'> & { readonly text: string }

/** Selects the Services that own the address or NodePort, and those that share an address with a pod or node. */
function focusOf({ cluster, slices }: PathSettings, places: AddressOwners): (to: RulesRequest) => Focus {
  const byAddress = new Map<string, Service[]>()
  const byNodePort = new Map<number, Service[]>()
  for (const service of cluster.services.values()) {
    for (const ip of addressesOf(service)) addToGroup(byAddress, ip, service)
    for (const { nodePort } of service.ports) if (nodePort !== 0) addToGroup(byNodePort, nodePort, service)
  }
  const shared = [...cluster.services.values()].filter((service) =>
    addressesOf(service).some((ip) => ['pod', 'node'].includes(places.holders.get(ip)?.kind ?? '')),
  )
  const slicesOf = groupBy(slices, (slice) => `${slice.meta.namespace}/${slice.meta.labels[serviceNameLabel]}`)
  return ({ destination, port }) => {
    const ip = printIp(destination)
    const isNode = places.holders.get(ip)?.kind === 'node' || ip === '::1' || ip.startsWith('127.')
    const wanted = [...(byAddress.get(ip) ?? []), ...(isNode ? (byNodePort.get(port) ?? []) : []), ...shared]
    const services = new Map(wanted.map((service) => [keyOf(service.meta), service]))
    const keys = [...services.keys()]
    return {
      cluster: { ...cluster, services },
      slices: keys.flatMap((key) => slicesOf.get(key) ?? []),
      text: keys.sort(compareText).join(' '),
    }
  }
}

function addressesOf({ clusterIPs, externalIPs, loadBalancerIngress }: Service): readonly string[] {
  return [...clusterIPs, ...externalIPs, ...loadBalancerIngress.flatMap(({ ip }) => ip ?? [])]
}

function loadedRules(setting: PathSettings, { otherIps }: AddressOwners, node: string, family: Family): LoadedRules {
  const { cluster, slices, datapath, layout = '1.34', settings, serviceCidrs } = setting
  const own = cluster.nodes.get(node)
  const ips = own === undefined ? [] : [...nodeIps(own), ...(otherIps.get(node) ?? [])]
  const given = setting.rulesets?.get(node)
  if (given !== undefined) return { ...given, nodeIps: ips, isComputed: false, findings: [] }
  const { rulesets, nft, findings } = computeNodeRules(cluster, slices, {
    family,
    node,
    settings: { mode: datapath, ...settings },
    ...(datapath === 'nftables' && { layout }),
    ...(serviceCidrs !== undefined && { serviceCidrs }),
  })
  return { rulesets, ...(nft !== undefined && { nft }), nodeIps: ips, isComputed: true, findings }
}
