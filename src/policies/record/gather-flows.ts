/** Reduces flow rows to distinct connections, with the times at which each was seen. */

import type { PortRange } from '#base/port-range'
import { unverifiedNamespace } from '#flows/capture-gaps'
import { type Directory, type DirectoryIndex, indexDirectory, type KnownPod } from '#flows/directory'
import type { FlowDetail, MergedConnections } from '#flows/flow-detail'
import { dnsPort, isLinkLocal } from '#flows/identify-peer'
import {
  connectedPort,
  createEndpointPool,
  type EndpointPool,
  type LocalEndpoint,
  localEndpointOf,
  type PeerEndpoint,
  peerEndpointOf,
} from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import {
  endpointsOfCalledService,
  flowToBackend,
  isServiceWithoutSelector,
  isTranslatedNodePort,
} from '#flows/recorded-backend'
import { targetPortOf } from '#flows/service-backends'
import type { PortProtocol } from '#network/policy/audit/denials'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { type ContradictedPeerLabels, noteContradiction } from './contradicted-peers'
import { datagramRouteKey } from './dropped-datagrams'
import { createEndpointGroups, type EndpointGroups, groupOfOwn, groupOfPeer } from './endpoint-groups'
import type { RecordedPod } from './pod-owners'
import { addTraffic, type Traffic, trafficOf, wasAllowed } from './traffic'
import { describeIpOwners, describeLaterIpOwner } from './unattributed-peers'

/** All rows with the same workload, peer, direction, port and decision. The endpoints come from one of these rows. */
export type ObservedConnection = Traffic & {
  readonly own: LocalEndpoint
  readonly peer: PeerEndpoint
  readonly protocol: PortProtocol
  readonly port: number
  /** Set if `port` is the recorded port of the Service's backend, and not the port that the client called. */
  servicePort?: number
  /** The pod to which the Service led in one of the rows. */
  backend?: NonNullable<FlowDetail['backend']>
  /** Set if the Service led to this port then, and leads to another now. */
  isFormerPort?: true
  /** Set if it has succeeded, and counts as denied because a decision forbids it. */
  isBlockedOnPurpose?: true
  datagramPath?: string
  /** Set if several pods have served a port of `kernelPorts`, which the kernel has therefore not chosen. */
  hasSeveralServers?: true
  /** The Services that sent this connection to the peer, if their endpoints are not in the input. */
  services?: Set<string>
  /** Notes on the pods that owned the peer's IP at other times, if the peer could not be identified. */
  owners?: Set<string>
  /** The summaries of the long memory for which this connection stands. */
  merged?: MergedConnections[]
}

/** The default of net.ipv4.ip_local_port_range, from which Linux chooses the port of a listener that asks for any. */
export const kernelPorts: PortRange = { from: 32_768, to: 60_999 }

export type ObservedPing = { readonly protocol: 'ICMP' | 'ICMPV6'; readonly connection: ObservedConnection }

/** The reasons why a flow cannot become a rule. */
export type FlowSkipReason =
  | 'no-port'
  | 'protocol'
  | 'no-namespace'
  | 'unverified'
  | 'no-address'
  | 'not-an-address'
  | 'loopback'
  | 'itself'
  | 'link-local'

export type FlowCollector = {
  readonly directory: Directory
  readonly ends: EndpointPool
  readonly groups: EndpointGroups
  /** The connections, indexed by the ID of the local pod group, then keyed by peer, port, protocol, direction and decision. */
  readonly connections: Map<number, ObservedConnection>[]
  /** Successful pings, one for each pair of ends. Only CiliumNetworkPolicy can allow them. */
  readonly pings: Map<string, ObservedPing>
  pingFlows: number
  /** The time of the first flow of each pod, by the ID of its endpoint. */
  readonly firstFlows: number[]
  readonly leftOut: Map<FlowSkipReason, number>
  /** The pods whose flows the broker could not verify, as `NAMESPACE.NAME`. */
  readonly unverifiedPods: Set<string>
  readonly contradictions: ContradictedPeerLabels
  /** Set if the flows whose peer IP a later pod has are held back, until `settleRecycledIps` decides about them. */
  readonly recycledFlows?: RecycledFlow[] | undefined
  /** Gets each flow with its own ends, and the connection to which it was added. */
  readonly onFlow?:
    | ((observed: ObservedConnection, flow: ObservedFlow, ends: Pick<ObservedConnection, 'own' | 'peer'>) => void)
    | undefined
}

