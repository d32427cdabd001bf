/** Finds the security identities of a connection's endpoints, as seen from the node that enforces the policy. */
import { getOrAdd } from '#base/get-or-add'
import { type Ip, parseIp, printIp } from '#base/ip'
import { hostPrefix, printPrefix } from '#base/prefix'
import { reservedIdentity } from '#network/cilium/identities/identities'
import { type Label, labelSet, printLabelSet, reservedLabel } from '#network/cilium/identities/label'
import {
  lastClusterIdentity,
  type ReservedIdentityName,
  reservedIdentityNames,
} from '#network/cilium/identities/numbers'
import { identityOfAddress, worldLabelOf } from '#network/cilium/identities/prefix-identities'
import type { CiliumCompilation } from '#network/cilium/policy/compile/compile-cilium'
import type { Endpoint, EndpointClass, Locality } from '#network/policy/evaluate/endpoint'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { type ClusterNode, nodeIps } from '#objects/model/node'
import { type CiliumIdentities, ciliumIdentities, labelsOfPod, type PeerIdentity } from './peer-identities'

export type IdentityContext = CiliumIdentities & {
  /** A cache by endpoint class and locality. */
  readonly memory: WeakMap<EndpointClass, Map<Locality, readonly PeerIdentity[]>>
}

export function identityContext(cluster: Cluster, compilation: CiliumCompilation): IdentityContext {
  return { ...ciliumIdentities(cluster, compilation), memory: new WeakMap() }
}

/** Returns several identities if the endpoint is a group, or if its identity is uncertain. */
export function identitiesOfEndpoint(
  context: IdentityContext,
  endpoint: EndpointClass,
  locality: Locality,
): readonly PeerIdentity[] {
  const known = getOrAdd(context.memory, endpoint, () => new Map<Locality, readonly PeerIdentity[]>())
  return getOrAdd(known, locality, () => findIdentities(context, endpoint, locality))
}

function findIdentities(
  context: IdentityContext,
  endpoint: EndpointClass,
  locality: Locality,
): readonly PeerIdentity[] {
  switch (endpoint.kind) {
    case 'pod':
      return endpoint.endpoint.kind === 'pod' ? [podIdentity(context, endpoint.endpoint)] : []
    case 'node':
      return nodeIdentities(context, nodeOfEndpoint(context, endpoint.endpoint), endpoint.ip, locality)
    case 'address': {
      const recordedName = endpoint.endpoint.kind === 'address' ? endpoint.endpoint.dnsName : undefined
      const found = endpoint.ip === undefined ? [] : addressIdentities(context, endpoint.ip)
      return recordedName === undefined ? found : found.map((identity) => ({ ...identity, recordedName }))
    }
    case 'entity':
      return endpoint.endpoint.kind === 'entity' ? entityIdentities(context, endpoint.endpoint.name) : []
    default:
      return endpoint.kind satisfies never
  }
}

/** A pod whose labels Cilium has not processed yet has the `init` identity. A hypothetical pod gets an unused number. */
function podIdentity(context: IdentityContext, endpoint: Extract<Endpoint, { kind: 'pod' }>): PeerIdentity {
  const { cluster, table } = context
  const given = cluster.ciliumEndpoints.get(keyOf(endpoint.pod.meta))?.identity
  const reserved = reservedIdentityNames[given ?? -1]
  if (reserved !== undefined && reserved !== 'unknown') return reservedPeer(reserved)
  const labels = labelsOfPod(context, endpoint.pod, endpoint.namespaceLabels)
  const number = table.get(printLabelSet(labels))?.number ?? lastClusterIdentity
  return { number, labels, names: [], title: `identity ${number} of ${keyOf(endpoint.pod.meta)}` }
}

function reservedPeer(name: ReservedIdentityName, added: readonly Label[] = []): PeerIdentity {
  const { number, labels } = reservedIdentity(name)
  return { number, labels: labelSet([...labels.labels, ...added]), names: [], title: `identity ${number} (${name})` }
}

function nodeOfEndpoint({ cluster }: IdentityContext, endpoint: Endpoint): ClusterNode | undefined {
  if (endpoint.kind === 'node') return endpoint.node
  return endpoint.kind === 'pod' && endpoint.pod.nodeName !== undefined
    ? cluster.nodes.get(endpoint.pod.nodeName)
    : undefined
}

