/** The Cilium nodes of a cluster. Each node's maps are computed when a packet first reaches it. */

import type { Finding } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { type Family, type Ip, parseIp, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { compareText, joinWithLimit } from '#base/text'
import { reservedIdentityNames, reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { type DatapathSettings, datapathSettings } from '#network/cilium/maps/datapath-settings'
import { computeNodeMaps } from '#network/cilium/maps/node-maps'
import { podRanges } from '#network/cilium/maps/render-ipcache'
import { nodeAddresses } from '#network/cilium/maps/render-lxc'
import type { CiliumOptions } from '#network/cilium/policy/options'
import { chooseEntryNode } from '#network/netfilter/trace/hooks/local-entry'
import type { Cluster } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { keyOf } from '#objects/model/meta'
import type { HostTranslator } from '#objects/model/path'
import { assumeRouterAddresses } from './assumed-routers'
import { pathFinding } from './findings'
import { indexNodeMaps, type NodeTables } from './node-tables'
import { type PathSettings, pathSettings } from './path-settings'

export type CiliumNetwork = {
  readonly cluster: Cluster
  readonly settings: DatapathSettings
  readonly path: PathSettings
  readonly nodeNames: readonly string[]
  /** Undefined for a node that the input does not have. */
  readonly node: (name: string) => NodeTables | undefined
  /** Whether the node's maps are already computed. */
  readonly isLoaded: (name: string) => boolean
  /** The node that owns an address: a node IP, a router IP or an egress gateway IP. */
  readonly nodeOfAddress: (ip: Ip) => string | undefined
  /** The node that hosts a pod IP, found by pod CIDR and then by the pod. */
  readonly nodeOfPod: (ip: Ip) => string | undefined
  /** The entry node of a load balancer address with `externalTrafficPolicy: Local`. */
  readonly entryOf: (ip: Ip) => string | undefined
  readonly router: (name: string, family: Family) => Ip | undefined
  /** Whether the address is a placeholder router address. */
  readonly isAssumed: (ip: Ip) => boolean
  readonly internalIp: (name: string, family: Family) => Ip | undefined
  /** Describes a numeric identity: `world`, `business/a and 2 more`. */
  readonly identityName: (number: number) => string
  readonly findings: () => readonly Finding[]
  readonly kubeProxy?: HostTranslator | undefined
}

export type NetworkOptions = {
  readonly slices: readonly EndpointSlice[]
  readonly cilium?: CiliumOptions
  /** The rules that handle the Service addresses for which Cilium has no frontend. */
  readonly kubeProxy?: HostTranslator
  /** Device addresses, keyed by node and then device name. */
  readonly devices?: ReadonlyMap<string, ReadonlyMap<string, readonly string[]>>
}

export function buildCiliumNetwork(
  cluster: Cluster,
  { slices, cilium, kubeProxy, devices = new Map() }: NetworkOptions,
): CiliumNetwork {
  const { settings } = datapathSettings(cluster, cilium)
  const routers = assumeRouterAddresses(cluster)
  const nodeNames = [...new Set([...cluster.nodes.keys(), ...cluster.ciliumNodes.keys()])].sort(compareText)
  const known = new Map<string, NodeTables>()
  const node = (name: string): NodeTables | undefined => {
    if (!nodeNames.includes(name)) return undefined
    return getOrAdd(known, name, () => {
      const own = devices.get(name)
      const maps = computeNodeMaps(routers.cluster, {
        node: name,
        slices,
        ...(cilium !== undefined && { cilium }),
        ...(own !== undefined && { devices: own }),
      })
      return indexNodeMaps(maps)
    })
  }
  const addressesOf = (name: string) => nodeAddresses(routers, name)
  const ofType = (name: string, type: string, family: Family): Ip | undefined =>
    addressesOf(name).find((one) => one.type === type && one.ip.family === family)?.ip
  const owners = new Map<string, string>()
  for (const name of nodeNames) {
    for (const texts of devices.get(name)?.values() ?? []) for (const text of texts) owners.set(text, name)
    for (const { ip } of addressesOf(name)) owners.set(printIp(ip), name)
  }
  const path = pathSettings(cluster, settings)
  const findings = settingFindings(settings, path)
  return {
    cluster,
    settings,
    path,
    nodeNames,
    kubeProxy,
    node,
    isLoaded: (name) => known.has(name),
    nodeOfAddress: (ip) => owners.get(printIp(ip)) ?? gatewayOf(cluster, node, ip),
    nodeOfPod: podNodes(cluster),
    entryOf: (ip) => {
      const text = printIp(ip)
      const services = [...cluster.services.values()].filter(
        ({ externalIPs, loadBalancerIngress }) =>
          externalIPs.includes(text) || loadBalancerIngress.some((one) => one.ip === text),
      )
      return services.map((service) => chooseEntryNode(service, slices, nodeNames)).find((name) => name !== undefined)
    },
    router: (name, family) => ofType(name, 'CiliumInternalIP', family),
    isAssumed: routers.isAssumed,
    internalIp: (name, family) => ofType(name, 'InternalIP', family),
    identityName: identityNames(known),
    findings: gatherFindings(known, findings),
  }
}

/** Reports settings with which the agent would not start. Paths are computed as if it had started. */
function settingFindings(
  { lbMode, isTunnel, tunnelProtocol, families, hasEgressGateway, replacesKubeProxy }: DatapathSettings,
  path: PathSettings,
): readonly Finding[] {
  const findings: Finding[] = []
  const lacking = families.filter((family) => path.masquerades[family] && path.nativeRanges[family] === undefined)
  if (!isTunnel && path.isBpfMasquerade && lacking.length > 0) {
    const keys = lacking.map((family) => `${family}-native-routing-cidr`)
    const message = `native routing and masquerading are on, but ${joinWithLimit(keys)} is not set: the agent does not start; assuming that only traffic to the local pod CIDR is exempt from masquerading`
    findings.push(
      pathFinding('path.native-range', { message, path: `data["${keys[0]}"]`, hint: `set ${joinWithLimit(keys)}` }),
    )
  }
  if (hasEgressGateway && !(path.isBpfMasquerade && replacesKubeProxy)) {
    const message =
      'enable-egress-gateway needs enable-bpf-masquerade and kube-proxy-replacement: the agent does not start'
    findings.push(pathFinding('path.egress-masquerade', { message, path: 'data["enable-egress-gateway"]' }))
  }
  const isCarried = path.dispatch === 'geneve' ? !isTunnel || tunnelProtocol === 'geneve' : !isTunnel
  if (lbMode !== 'snat' && !isCarried) {
    const message = `bpf-lb-mode ${lbMode} with bpf-lb-dsr-dispatch ${path.dispatch} is incompatible with a ${tunnelProtocol} tunnel: the agent does not start`
    findings.push(
      pathFinding('path.dsr-mode', {
        message,
        path: 'data["bpf-lb-dsr-dispatch"]',
        hint: 'use Geneve for both, or native routing',
      }),
    )
  }
  return findings
}

function podNodes(cluster: Cluster): CiliumNetwork['nodeOfPod'] {
  const ranges = podRanges({ cluster })
  const byIp = new Map<string, string>()
  for (const { podIPs, nodeName, hostNetwork, phase } of cluster.pods.values()) {
    if (nodeName === undefined || hostNetwork || phase === 'Succeeded' || phase === 'Failed') continue
    for (const ip of podIPs) byIp.set(ip, nodeName)
  }
  return (ip) => byIp.get(printIp(ip)) ?? ranges.find(({ prefix }) => containsIp(prefix, ip))?.name
}

/** An egress IP belongs to the gateway node of its policy. */
function gatewayOf(cluster: Cluster, node: CiliumNetwork['node'], ip: Ip): string | undefined {
  const text = printIp(ip)
  const isLent = [...cluster.egressGatewayPolicies.values()].some(({ gateway, gateways }) =>
    [...(gateway === undefined ? [] : [gateway]), ...gateways].some(
      ({ egressIp }) => egressIp !== undefined && parseIp(egressIp) !== undefined && egressIp === text,
    ),
  )
  if (!isLent) return undefined
  return [...cluster.nodes.keys()]
    .sort(compareText)
    .find((name) => node(name)?.maps.egress.some(({ egressIp }) => printIp(egressIp) === text))
}

function identityNames(known: ReadonlyMap<string, NodeTables>): CiliumNetwork['identityName'] {
  const names = new Map<number, string>(reservedIdentityNames.map((name) => [reservedIdentityNumbers[name], name]))
  const seen = new Set<NodeTables>()
  return (number) => {
    for (const tables of known.values()) {
      if (seen.has(tables)) continue
      seen.add(tables)
      addNames(names, tables)
    }
    return names.get(number) ?? `identity ${number}`
  }
}

function addNames(names: Map<number, string>, { maps: { context } }: NodeTables): void {
  const pods = new Map<number, string[]>()
  for (const { identity, pod } of context.pods) {
    addToGroup(pods, identity, keyOf(pod.meta))
  }
  for (const [number, [first = '', ...others]] of pods) {
    names.set(number, others.length === 0 ? first : `${first} and ${others.length} more`)
  }
  for (const { number, prefix } of context.identities.prefixes.identities) {
    names.set(number, `${printIp(prefix.ip)}/${prefix.length}`)
  }
}

/** Recomputed only after the maps of another node are loaded. */
function gatherFindings(
  known: ReadonlyMap<string, NodeTables>,
  findings: readonly Finding[],
): CiliumNetwork['findings'] {
  let [count, gathered] = [-1, findings]
  return () => {
    if (count === known.size) return gathered
    count = known.size
    gathered = uniqueFindings([...findings, ...[...known.values()].flatMap(({ maps }) => maps.findings)])
    return gathered
  }
}

/** The maps of different nodes report the same findings about the objects. */
function uniqueFindings(findings: readonly Finding[]): readonly Finding[] {
  const byText = new Map<string, Finding>()
  for (const finding of findings) byText.set(JSON.stringify(finding), finding)
  return [...byText.values()]
}