/** `note` names the IP and its later owners. */
export type RecycledFlow = {
  readonly flow: ObservedFlow
  readonly own: LocalEndpoint
  readonly address: string
  readonly note: string
}

export function createFlowCollector(directory: Directory, holdsRecycledIps = false): FlowCollector {
  return {
    directory,
    ends: createEndpointPool(indexDirectory(directory)),
    groups: createEndpointGroups(),
    connections: [],
    pings: new Map(),
    pingFlows: 0,
    firstFlows: [],
    leftOut: new Map(),
    unverifiedPods: new Set(),
    contradictions: new Map(),
    ...(holdsRecycledIps && { recycledFlows: [] }),
  }
}

const protocolNumbers = { TCP: 0, UDP: 1, SCTP: 2 } as const

/** Updates the collector in place and returns it. */
export function addFlowsToCollector(collector: FlowCollector, flows: readonly ObservedFlow[]): FlowCollector {
  for (const flow of flows) {
    const why = gatherFlow(collector, flow)
    if (why !== undefined) collector.leftOut.set(why, (collector.leftOut.get(why) ?? 0) + 1)
  }
  return collector
}

/** Adds one flow to the collector. Returns the reason if it becomes no connection. */
export function gatherFlow(collector: FlowCollector, flow: ObservedFlow): FlowSkipReason | undefined {
  const { ends, contradictions } = collector
  if (flow.pod.namespace === unverifiedNamespace) {
    collector.unverifiedPods.add(flow.pod.name)
    return 'unverified'
  }
  // Register the pod first, so that it counts as recorded even if none of its flows is usable.
  const own = localEndpointOf(ends, flow)
  if (flow.sum === undefined) noteFirstFlow(collector, own, flow)
  const protocol = flow.protocol.toUpperCase()
  if (protocol === 'ICMP' || protocol === 'ICMPV6') return gatherPing(collector, flow, own, protocol)
  if (!hasPortNumbers(protocol)) return 'protocol'
  const calledPort = connectedPort(flow)
  if (calledPort === undefined) return 'no-port'
  const peer = peerEndpointOf(ends, flow)
  if (peer.identity.kind === 'nobody') return peer.identity.why
  if (own.namespace === null) return 'no-namespace'
  if (holdRecycledIp(collector, flow, own, peer)) return undefined
  noteContradiction(contradictions, ends.index, own, flow)
  const datagramPathOf = (): string | undefined => (protocol === 'UDP' ? datagramRouteKey(flow, calledPort) : undefined)
  const connection: ConnectionIdentity = { own, peer, protocol, calledPort, datagramPathOf }
  const isNodePort = isTranslatedNodePort(flow, peer.identity)
  const usesBackend = isNodePort || (isServiceWithoutSelector(flow, peer.identity) && wasAllowed(flow))
  const direct = usesBackend ? flowToBackend(flow) : undefined
  // A node redirects its ports and a metadata address, and network plugins differ in whether they judge before or after that.
  if (direct !== undefined && (isNodePort || isLinkLocal(flow.peerAddress ?? '')))
    addConnection(collector, flow, connection)
  if (direct !== undefined) return gatherBackend(collector, { flow, direct }, connection)
  addConnection(collector, flow, connection)
  const formerPort = formerTargetPort(flow, connection)
  if (formerPort !== undefined) addConnection(collector, flow, { ...connection, formerPort })
  return undefined
}

export function noteFirstFlow({ firstFlows }: FlowCollector, { id }: LocalEndpoint, { firstSeen }: ObservedFlow): void {
  firstFlows[id] = Math.min(firstFlows[id] ?? firstSeen, firstSeen)
}

/** The backend port of a successful flow, if the Service has another target port now. The rules allow both ports. */
function formerTargetPort(
  flow: ObservedFlow,
  { peer: { identity }, protocol, calledPort }: ConnectionIdentity,
): number | undefined {
  const recorded = flow.detail?.backend?.port
  if (recorded === undefined || identity.kind !== 'service' || flow.direction !== 'EGRESS' || !wasAllowed(flow))
    return undefined
  const current = targetPortOf(identity.service, { protocol, port: calledPort })
  return typeof current === 'number' && current !== recorded ? recorded : undefined
}

