/** Turns connections into flows once their pod, direction and outcome are known. */
import { LRUCache } from 'lru-cache'
import { ipProtocols, packetKindBits } from '#agent/capture-program/capture-maps'
import { tupleAddress, tupleProtocol } from '#agent/capture-program/tuple'
import type { Direction } from '#flows/flow'
import type { FlowSignals } from '#flows/flow-signals'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { CaptureHealth } from '../capture-health'
import type { FlowBatch, FlowObservation } from '../flow-source'
import type { PodIpClaim, PodTable } from '../pods/pod-table'
import type { SocketReader } from '../pods/socket-reader'
import {
  type Connection,
  type ConnectionOutcome,
  connectionOutcomeOf,
  connectionOutcomes,
  directionOf,
  type FailureEvidence,
  failureRetentionMicros,
  isClosed,
  isLatePacket,
  serverPort,
  wasOpenBeforeCapture,
  withNodeAsClient,
} from './connection'
import { createSignalCounter } from './count-signals'
import type { DnsNames } from './dns-names'

export type ReportCycle = { readonly batch: FlowBatch; readonly now: Instant; readonly isFinal: boolean }

/** Counts the answered connections with and without a conntrack entry. */
export type AnsweredCounts = { tracked: number; untracked: number }

/** `isBypassed`: the network plugin can deliver replies without passing the capture hook. */
type ReportingNode = {
  readonly isBypassed: () => boolean
  readonly addresses: () => readonly string[]
  readonly sockets?: Pick<SocketReader, 'isOpen' | 'noteRefusal'>
  /** When the agent began to read the open connections from conntrack. */
  readonly dumpedAt?: () => Instant | undefined
  readonly answered?: AnsweredCounts
}

const ownerTimeoutMicros = 120 * microsPerSecond
const updateIntervalMicros = 10 * microsPerSecond
const hourMicros = 3600 * microsPerSecond
const protocolNames = new Map<number, string>(
  Object.entries(ipProtocols).map(([name, number]) => [number, name.toUpperCase()]),
)
/** Marks a connection that was counted as lost, so that its further packets are not counted again. */
const abandoned: ConnectionOutcome = { decision: 'DROP' }

