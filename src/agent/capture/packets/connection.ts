/** The state of one connection at one pod, and the direction and outcome that follow from it. */
import { ipProtocols, packetKindBits, toPodBitShift } from '#agent/capture-program/capture-maps'
import { type PackedTuple, tuplePort, tupleProtocol } from '#agent/capture-program/tuple'
import type { ConntrackResult } from '#agent/kernel/capture/conntrack'
import type { Direction } from '#flows/flow'
import type { FlowFailure } from '#flows/flow-detail'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { FlowObservation } from '../flow-source'
import type { PodInterface, PodIpClaim } from '../pods/pod-table'
import { newTcpProgress, type TcpProgress } from './tcp-progress'

export type ConnectionOutcome = {
  readonly decision: 'ALLOW' | 'DROP' | 'AUDIT'
  readonly failure?: FlowFailure
  readonly rule?: string
}

export type FailureEvidence = { readonly at: Instant; readonly lostEvents: number }

export type Connection = {
  readonly tuple: PackedTuple
  readonly startedAt: Instant
  readonly isFirstFromPod: boolean
  /** The pod's interface. Undefined if only the enforcement programs saw the connection. */
  link: PodInterface | undefined
  interfaceIndex: number
  lastAt: Instant
  flags: number
  lastSequence: number | undefined
  /** Counters since the last report. */
  opens: number
  packets: number
  bytes: number
  /** Undefined for other protocols, and if the ports were reused too fast to tell the connections apart. */
  tcp: TcpProgress | undefined
  /** The connection got no reply, and the node's conntrack never confirmed it. */
  isDroppedOnNode: boolean
  conntrack: ConntrackResult | undefined
  icmpError: ConnectionOutcome | undefined
  denial: ConnectionOutcome | undefined
  /** The newest ICMP error or policy denial for this connection, with the agent's count of lost events at that time. */
  failure: FailureEvidence | undefined
  owner: PodIpClaim | undefined
  dnsName: string | undefined
  /** A DNS response or timeout was counted for this connection. */
  hasDnsResult: boolean
  reported: ConnectionOutcome | undefined
  reportedAt: Instant
}

export const connectionOutcomes = {
  allowed: { decision: 'ALLOW' },
  refused: { decision: 'DROP', failure: 'refused' },
  unanswered: { decision: 'DROP', failure: 'unanswered' },
} as const satisfies Record<string, ConnectionOutcome>

/**
 * How long an ICMP error or denial also applies to later datagrams. These events are rate limited, so not every datagram
 * gets one.
 */
export const failureRetentionMicros = 10 * microsPerSecond
/** How long to wait for a SYN-ACK. This covers the SYN retransmissions after 1 and 3 seconds. */
const answerTimeoutMicros = 5 * microsPerSecond
/** How long a one-way datagram waits for an ICMP error. */
const errorTimeoutMicros = 0.4 * microsPerSecond
/** For this long after capture starts, the first datagram seen may be a reply to a request that was missed. */
const warmUpMicros = 2 * microsPerSecond

export function newConnection(tuple: PackedTuple, startedAt: Instant, isFirstFromPod: boolean): Connection {
  return {
    tuple,
    startedAt,
    isFirstFromPod,
    link: undefined,
    interfaceIndex: 0,
    lastAt: startedAt,
    flags: 0,
    lastSequence: undefined,
    opens: 1,
    packets: 0,
    bytes: 0,
    tcp: tupleProtocol(tuple) === ipProtocols.tcp ? newTcpProgress() : undefined,
    isDroppedOnNode: false,
    conntrack: undefined,
    icmpError: undefined,
    denial: undefined,
    failure: undefined,
    owner: undefined,
    dnsName: undefined,
    hasDnsResult: false,
    reported: undefined,
    reportedAt: startedAt,
  }
}

export function isEcho(protocol: number): boolean {
  return protocol === ipProtocols.icmp || protocol === ipProtocols.icmpv6
}

/**
 * Determines the direction from the TCP handshake, then conntrack, then the first datagram. It is never guessed from port
 * numbers.
 */
