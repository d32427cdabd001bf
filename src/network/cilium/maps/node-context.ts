/** The state of one node's Cilium agent: its settings, its endpoints, and the cluster's identities and policies. */
import type { Finding } from '#base/finding'
import { type Ip, parseIp } from '#base/ip'
import { compareText } from '#base/text'
import type { InputIdentity } from '#network/cilium/identities/identities'
import { type LabelSet, printLabelSet } from '#network/cilium/identities/label'
import { lastClusterIdentity, reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { compileCilium } from '#network/cilium/policy/compile/compile-cilium'
import { createPolicyMapBuilder, type PolicyMapBuilder } from '#network/cilium/policy/map/endpoint-map'
import type { CiliumOptions } from '#network/cilium/policy/options'
import { type CiliumIdentities, ciliumIdentities, labelsOfPod } from '#network/cilium/policy/peer-identities'
import type { Cluster } from '#objects/model/cluster'
import type { EndpointSlice } from '#objects/model/endpoint-slice'
import { keyOf, locationOf, type Meta } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { type DatapathSettings, datapathSettings } from './datapath-settings'
import { mapsFinding } from './findings'

/** Node-allocated IDs, which come from a dump because no object has them. */
export type AllocatedIds = {
  readonly identities: readonly InputIdentity[]
  /** Endpoint IDs by address. The key of the host endpoint is `host`. */
  readonly endpointIds: ReadonlyMap<string, number>
  /** CIDR identities by printed prefix. */
  readonly prefixNumbers: ReadonlyMap<string, number>
}

export const noAllocatedIds: AllocatedIds = { identities: [], endpointIds: new Map(), prefixNumbers: new Map() }

export type NodeContextOptions = {
  readonly node: string
  readonly slices: readonly EndpointSlice[]
  readonly cilium?: CiliumOptions
  readonly learned?: AllocatedIds
  /** The addresses of the node's devices, primary first, in addition to those of its Node object. */
  readonly devices?: ReadonlyMap<string, readonly string[]>
}

/** A pod anywhere in the cluster that has an address and an identity. */
export type PodEndpoint = {
  readonly pod: Pod
  readonly ips: readonly { readonly ip: Ip; readonly path: string }[]
  readonly identity: number
  readonly labels: LabelSet
}

/** An endpoint on this node. */
export type LocalEndpoint = {
  readonly id: number
  /** The ID is a placeholder, because no object or dump gives it. */
  readonly isNumbered: boolean
  readonly kind: 'pod' | 'health' | 'ingress' | 'host'
  readonly identity: number
  readonly ips: readonly { readonly ip: Ip; readonly path: string }[]
  readonly pod?: PodEndpoint
  readonly meta?: Meta
  readonly title: string
}

export type NodeContext = {
  readonly cluster: Cluster
  readonly settings: DatapathSettings
  readonly identities: CiliumIdentities
  readonly policyMapBuilder: PolicyMapBuilder
  readonly node: string
  readonly slices: readonly EndpointSlice[]
  readonly pods: readonly PodEndpoint[]
  readonly endpoints: readonly LocalEndpoint[]
  readonly learned: AllocatedIds
  readonly devices: ReadonlyMap<string, readonly string[]>
  readonly findings: Finding[]
}

export function createNodeContext(cluster: Cluster, options: NodeContextOptions): NodeContext {
  const { node, slices, learned = noAllocatedIds, devices = new Map() } = options
  const { settings, findings } = datapathSettings(cluster, options.cilium)
  const compilation = compileCilium(cluster, settings.policy)
  const identities = ciliumIdentities(cluster, compilation, learned.identities)
  const found: Finding[] = [...findings, ...compilation.findings]
  const isApiServerHost = cluster.nodes.get(node)?.addresses.some(({ address }) => identities.apiServers.has(address))
  const pods = podEndpoints(identities, found)
  return {
    cluster,
    settings,
    identities: { ...identities, prefixes: renumber(identities.prefixes, learned) },
    policyMapBuilder: createPolicyMapBuilder(
      { ...identities, prefixes: renumber(identities.prefixes, learned) },
      compilation.policies,
      isApiServerHost,
    ),
    node,
    slices,
    pods,
    endpoints: localEndpoints({ cluster, node, pods, learned, settings }),
    learned,
    devices,
    findings: found,
  }
}

/** CIDR identities are node-local, so IDs from the node's dump replace the computed ones. */
function renumber(table: CiliumIdentities['prefixes'], { prefixNumbers }: AllocatedIds): CiliumIdentities['prefixes'] {
  if (prefixNumbers.size === 0) return table
  const taken = new Set(prefixNumbers.values())
  const highest = Math.max(...taken, ...table.identities.map(({ number }) => number))
  let next = highest + 1
  const identities = table.identities.map((one) => {
    const declared = prefixNumbers.get(prefixText(one))
    if (declared !== undefined) return { ...one, number: declared }
    return taken.has(one.number) ? { ...one, number: next++ } : one
  })
  return { ...table, identities }
}

function prefixText({ labels }: { readonly labels: LabelSet }): string {
  return labels.labels.find(({ source }) => source === 'cidr')?.key ?? ''
}

/** Skips terminated pods, which have no address, and host-network pods. */
function podEndpoints(identities: CiliumIdentities, findings: Finding[]): readonly PodEndpoint[] {
  const { cluster } = identities
  const hasObjects = cluster.ciliumEndpoints.size > 0
  const pods = [...cluster.pods.values()]
    .filter(
      ({ hostNetwork, phase, podIPs }) =>
        !hostNetwork && phase !== 'Succeeded' && phase !== 'Failed' && podIPs.length > 0,
    )
    .sort((a, b) => compareText(a.meta.namespace, b.meta.namespace) || compareText(a.meta.name, b.meta.name))
  const endpoints: PodEndpoint[] = []
  for (const pod of pods) {
    const object = cluster.ciliumEndpoints.get(keyOf(pod.meta))
    if (hasObjects && object?.identity === undefined) {
      findings.push(unmanaged(pod, object !== undefined))
      continue
    }
    const labels = labelsOfPod(identities, pod)
    const identity = object?.identity ?? identities.table.get(printLabelSet(labels))?.number ?? lastClusterIdentity
    endpoints.push({ pod, ips: podIpsOf(pod), identity, labels })
  }
  return endpoints
}

export function podIpsOf({ podIPs }: Pod): PodEndpoint['ips'] {
  const ips: PodEndpoint['ips'][number][] = []
  for (const [index, text] of podIPs.entries()) {
    const ip = parseIp(text)
    if (ip !== undefined) ips.push({ ip, path: podIpPaths[index] ?? `status.podIPs[${index}]` })
  }
  return ips
}

const podIpPaths = ['status.podIPs[0]', 'status.podIPs[1]']

function unmanaged({ meta }: Pod, hasObject: boolean): Finding {
  const what = hasObject ? 'its CiliumEndpoint has no identity' : 'other pods have a CiliumEndpoint and it has none'
  return mapsFinding('maps.pod-without-identity', {
    message: `${what}: Cilium does not manage it, so it is missing from the maps and has the world identity`,
    ...locationOf(meta),
    hint: 'check the pod’s events and the agent on its node; restart the pod if it started before Cilium',
  })
}

type LocalFacts = Pick<NodeContext, 'cluster' | 'node' | 'pods' | 'learned' | 'settings'>

/** Uses the IDs of CiliumEndpoint objects, and gives other endpoints the first free IDs in name order. */
function localEndpoints({ cluster, node, pods, learned, settings }: LocalFacts): readonly LocalEndpoint[] {
  const own = pods.filter(({ pod }) => pod.nodeName === node)
  const declared = own.map((one) => givenId(cluster, one, learned))
  const taken = new Set(declared.filter((id) => id !== undefined))
  let next = 1
  const free = (): number => {
    while (taken.has(next)) next++
    return next++
  }
  const ofPods = own.map((one, index): LocalEndpoint => {
    const id = declared[index]
    return {
      id: id ?? free(),
      isNumbered: id === undefined,
      kind: 'pod',
      identity: one.identity,
      ips: one.ips,
      pod: one,
      meta: one.pod.meta,
      title: keyOf(one.pod.meta),
    }
  })
  const object = cluster.ciliumNodes.get(node)
  const others = [
    { kind: 'health', texts: object?.healthIps ?? [], path: 'spec.health', identity: reservedIdentityNumbers.health },
    {
      kind: 'ingress',
      texts: object?.ingressIps ?? [],
      path: 'spec.ingress',
      identity: reservedIdentityNumbers.ingress,
    },
  ] as const
  const ofNode = others.flatMap(({ kind, texts, path, identity }): readonly LocalEndpoint[] => {
    const ips = texts.flatMap((text) => {
      const ip = parseIp(text)
      return ip === undefined ? [] : [{ ip, path: `${path}.${ip.family}` }]
    })
    if (ips.length === 0) return []
    const known = texts.map((text) => learned.endpointIds.get(text)).find((id) => id !== undefined)
    const meta = object?.meta
    return [
      { id: known ?? free(), isNumbered: known === undefined, kind, identity, ips, title: kind, ...(meta && { meta }) },
    ]
  })
  return [
    ...ofPods,
    ...ofNode,
    ...(settings.policy.hasHostFirewall ? [hostEndpoint(cluster, node, learned.endpointIds.get('host'), free)] : []),
  ]
}

function givenId(cluster: Cluster, { pod, ips }: PodEndpoint, { endpointIds }: AllocatedIds): number | undefined {
  const own = cluster.ciliumEndpoints.get(keyOf(pod.meta))?.id
  if (own !== undefined) return own
  return pod.podIPs.length === ips.length
    ? pod.podIPs.map((ip) => endpointIds.get(ip)).find((id) => id !== undefined)
    : undefined
}

function hostEndpoint(cluster: Cluster, node: string, id: number | undefined, free: () => number): LocalEndpoint {
  const meta = cluster.nodes.get(node)?.meta
  return {
    id: id ?? free(),
    isNumbered: id === undefined,
    kind: 'host',
    identity: reservedIdentityNumbers.host,
    ips: [],
    title: 'host',
    ...(meta && { meta }),
  }
}