/** The returned function reports one connection, and returns false if the connection must be looked at again. */
export function createConnectionReporter(
  pods: PodTable,
  names: DnsNames,
  { lost }: CaptureHealth,
  node: ReportingNode = { isBypassed: () => false, addresses: () => [] },
): (connection: Connection, pass: ReportCycle) => boolean {
  const failures = new LRUCache<string, FailureEvidence & { readonly outcome: ConnectionOutcome }>({ max: 4096 })
  const { answered = { tracked: 0, untracked: 0 } } = node
  const counter = createSignalCounter(({ interfaceIndex, tuple }) => node.sockets?.isOpen(interfaceIndex, tuple))

  function decide(connection: Connection, direction: Direction, now: Instant): ConnectionOutcome | 'waiting' {
    const { tuple, conntrack, reported, startedAt, failure } = connection
    const outcome = connectionOutcomeOf(connection, direction, now)
    if (outcome === 'waiting') return outcome
    if (typeof outcome === 'object' && outcome.decision !== 'DROP') {
      // NodeLocal DNS bypasses conntrack on nodes that otherwise use it.
      if (reported === undefined && conntrack === 'absent' && serverPort(tuple, direction) !== 53)
        answered.untracked += 1
      if (reported === undefined && typeof conntrack === 'object') answered.tracked += 1
      return outcome
    }
    const target = [
      direction,
      tupleProtocol(tuple),
      tupleAddress(tuple, 'local'),
      tupleAddress(tuple, 'remote'),
      serverPort(tuple, direction),
    ].join()
    const recent = failures.get(target)
    if (typeof outcome === 'object') {
      if (failure !== undefined && failure.at > (recent?.at ?? 0)) failures.set(target, { ...failure, outcome })
      return outcome
    }
    // A TCP client's ACK proves that the server answered, even if the reply was not captured. UDP has no such evidence.
    const mayBeAnswered = node.isBypassed() && direction === 'EGRESS' && tupleProtocol(tuple) !== ipProtocols.tcp
    // conntrack confirms an entry only for a packet that passed the node's firewall.
    connection.isDroppedOnNode =
      !mayBeAnswered && direction === 'EGRESS' && conntrack === 'absent' && answered.tracked > 20 * answered.untracked
    if (outcome === 'silent' && !mayBeAnswered) return connectionOutcomes.unanswered
    // ICMP errors and denial events are rate limited, so most datagrams to a closed port get neither.
    if (recent !== undefined && startedAt - recent.at < failureRetentionMicros) {
      connection.failure = recent
      return recent.outcome
    }
    return connection.isDroppedOnNode
      ? connectionOutcomes.unanswered
      : (connection.denial ?? connectionOutcomes.allowed)
  }

  function signalsOf(
    connection: Connection,
    direction: Direction,
    outcome: ConnectionOutcome,
    now: Instant,
  ): FlowSignals | undefined {
    if (outcome.decision === 'DROP')
      return connection.isDroppedOnNode && outcome.failure === 'unanswered' && connection.opens > 0
        ? { droppedOnNode: connection.opens }
        : undefined
    // Without the packets of both directions, every connection would seem to get no response.
    if (connection.tcp === undefined || node.isBypassed()) return undefined
    const signals: FlowSignals = {}
    counter.count(connection, direction, now, signals)
    // A closed connection stays in the table for its late packets, and the garbage collector copies whatever it holds.
    if (isClosed(connection)) connection.tcp = undefined
    return signals
  }

  function isCountedByDump(connection: Connection): boolean {
    const { startedAt, conntrack } = connection
    const dumpedAt = node.dumpedAt?.() ?? Number.POSITIVE_INFINITY
    const isSameHour = Math.floor(startedAt / hourMicros) === Math.floor(dumpedAt / hourMicros)
    return isSameHour && startedAt > dumpedAt && typeof conntrack === 'object' && wasOpenBeforeCapture(connection)
  }

  function abandon(connection: Connection, reason: 'unknown_pod' | 'unknown_direction'): true {
    lost[reason] += 1
    connection.reported = abandoned
    return true
  }

  return (connection, { batch, now, isFinal }) => {
    const { tuple, link, startedAt, reported } = connection
    const direction = directionOf(connection)
    if (reported === abandoned || (reported === undefined && isLatePacket(connection, direction))) return true
    if (direction === undefined) return abandon(connection, 'unknown_direction')
    const address = tupleAddress(tuple, 'local')
    const hasSent = (connection.flags & packetKindBits.any) !== 0
    // Look up the owner again, because an interface can move to another pod when a stale pod status is corrected.
    if (link !== undefined && hasSent && connection.owner?.finishedAt !== undefined) connection.owner = undefined
    const owner = connection.owner ?? pods.ownerOf({ link, address, time: startedAt, hasSent }, now)
    if (owner === 'pending' && now - startedAt < ownerTimeoutMicros && !isFinal) return false
    if (typeof owner === 'string') return !hasSent || abandon(connection, 'unknown_pod')
    connection.owner = owner
    const outcome = decide(connection, direction, now)
    if (outcome === 'waiting') return false
    const isSame = reported?.decision === outcome.decision && reported.failure === outcome.failure
    const isDue = !isSame || isFinal || isClosed(connection) || now - connection.reportedAt >= updateIntervalMicros
    if (!isDue && !counter.isUrgent(connection)) return false
    const signals = signalsOf(connection, direction, outcome, now)
    if (reported === undefined && direction === 'EGRESS') connection.dnsName = names.nameOf(connection)
    // A stall or an overdue response goes on without packets.
    const isOngoing =
      (signals?.stalledMicros ??
        signals?.waitMicros ??
        signals?.zeroWindowMicros ??
        signals?.clientZeroWindowMicros) !== undefined || connection.packets === 0
    const time = reported === undefined ? startedAt : isOngoing && connection.tcp ? now : connection.lastAt
    if (direction === 'INGRESS' && outcome.failure === 'refused' && connection.tcp) node.sockets?.noteRefusal(address)
    // The map is built from hourly counts, so a long connection counts once in each hour with traffic.
    const isNewHour = Math.floor(time / hourMicros) !== Math.floor(connection.reportedAt / hourMicros)
    if (!isSame || isNewHour) connection.opens = Math.max(1, connection.opens)
    if (reported === undefined && outcome.decision !== 'DROP' && isCountedByDump(connection)) connection.opens = 0
    const podAddress = owner.pod.addresses.includes(address) ? address : (owner.pod.addresses[0] ?? address)
    const flow = observe(connection, { owner, address: podAddress, direction, outcome, time, signals })
    batch.add(withNodeAsClient(flow, node.addresses))
    connection.reported = outcome
    connection.reportedAt = time
    connection.opens = connection.packets = connection.bytes = 0
    return isFinal || outcome.decision === 'DROP' || !counter.isWaiting(connection, direction)
  }
}

type Facts = {
  readonly owner: PodIpClaim
  readonly address: string
  readonly direction: Direction
  readonly outcome: ConnectionOutcome
  readonly time: Instant
  readonly signals: FlowSignals | undefined
}

function observe(
  connection: Connection,
  { owner: { pod }, address, direction, outcome, time, signals }: Facts,
): FlowObservation {
  const { tuple, conntrack } = connection
  const entry =
    typeof conntrack === 'object' && conntrack.isOpenedByPod === (direction === 'EGRESS') ? conntrack : undefined
  return {
    pod: { namespace: pod.namespace, name: pod.name, uid: pod.uid, address },
    direction,
    protocol: protocolNames.get(tupleProtocol(tuple)) ?? String(tupleProtocol(tuple)),
    peer: entry?.client ?? tupleAddress(tuple, 'remote'),
    port: serverPort(tuple, direction),
    decision: outcome.decision,
    failure: outcome.failure,
    rule: outcome.rule,
    service: entry?.dnat?.service,
    backend: entry?.dnat?.backend,
    dnsName: entry?.dnat === undefined ? connection.dnsName : undefined,
    time,
    connections: connection.opens,
    openedAt: connection.reported === undefined ? undefined : connection.startedAt,
    packets: connection.packets,
    bytes: connection.bytes,
    signals,
    wasOpen: (outcome.decision !== 'DROP' && wasOpenBeforeCapture(connection)) || undefined,
  }
}
