/** A Hubble event as a flow of the pod at which it was observed. */

import { parseIp } from '#base/ip'
import { classifyAddress, worldAddress } from '../address'
import type { Direction, PeerResolutionOutcome } from '../flow'
import { parseIdentity } from '../hubble/parse-identity'
import type { HubbleEndpoint, HubbleEvent, HubbleVerdict } from '../hubble-event'
import { podOfIdentity } from '../identity-labels'
import type { Instant } from '../instant'
import type { ObservedFlow, ObservedPeer, PeerEntity } from '../observed-flow'
import { dnsDetail, protocolOf, type RowReporter, reportMissingField, reportMissingPort, skipRow } from './row'

/** Why an event is no connection of a pod, whichever way its packet went. */
export function whyNoConnection({
  layer,
  verdict,
  icmp,
  direction,
  point,
  isReply,
  isSourceTranslated,
}: HubbleEvent): string | undefined {
  if (layer !== 'packet' || decisions[verdict] === undefined) return 'socket or L7 events'
  if (icmp !== undefined && !(isReply === true ? echoReplies : echoRequests).includes(icmp.type))
    return 'ICMP messages other than pings'
  if (isReply === true && isSourceTranslated) return 'replies with a translated port'
  return direction === undefined && point !== undefined && isReply === undefined ? 'packets in transit' : undefined
}

/** The ends of a request at which the event shows it. If a field mask hides which end was observed, both count. */
export function observedSidesOf(request: HubbleEvent): readonly Direction[] {
  const { source, destination, point, verdict } = request
  const side = directionOf(request)
  // The packet is leaving a node that only forwards it, and the destination's node has not evaluated it yet.
  if (side === 'INGRESS' && !destination.isLocal && transitPoints.includes(point)) return []
  // Between two pods of one node, Hubble's only trace is that of the delivery.
  const hasLeftClient = point === 'TO_ENDPOINT' || (side === 'INGRESS' && verdict !== 'AUDIT')
  return side === undefined || (source.isLocal && destination.isLocal && hasLeftClient) ? ['EGRESS', 'INGRESS'] : [side]
}

/** Converts a request to a flow for each observed end, and for each name of its destination. */
export function observedFlowsOf(event: HubbleEvent, time: Instant, reading: RowReporter): readonly ObservedFlow[] {
  const sides = observedSidesOf(event)
  const flows = sides.flatMap((direction) => {
    const flow = flowAt(event, { direction, time }, reading)
    if (flow === undefined) return []
    return direction === 'INGRESS' || event.dnsNames.length === 0
      ? flow
      : [...new Set(event.dnsNames)].map((name) => ({ ...flow, ...dnsDetail(name) }))
  })
  if (flows.length > 0) return flows
  if (sides.some((one) => (one === 'EGRESS' ? event.source : event.destination).namespace !== null))
    reportMissingField('the pod_name of its endpoint', reading)
  else skipRow(reading, sides.length === 0 ? 'packets in transit' : 'events at no pod')
  return flows
}

function flowAt(
  event: HubbleEvent,
  { direction, time }: { readonly direction: Direction; readonly time: Instant },
  reading: RowReporter,
): ObservedFlow | undefined {
  const { source, destination } = event
  const [own, peer] = direction === 'EGRESS' ? [source, destination] : [destination, source]
  const decision = decisions[event.verdict]
  if (own.pod === null || decision === undefined) return undefined
  const { namespace, uid, address, workload } = own
  const { labels, namespaceLabels, cluster } = parseIdentity(own)
  const protocol = protocolOf(event.protocol, reading)
  reportMissingPort(destination.port, protocol, reading)
  return {
    firstSeen: time,
    lastSeen: time,
    hits: 1,
    pod: {
      namespace,
      name: own.pod,
      uid,
      address,
      workload,
      labels,
      namespaceLabels,
    },
    direction,
    protocol,
    ownPort: own.port,
    peerAddress: direction === 'INGRESS' && isForwarded(event) ? worldAddress : peer.address,
    ...(direction === 'INGRESS' && isWorld(peer) && peer.address !== null && { worldSource: peer.address }),
    peerPort: peer.port,
    decision,
    isFromCilium: true,
    ...peerOf(peer, cluster),
  }
}