export function directionOf(connection: Connection): Direction | undefined {
  const { tuple, flags, conntrack, link, denial } = connection
  const received = flags >> toPodBitShift
  if (flags & packetKindBits.open || received & packetKindBits.accept) return 'EGRESS'
  if (received & packetKindBits.open || flags & packetKindBits.accept) return 'INGRESS'
  if (typeof conntrack === 'object') return conntrack.isOpenedByPod ? 'EGRESS' : 'INGRESS'
  const isWarmingUp = link?.createdAt === 0 && connection.startedAt - link.attachedAt < warmUpMicros
  if (denial === undefined && (tupleProtocol(tuple) === ipProtocols.tcp || isWarmingUp)) return undefined
  return connection.isFirstFromPod ? 'EGRESS' : 'INGRESS'
}

/** True for a TCP connection whose handshake was not captured, on an interface that is older than the agent. */
export function wasOpenBeforeCapture({ tuple, flags, link }: Connection): boolean {
  const hasHandshake = ((flags | (flags >> toPodBitShift)) & (packetKindBits.open | packetKindBits.accept)) !== 0
  return !hasHandshake && link?.createdAt === 0 && tupleProtocol(tuple) === ipProtocols.tcp
}

/** IPVS makes each ClusterIP a local address, so the node's own requests to a Service come from that address. */
export function withNodeAsClient(flow: FlowObservation, nodeAddresses: () => readonly string[]): FlowObservation {
  if (flow.direction !== 'INGRESS' || flow.peer !== flow.service?.address) return flow
  const addresses = nodeAddresses()
  const peer = addresses.find((one) => one.includes(':') === flow.peer.includes(':'))
  return peer === undefined || addresses.includes(flow.peer) ? flow : { ...flow, peer }
}

/** True for late packets of a closed connection, or of a connection that belonged to the previous owner of the IP. */
export function isLatePacket({ tuple, flags, denial }: Connection, direction: Direction | undefined): boolean {
  if (denial !== undefined) return false
  const both = flags | (flags >> toPodBitShift)
  if (both & packetKindBits.open) return false
  if (tupleProtocol(tuple) !== ipProtocols.tcp) return direction === 'EGRESS' && (flags & packetKindBits.any) === 0
  if ((flags & (packetKindBits.established | packetKindBits.accept)) === 0) return true
  return (
    (both & (packetKindBits.push | packetKindBits.accept)) === 0 &&
    (both & (packetKindBits.finish | packetKindBits.reset)) !== 0
  )
}

/**
 * Returns `silent` if an expected reply did not come, and `one-way` for datagrams without a reply, which is normal in many
 * protocols.
 */
export function connectionOutcomeOf(
  connection: Connection,
  direction: Direction,
  now: Instant,
): ConnectionOutcome | 'waiting' | 'silent' | 'one-way' {
  const { tuple, flags, denial, icmpError } = connection
  if (denial?.decision === 'DROP') return denial
  const client = direction === 'EGRESS' ? flags : flags >> toPodBitShift
  const server = direction === 'EGRESS' ? flags >> toPodBitShift : flags
  const protocol = tupleProtocol(tuple)
  const isAnswered =
    protocol === ipProtocols.tcp
      ? server & packetKindBits.accept || (client | server) & packetKindBits.established
      : server & packetKindBits.any
  if (isAnswered) return denial ?? connectionOutcomes.allowed
  if (server & packetKindBits.reset) return connectionOutcomes.refused
  if (icmpError !== undefined) return icmpError
  const age = now - connection.startedAt
  if (protocol === ipProtocols.udp && serverPort(tuple, direction) !== 53)
    return age < errorTimeoutMicros ? 'waiting' : 'one-way'
  return age < answerTimeoutMicros ? 'waiting' : 'silent'
}

export function serverPort(tuple: PackedTuple, direction: Direction): number | undefined {
  return isEcho(tupleProtocol(tuple)) ? undefined : tuplePort(tuple, direction === 'EGRESS' ? 'remote' : 'local')
}

export function isClosed({ flags }: Connection): boolean {
  const received = flags >> toPodBitShift
  return ((flags | received) & packetKindBits.reset) !== 0 || (flags & received & packetKindBits.finish) !== 0
}

/** How long an idle connection is remembered. */
export function idleTimeoutMicros(connection: Connection): number {
  const { tuple, reported } = connection
  if (isClosed(connection)) return 1.5 * microsPerSecond
  const isAllowed = reported !== undefined && reported.decision !== 'DROP'
  if (tupleProtocol(tuple) === ipProtocols.tcp) return (isAllowed ? 7500 : 70) * microsPerSecond
  const isDns = tuplePort(tuple, 'remote') === 53 || tuplePort(tuple, 'local') === 53
  return (isDns && isAllowed ? 1.5 : 30) * microsPerSecond
}