/** Holds back a flow whose peer IP now belongs to another pod, if that is requested. Returns true if it does. */
function holdRecycledIp(
  { recycledFlows, ends }: FlowCollector,
  flow: ObservedFlow,
  own: LocalEndpoint,
  { identity }: PeerEndpoint,
): boolean {
  if (recycledFlows === undefined || identity.kind !== 'unattributed' || !wasAllowed(flow)) return false
  const { address } = identity
  const note = describeLaterIpOwner(ends.index, flow, address)
  if (note !== undefined) recycledFlows.push({ flow, own, address, note })
  return note !== undefined
}

function gatherPing(
  collector: FlowCollector,
  flow: ObservedFlow,
  own: LocalEndpoint,
  protocol: ObservedPing['protocol'],
): FlowSkipReason | undefined {
  const peer = peerEndpointOf(collector.ends, flow)
  if (!wasAllowed(flow) || !['pod', 'host', 'address'].includes(peer.identity.kind)) return 'protocol'
  const key = `${groupOfOwn(collector.groups, own)} ${groupOfPeer(collector.groups, peer)} ${flow.direction} ${protocol}`
  const known = collector.pings.get(key)?.connection
  // The protocol and port are placeholders, which the rule replaces with the ICMP type.
  if (known === undefined)
    collector.pings.set(key, { protocol, connection: { ...trafficOf(flow), own, peer, protocol: 'TCP', port: 0 } })
  else addTraffic(known, flow)
  collector.pingFlows += 1
  return undefined
}

type ConnectionIdentity = Pick<ObservedConnection, 'own' | 'peer' | 'protocol'> & {
  readonly calledPort: number
  /** Called only for the first flow of a connection. */
  readonly datagramPathOf: () => string | undefined
  readonly formerPort?: number
}

/**
 * Collects a flow as a connection to the backend that it reached, and to the known endpoints of its Service.
 * This is for a node port or a Service without a selector. Returns the reason if the flow becomes no connection.
 */
function gatherBackend(
  collector: FlowCollector,
  { flow, direct }: Readonly<Record<'flow' | 'direct', ObservedFlow>>,
  connection: ConnectionIdentity,
): FlowSkipReason | undefined {
  const endpoints = endpointsOfCalledService(flow, connection.peer.identity)
  if (endpoints.length > 0) addConnection(collector, flow, connection)
  const isListed = endpoints.some(({ address, port }) => address === direct.peerAddress && port === direct.peerPort)
  if (isListed && direct.peer === null) return undefined
  const peer = peerEndpointOf(collector.ends, direct)
  if (peer.identity.kind === 'nobody') return endpoints.length > 0 ? undefined : peer.identity.why
  const observed = addConnection(collector, direct, {
    ...connection,
    peer,
    calledPort: direct.peerPort ?? connection.calledPort,
  })
  if (connection.calledPort === dnsPort) observed.servicePort = dnsPort
  if (endpoints.length > 0 || connection.peer.identity.kind === 'host') return undefined
  const service = flow.peer ?? flow.inferredPeer
  observed.services ??= new Set()
  observed.services.add(service === undefined ? `${flow.peerAddress}` : `${service.namespace}/svc/${service.name}`)
  return undefined
}

function addConnection(
  collector: FlowCollector,
  flow: ObservedFlow,
  connection: ConnectionIdentity,
): ObservedConnection {
  const observed = mergeConnection(collector, flow, connection)
  collector.onFlow?.(observed, flow, connection)
  if (flow.detail?.backend && observed.isEgress) observed.backend ??= flow.detail.backend
  if (flow.detail?.merged) observed.merged = [...(observed.merged ?? []), flow.detail.merged]
  if (!observed.isAllowed && (flow.detail?.failure ?? 'denied') === 'denied') observed.mayBeDenied = true
  const { identity } = connection.peer
  const note =
    identity.kind === 'unattributed' ? describeIpOwners(collector.ends.index, flow, identity.address) : undefined
  if (note !== undefined) observed.owners = (observed.owners ?? new Set<string>()).add(note)
  return observed
}