const transitPoints: readonly (string | undefined)[] = ['TO_OVERLAY', 'TO_NETWORK']
const echoRequests = [8, 128]
const echoReplies = [0, 129]

/**
 * A node that forwards an external client to a backend on another node replaces the source with its own router address,
 * and sends the world identity. A CIDR rule for that address never matches. The address comes from the pod network,
 * which is assumed to be the /16 (IPv6: /48) of the destination pod. forwarded-clients.ts corrects this if nodes are known.
 */
function isForwarded({ source, destination }: HubbleEvent): boolean {
  if (!isWorld(source)) return false
  const [from, to] = [source, destination].map(({ address }) => {
    const ip = parseIp(address ?? '')
    const [first = 0, second = 0] = ip?.words ?? []
    return ip?.family === 'ipv4' ? `${first >>> 16}` : `${first} ${second >>> 16}`
  })
  return from === to && classifyAddress(source.address) === 'private'
}

function isWorld({ labels }: HubbleEndpoint): boolean {
  return labels.length > 0 && labels.every((label) => label.startsWith('reserved:world'))
}

const decisions: Readonly<Partial<Record<HubbleVerdict, string>>> = {
  FORWARDED: 'ALLOW',
  REDIRECTED: 'ALLOW',
  AUDIT: 'AUDIT',
  DROPPED: 'DROP',
  ERROR: 'DROP',
}

/** The direction at the observing node's pod. A trace event can carry the direction of the other end. */
export function directionOf({ direction, point, source, destination }: HubbleEvent): HubbleEvent['direction'] {
  if ((direction !== undefined && point === undefined) || source.isLocal === destination.isLocal) return direction
  return source.isLocal ? 'EGRESS' : 'INGRESS'
}

const neverHeld: PeerResolutionOutcome = { kind: 'never-held' }
const resolved: PeerResolutionOutcome = { kind: 'resolved' }

/** Converts a Hubble endpoint to a peer. Only Cilium's `world` identity proves that no pod had the address. */
function peerOf(
  end: HubbleEndpoint,
  ownCluster: string | undefined,
): {
  readonly peer: ObservedPeer | null
  readonly outcome: PeerResolutionOutcome | null
} {
  const entity = entityOf(end.labels)
  const { uid, workload } = end
  const { labels, namespaceLabels, cluster } = parseIdentity(end)
  const remote = cluster !== undefined && ownCluster !== undefined && cluster !== ownCluster && { cluster }
  const [namespace, name] = [end.namespace ?? '', end.pod ?? '']
  if (entity !== undefined) {
    return { peer: { kind: 'node', namespace, name, uid, workload, labels: null, entity }, outcome: resolved }
  }
  if (end.pod === null) {
    const pod = podOfIdentity(end.labels)
    if (pod !== undefined) {
      const identity = `identity-${end.identity ?? 0}`
      return {
        peer: {
          kind: 'pod',
          ...pod,
          name: identity,
          isUnnamed: true,
          namespaceLabels,
          uid,
          workload,
          ...remote,
        },
        outcome: resolved,
      }
    }
    const hasWorldLabel = end.labels.some((label) => label.startsWith('reserved:world'))
    return { peer: null, outcome: hasWorldLabel ? neverHeld : null }
  }
  return {
    peer: {
      kind: 'pod',
      namespace,
      name,
      uid,
      workload,
      labels,
      namespaceLabels,
      ...remote,
      ...(end.isLocal && { isLocal: true }),
    },
    outcome: resolved,
  }
}

function entityOf(labels: readonly string[]): PeerEntity | undefined {
  const names: readonly PeerEntity[] = ['kube-apiserver', 'host', 'remote-node', 'ingress']
  return names.find((name) => labels.includes(`reserved:${name}`))
}
