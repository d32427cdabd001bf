/** Builds the map of observed traffic from flows that the store has summed by workload. */
import { isCurrent } from '#flows/assess-health'
import type { DirectoryIndex } from '#flows/directory'
import { type Instant, printInstant } from '#flows/instant'
import { backendPortNumbers, backendsOf, targetPortOf } from '#flows/service-backends'
import { correlateFailures, failureKindOf, mainFailureOf, type RecentHealth } from './correlate-failures'
import {
  externalNode,
  type MapEdge,
  type MapNode,
  maxAddressesPerNode,
  type NetworkMap,
  objectNode,
} from './network-map'
import type { TrafficEndpoint, TrafficTotal } from './traffic-total'

type Counters = { connections: number; dropped: number; bytes: number | null }

type Draft = Pick<MapEdge, 'from' | 'to' | 'port'> & {
  readonly atSource: Counters
  readonly atDestination: Counters
  readonly sums: TrafficTotal[]
  service?: string
  servicePort?: string
  serviceAddress?: string | undefined
}

/** If there are more unattributed IPs than this, they are drawn as a single map node. */
const maxUnattributedNodes = 5

export function observedMap(
  sums: readonly TrafficTotal[],
  directory: DirectoryIndex,
  knownNewest: Instant = 0,
  dependencies: RecentHealth['dependencies'] = [],
): NetworkMap {
  const nodes = new Map<string, MapNode>()
  const drafts = new Map<string, Draft>()
  const add = (node: MapNode, addresses: readonly string[]): string => {
    const known = nodes.get(node.id) ?? node
    nodes.set(node.id, known)
    for (const address of addresses) {
      if (known.addresses.length < maxAddressesPerNode && !known.addresses.includes(address))
        known.addresses.push(address)
    }
    return known.id
  }
  const unattributed = new Set(sums.flatMap((sum) => (sum.peer.kind === 'unattributed' ? sum.peerAddresses : [])))
  const now = sums.reduce((time, { lastSeen }) => Math.max(time, lastSeen ?? 0), knownNewest)
  for (const sum of correlateFailures(sums, directory, { now, dependencies })) {
    const { ownNode, called, backend, port } = resolveTrafficEnds(
      sum,
      directory,
      unattributed.size > maxUnattributedNodes,
    )
    const own = add(ownNode, sum.ownAddresses)
    const peer = backend === undefined ? add(called, sum.peerAddresses) : add(backend.node, [])
    const [from, to] = sum.isIngress ? [peer, own] : [own, peer]
    const key = `${from}>${to} ${port}`
    const draft = drafts.get(key) ?? { from, to, port, sums: [], atSource: noCounters(), atDestination: noCounters() }
    drafts.set(key, draft)
    draft.sums.push(sum)
    const service = sum.detail?.service
    if (backend !== undefined) draft.serviceAddress = sum.peerAddresses[0]
    if (backend !== undefined && called.kind === 'service') draft.service = called.id
    else if (service?.name) draft.service = `${service.namespace}/Service/${service.name}`
    const calledPort = backend === undefined ? service?.port : sum.port
    if (calledPort) draft.servicePort ??= `${calledPort}/${sum.protocol}`
    count(sum.isIngress ? draft.atDestination : draft.atSource, sum)
  }
  const edges = [...drafts.values()].map((draft) => ({ ...edgeOf(draft), ...historyOf(draft.sums) }))
  return { nodes: [...nodes.values()], edges, notes: [] }
}

type Resolved = {
  readonly ownNode: MapNode
  readonly called: MapNode
  readonly backend: ReturnType<typeof backendOf>
  readonly port: string
}

/** Finds the two map nodes of a traffic total. If the client called a Service with a known backend, the peer is that backend. */
export function resolveTrafficEnds(
  sum: TrafficTotal,
  directory: DirectoryIndex,
  mergesUnattributed: boolean,
): Resolved {
  const called = peerNode(sum, directory, mergesUnattributed)
  const isTranslated = (called.kind === 'service' || sum.detail?.backend !== undefined) && !sum.isIngress
  const backend = isTranslated ? backendOf(sum, called, directory) : undefined
  const number = backend?.port ?? sum.port
  return { ownNode: podNode(sum.own), called, backend, port: number === 0 ? sum.protocol : `${number}/${sum.protocol}` }
}