/** Adds the flow to the collected connection with the same key, or to a new one, and returns that connection. */
function mergeConnection(
  { groups, connections }: FlowCollector,
  flow: ObservedFlow,
  connection: ConnectionIdentity,
): ObservedConnection {
  const { own, peer, protocol, calledPort, datagramPathOf, formerPort } = connection
  const isEgress = flow.direction === 'EGRESS'
  const isAllowed = wasAllowed(flow)
  const port = formerPort ?? backendPortOf(flow, peer) ?? calledPort
  const ownGroup = groupOfOwn(groups, own)
  const key =
    ((groupOfPeer(groups, peer) * 65536 + port) * 4 + protocolNumbers[protocol]) * 8 +
    Number(formerPort !== undefined) * 4 +
    Number(isEgress) * 2 +
    Number(isAllowed)
  connections[ownGroup] ??= new Map()
  const known = connections[ownGroup]?.get(key)
  if (known === undefined) {
    const observed: ObservedConnection = { ...trafficOf(flow), own, peer, protocol, port }
    if (port !== calledPort || formerPort !== undefined) observed.servicePort = calledPort
    if (formerPort !== undefined) observed.isFormerPort = true
    const datagramPath = datagramPathOf()
    if (datagramPath !== undefined) observed.datagramPath = datagramPath
    connections[ownGroup]?.set(key, observed)
    return observed
  }
  addTraffic(known, flow)
  if (port >= kernelPorts.from && serverAddressOf(known) !== serverAddressOf({ own, peer, isEgress }))
    known.hasSeveralServers = true
  return known
}

export function serverAddressOf({
  own,
  peer,
  isEgress,
}: Pick<ObservedConnection, 'own' | 'peer' | 'isEgress'>): string | null {
  return isEgress ? (peer.identity.kind === 'pod' ? peer.identity.address : null) : own.address
}

/**
 * Returns the recorded backend port of a call to an unknown Service.
 * A Service that is deleted or hidden from the user has no known targetPort, but agents record the port after DNAT.
 */
function backendPortOf({ direction, detail }: ObservedFlow, { identity }: PeerEndpoint): number | undefined {
  const isUnknown = identity.kind === 'service' && identity.service === undefined
  return isUnknown && direction === 'EGRESS' ? detail?.backend?.port : undefined
}

export function* collectedConnections({ connections }: FlowCollector): Generator<ObservedConnection> {
  for (const own of connections) if (own !== undefined) yield* own.values()
}

/** Indexes the directory together with the pods that appear only in flows. */
export function indexObservedPods(collector: FlowCollector): DirectoryIndex {
  const { directory, ends } = collector
  const seen = new Map<string, KnownPod>()
  for (const remembered of ends.own.values()) {
    for (const { end } of remembered) {
      const { namespace, name, labels, workload, address, isHostNetwork, pod } = end
      if (pod !== undefined || namespace === null || labels === null) continue
      addSeen(seen, { namespace, name, labels, workload, address, isHostNetwork })
    }
  }
  for (const remembered of ends.peers.values()) {
    for (const { end } of remembered) {
      if (end.identity.kind !== 'pod' || end.identity.pod !== undefined || end.identity.cluster !== undefined) continue
      addSeen(seen, { ...end.identity, isHostNetwork: false })
    }
  }
  return indexDirectory({ ...directory, pods: [...directory.pods, ...seen.values()] })
}

/** The pods at both ends of the flows, with the labels that they had then. */
export function recordedPods({ ends }: FlowCollector): readonly RecordedPod[] {
  const own = [...ends.own.values()]
    .flat()
    .flatMap(({ end }) => (end.namespace === null ? [] : { ...end, namespace: end.namespace, isRecorded: true }))
  const peers = [...ends.peers.values()]
    .flat()
    .flatMap(({ end: { identity } }) =>
      identity.kind === 'pod' && identity.cluster === undefined
        ? { ...identity, isHostNetwork: false, isPeer: true }
        : [],
    )
  return [...own, ...peers]
}

type SeenPod = Pick<KnownPod, 'namespace' | 'name' | 'labels' | 'workload' | 'isHostNetwork'> & {
  readonly address: string | null
}

/** Adds a pod that appears only in flows. It is marked as terminated, so that running pods of the directory take precedence. */
function addSeen(seen: Map<string, KnownPod>, { address, ...pod }: SeenPod): void {
  const key = JSON.stringify([pod.namespace, pod.name, pod.labels, pod.isHostNetwork && address])
  if (seen.has(key)) return
  seen.set(key, {
    ...pod,
    uid: null,
    hasAllLabels: false,
    addresses: address === null ? [] : [address],
    nodeName: null,
    startedAt: null,
    lastSeen: null,
    isDead: true,
    diedAt: null,
    deathReason: null,
    ports: null,
  })
}
