/** Builds the map of observed traffic from flows that the store has summed by workload. */
import { memoize } from '#base/memoize'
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
  verdictOfCounts,
} from './network-map'
import { isDegradation } from './traffic-text'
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
    if (known === node) nodes.set(node.id, node)
    for (const address of addresses) {
      if (known.addresses.length < maxAddressesPerNode && !known.addresses.includes(address))
        known.addresses.push(address)
    }
    return known.id
  }
  const unattributed = new Set(
    sums.filter(({ peer }) => peer.kind === 'unattributed').flatMap((sum) => sum.peerAddresses),
  )
  const resolveEnds = trafficEndResolver(directory, unattributed.size > maxUnattributedNodes)
  const now = sums.reduce((time, { lastSeen }) => Math.max(time, lastSeen ?? 0), knownNewest)
  for (const sum of correlateFailures(sums, directory, { now, dependencies })) {
    const { ownNode, called, backend, port } = resolveEnds(sum)
    const own = add(ownNode, sum.ownAddresses)
    const peer = backend === undefined ? add(called, sum.peerAddresses) : add(backend.node, [])
    const from = sum.isIngress ? peer : own
    const to = sum.isIngress ? own : peer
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
  const edges = [...drafts.values()].map((draft) => withHistory(edgeOf(draft), draft.sums))
  return { nodes: [...nodes.values()], edges, notes: [] }
}

type Resolved = {
  readonly ownNode: MapNode
  readonly called: MapNode
  readonly backend: ReturnType<typeof backendOf>
  readonly port: string
}

/**
 * The function finds the two map nodes of a traffic total. If the client called a Service with a known backend, the peer is
 * that backend. Totals with the same endpoint object share its map node.
 */
export function trafficEndResolver(
  directory: DirectoryIndex,
  mergesUnattributed: boolean,
): (sum: TrafficTotal) => Resolved {
  const nodeOf = memoize(podNode)
  return (sum) => {
    const isPod = sum.peer.kind === 'pod' && sum.detail?.lookup === undefined
    const called = isPod ? nodeOf(sum.peer) : otherPeerNode(sum, directory, mergesUnattributed)
    const isTranslated = (called.kind === 'service' || sum.detail?.backend !== undefined) && !sum.isIngress
    const backend = isTranslated ? backendOf(sum, called, directory) : undefined
    const number = backend?.port ?? sum.port
    return {
      ownNode: nodeOf(sum.own),
      called,
      backend,
      port: number === 0 ? sum.protocol : `${number}/${sum.protocol}`,
    }
  }
}

/** Assigns to `edge`, because copying it with a spread is several times slower. */
function withHistory(edge: { -readonly [Key in keyof MapEdge]: MapEdge[Key] }, sums: readonly TrafficTotal[]): MapEdge {
  let first = Number.POSITIVE_INFINITY
  let last = 0
  for (const sum of sums) {
    first = Math.min(first, sum.firstSeen ?? first)
    last = Math.max(last, sum.lastSeen ?? last)
  }
  if (last > 0) {
    edge.firstSeen = printInstant(first)
    edge.lastSeen = printInstant(last)
  }
  if (sums.some(({ isEstimate }) => isEstimate)) edge.isEstimate = true
  const dropped = sums.filter(({ isDropped }) => isDropped)
  const failed = dropped.length === 0 ? undefined : mainFailureOf(dropped)
  if (!failed?.lastSeen) return edge
  const isFailing = isCurrent(failed.state ?? 'recovered')
  const lastFailure = failed.lastSeen
  const hasWorkedSince = sums.some(({ isDropped, lastSeen }) => !isDropped && (lastSeen ?? 0) > lastFailure)
  if (!isFailing && hasWorkedSince && 2 * edge.dropped < edge.connections) edge.hasRecovered = true
  return { ...edge, cause: failureKindOf(failed), lastFailure: printInstant(lastFailure), isFailing }
}

const noCounters = (): Counters => ({ connections: 0, dropped: 0, bytes: null })

function count(counters: Counters, { connections, isDropped, isOpened, bytes, health }: TrafficTotal): void {
  if (!isOpened) counters.connections += connections
  if (isDropped && !isDegradation(health?.kind)) counters.dropped += connections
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
    verdict: verdictOfCounts(connections, dropped),
    bytes: atSource.bytes === null ? atDestination.bytes : Math.max(atSource.bytes, atDestination.bytes ?? 0),
    ...(service !== undefined && { service, servicePort }),
    ...(serviceAddress !== undefined && !isSeenAtBackend && { serviceAddress }),
  }
}

function podNode({ namespace, workload, name }: Omit<TrafficEndpoint, 'kind'>): MapNode {
  return objectNode(namespace ?? '(unknown)', workload ?? { kind: 'Pod', name: name ?? '' })
}

function otherPeerNode(
  { peer, peerAddresses: [address = ''], detail, isIngress }: TrafficTotal,
  directory: DirectoryIndex,
  mergesUnattributed: boolean,
): MapNode {
  if (detail?.lookup !== undefined) return externalNode('external', detail.lookup, 'Unresolved name')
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
  // A policy drops a call before it gets a backend. Any other failure without a backend is one of the Service itself.
  const isAtService = sum.isDropped && sum.detail?.failure !== 'denied'
  if (isAtService || !service?.selector || Object.keys(service.selector).length === 0 || targetPort === undefined)
    return undefined
  const backends = backendsOf(directory, service.namespace, service.selector).flatMap((pod) =>
    backendPortNumbers(pod, sum.protocol, targetPort).map((port) => ({ node: podNode(pod), port })),
  )
  return new Set(backends.map(({ node, port }) => `${node.id} ${port}`)).size === 1 ? backends[0] : undefined
}
