/**
 * Decides which end of a packet is the server. Cilium's answer comes from conntrack, which takes the first packet after it
 * forgot a connection for a request, whoever sent it (cilium/cilium#41045). A drop has no answer at all.
 */
import { type HubbleEndpoint, type HubbleEvent, isDrop } from '../hubble-event'
import { createRecentMap } from './recent-map'

export type OrientedEvent = {
  /** The event, with the client as its source. */
  readonly request: HubbleEvent
  /** `unknown` is a packet that is taken for the client's only because of its ports. */
  readonly sender: 'client' | 'server' | 'unknown'
}

/** The start of Linux's default `ip_local_port_range`. */
const firstEphemeralPort = 32_768
const firstUnprivilegedPort = 1024

/** The returned function learns the server ports from the events that it is given. */
export function createEventOrienter(): (event: HubbleEvent) => OrientedEvent {
  const servers = createRecentMap<true>(20_000)
  const isServer = (event: HubbleEvent, end: HubbleEndpoint): boolean =>
    servers.get(socketKey(event.protocol, end)) === true

  /** Whether the end that seems to be the client is really the server. */
  function isReversed(request: HubbleEvent): boolean {
    const { source, destination } = request
    const sourcePort = source.port ?? 0
    const isToEphemeral = (destination.port ?? 0) >= firstEphemeralPort
    const isMidStream = request.isSyn === false
    // A UDP server can also be a client on the same port, as in gossip protocols.
    const canBeLate = isMidStream || (request.protocol === 'UDP' && isDrop(request) && isToEphemeral)
    if (!canBeLate || isServer(request, destination)) return false
    if (isServer(request, source)) return true
    // Ports alone overrule conntrack only if they leave no doubt, because a server can listen on 50051.
    return isMidStream && isToEphemeral && sourcePort < (isDrop(request) ? firstEphemeralPort : firstUnprivilegedPort)
  }

  return (event) => {
    const sender = reportedSender(event)
    const request = sender === 'server' ? swapEnds(event) : event
    const showsServer = event.protocol === 'UDP' ? event.isReply === true : event.isSyn === true
    if (showsServer && !isDrop(event)) servers.set(socketKey(event.protocol, request.destination), true)
    if (!isReversed(request)) return { request, sender }
    const direction = request.direction && (request.direction === 'EGRESS' ? 'INGRESS' : 'EGRESS')
    return { request: { ...swapEnds(request), direction }, sender: sender === 'server' ? 'unknown' : 'server' }
  }
}

export function socketKey(protocol: string, { address, port }: HubbleEndpoint): string {
  return `${protocol} ${address} ${port}`
}

function reportedSender(event: HubbleEvent): OrientedEvent['sender'] {
  const { isReply, source, destination } = event
  if (isReply !== undefined) return isReply ? 'server' : 'client'
  if (isDrop(event) || !source.port) return 'client'
  return source.port < (destination.port ?? 0) ? 'server' : 'unknown'
}

function swapEnds(event: HubbleEvent): HubbleEvent {
  const { source, destination, dnsNames, sourceNames } = event
  return {
    ...event,
    source: destination,
    destination: source,
    dnsNames: sourceNames,
    sourceNames: dnsNames,
    service: undefined,
  }
}