function historyOf(sums: readonly TrafficTotal[]): Partial<MapEdge> {
  let [first, last] = [Number.POSITIVE_INFINITY, 0]
  const failed = mainFailureOf(sums.filter(({ isDropped }) => isDropped))
  for (const sum of sums) {
    first = Math.min(first, sum.firstSeen ?? first)
    last = Math.max(last, sum.lastSeen ?? last)
  }
  return {
    ...(last > 0 && { firstSeen: printInstant(first), lastSeen: printInstant(last) }),
    ...(sums.some(({ isEstimate }) => isEstimate) && { isEstimate: true }),
    ...(failed?.lastSeen && {
      cause: failureKindOf(failed),
      lastFailure: printInstant(failed.lastSeen),
      isFailing: isCurrent(failed.state ?? 'recovered'),
    }),
  }
}

const noCounters = (): Counters => ({ connections: 0, dropped: 0, bytes: null })

function count(counters: Counters, { connections, isDropped, isOpened, bytes }: TrafficTotal): void {
  if (!isOpened) counters.connections += connections
  if (isDropped) counters.dropped += connections
  if (bytes !== null) counters.bytes = (counters.bytes ?? 0) + bytes
}

/** Both ends can report the same connection, so the larger count applies, not the sum. */
function edgeOf({
  from,
  to,
  port,
  service,
  servicePort = port,
  serviceAddress,
  atSource,
  atDestination,
}: Draft): MapEdge {
  const failed = Math.max(atSource.dropped, atDestination.dropped)
  const connections = Math.max(atSource.connections, atDestination.connections) || failed
  const dropped = Math.min(connections, failed)
  const isSeenAtBackend = dropped > 0 ? atDestination.dropped > 0 : atDestination.connections > 0
  return {
    from,
    to,
    port,
    connections,
    dropped,
    verdict: dropped === 0 ? 'allowed' : dropped === connections ? 'dropped' : 'mixed',
    bytes: atSource.bytes === null ? atDestination.bytes : Math.max(atSource.bytes, atDestination.bytes ?? 0),
    ...(service !== undefined && { service, servicePort }),
    ...(serviceAddress !== undefined && !isSeenAtBackend && { serviceAddress }),
  }
}

function podNode({ namespace, workload, name }: Omit<TrafficEndpoint, 'kind'>): MapNode {
  return objectNode(namespace ?? '(unknown)', workload ?? { kind: 'Pod', name: name ?? '' })
}

function peerNode(
  { peer, peerAddresses: [address = ''], detail, isIngress }: TrafficTotal,
  directory: DirectoryIndex,
  mergesUnattributed: boolean,
): MapNode {
  if (detail?.lookup !== undefined) return externalNode('external', detail.lookup, 'Unresolved name')
  if (peer.kind === 'pod') return podNode(peer)
  if (peer.kind === 'service') return objectNode(peer.namespace ?? '', { kind: 'Service', name: peer.name ?? '' })
  if (peer.kind === 'unattributed')
    return externalNode('unattributed', mergesUnattributed ? 'Unattributed IPs' : address, 'No pod at flow time')
  if (peer.kind === 'node') return peer.namespace ? podNode(peer) : externalNode('node', peer.name ?? address, 'Node')
  const node = directory.nodesByAddress.get(address)
  if (node !== undefined) return externalNode('node', node.name, 'Node')
  const network = peer.kind === 'internet' ? 'Internet' : 'Private network'
  if (detail?.dnsName !== undefined) return externalNode('external', detail.dnsName, network)
  // External clients and external servers are separate map nodes, so that traffic reads from left to right.
  const role = isIngress ? 'clients' : 'servers'
  return { ...externalNode('external', network, `External ${role}`), id: `external:${network} ${role}` }
}

/** The recorded backend, or the Service's only workload. Otherwise the edge ends at the Service. */
function backendOf(
  sum: TrafficTotal,
  { namespace, name }: MapNode,
  directory: DirectoryIndex,
): { readonly node: MapNode; readonly port: number } | undefined {
  const recorded = sum.detail?.backend
  if (recorded !== undefined)
    return recorded.namespace && (recorded.workload || recorded.name)
      ? { node: podNode(recorded), port: recorded.port }
      : undefined
  const service = directory.servicesByName.get(`${namespace}/${name}`)?.[0]
  const targetPort = targetPortOf(service, sum)
  if (sum.isDropped || !service?.selector || Object.keys(service.selector).length === 0 || targetPort === undefined)
    return undefined
  const backends = backendsOf(directory, service.namespace, service.selector).flatMap((pod) =>
    backendPortNumbers(pod, sum.protocol, targetPort).map((port) => ({ node: podNode(pod), port })),
  )
  return new Set(backends.map(({ node, port }) => `${node.id} ${port}`)).size === 1 ? backends[0] : undefined
}