function nodeIdentities(
  context: IdentityContext,
  node: ClusterNode | undefined,
  ip: Ip | undefined,
  locality: Locality,
): readonly PeerIdentity[] {
  const addresses = [...(node === undefined ? [] : nodeIps(node)), ...(ip === undefined ? [] : [printIp(ip)])]
  const isApiServer = addresses.some((address) => context.apiServers.has(address))
  const host = reservedPeer('host', isApiServer ? [reservedLabel('kube-apiserver')] : [])
  // On other nodes, only the API server's endpoint address has its identity.
  const remote = remoteNode(context, {
    node,
    ip,
    isApiServer: ip === undefined ? isApiServer : context.apiServers.has(printIp(ip)),
  })
  if (locality === 'same-node') return [host]
  return locality === 'perhaps-same-node' ? [host, remote] : [remote]
}

type NodeFacts = { readonly node: ClusterNode | undefined; readonly ip: Ip | undefined; readonly isApiServer: boolean }

/** Nodes get individual identities if policies can match their labels or addresses. */
function remoteNode({ settings, nodeNumbers }: IdentityContext, { node, ip, isApiServer }: NodeFacts): PeerIdentity {
  const plain = reservedPeer(isApiServer ? 'kube-apiserver' : 'remote-node')
  if (!settings.hasNodeLabels && !settings.cidrMatchesNodes) return plain
  const ownLabels = settings.hasNodeLabels ? Object.entries(node?.meta.labels ?? {}) : []
  const labels = labelSet([
    ...plain.labels.labels,
    ...ownLabels.map(([key, value]) => ({ source: 'node', key, value })),
  ])
  const number = nodeNumbers.get(node?.meta.name ?? '') ?? plain.number
  const title = `identity ${number} of the node ${node?.meta.name ?? ''}`.trimEnd()
  const prefix = settings.cidrMatchesNodes && ip !== undefined ? { prefix: hostPrefix(ip) } : {}
  return { number, labels, names: [], title, ...prefix }
}

function addressIdentities(context: IdentityContext, ip: Ip): readonly PeerIdentity[] {
  const role = context.roles.get(printIp(ip))
  if (role?.kind === 'node') {
    return nodeIdentities(context, context.cluster.nodes.get(role.name), ip, 'perhaps-same-node')
  }
  if (role !== undefined) return [reservedPeer(role.kind)]
  const found = identityOfAddress(context.prefixes, ip)
  if (found === undefined) return [reservedPeer(worldLabelOf(ip, context.settings.isDualStack))]
  const { number, labels, prefix, names } = found
  return [{ number, labels, prefix, names, title: `identity ${number} of ${printPrefix(prefix)}` }]
}

/** `cluster` and `all` expand to every identity that Portolan knows. */
function entityIdentities(context: IdentityContext, name: string): readonly PeerIdentity[] {
  const { isDualStack } = context.settings
  const outside: readonly ReservedIdentityName[] = isDualStack ? ['world', 'world-ipv4', 'world-ipv6'] : ['world']
  const inside: readonly ReservedIdentityName[] = [
    'host',
    'remote-node',
    'init',
    'ingress',
    'health',
    'unmanaged',
    'kube-apiserver',
  ]
  const managed = name === 'kube-apiserver' ? managedApiServers(context) : []
  if (managed.length > 0) return managed.flatMap((ip) => addressIdentities(context, ip))
  if (name === 'world') return outside.map((one) => reservedPeer(one))
  if (name === 'cluster' || name === 'cluster-mesh')
    return [...inside.map((one) => reservedPeer(one)), ...allPods(context)]
  if (name === 'all') return [...outside, ...inside].map((one) => reservedPeer(one)).concat(allPods(context))
  const reserved = reservedIdentityNames.find((one) => one === name)
  return reserved === undefined ? [] : [reservedPeer(reserved)]
}

/** The addresses of an API server that runs on no node. It has their identities, so it is part of `world` and not of `remote-node`. */
function managedApiServers({ cluster, apiServers, roles }: IdentityContext): readonly Ip[] {
  const addresses = [...apiServers]
  if (cluster.nodes.size === 0 || addresses.some((address) => roles.has(address))) return []
  return addresses.flatMap((address) => parseIp(address) ?? [])
}

function allPods({ table }: IdentityContext): readonly PeerIdentity[] {
  return [...table.values()].map(({ number, labels }) => ({ number, labels, names: [], title: `identity ${number}` }))
}
