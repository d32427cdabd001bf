/** Turns the progress of a TCP connection into signals. It leaves out what healthy programs also do. */
import { packetKindBits, toPodBitShift } from '#bpf/capture/capture-maps'
import { tupleAddress, tuplePort } from '#bpf/capture/tuple'
import type { Direction } from '#flows/flow'
import { type FlowSignals, slowResponseMicros } from '#flows/flow-signals'
import { type Instant, microsPerSecond } from '#flows/instant'
import { type Connection, isClosed } from './connection'
import { isStalled, type TcpProgress } from './tcp-progress'

export type SignalCounter = {
  /** Adds the signals that are new since the last call. */
  readonly count: (connection: Connection, direction: Direction, now: Instant, signals: FlowSignals) => void
  /** Whether a new signal can come without a packet: the connection is stalled, or a response is overdue. */
  readonly isWaiting: (connection: Connection, direction: Direction) => boolean
  /** Whether the connection has a failure to report, which should not wait for the next update. */
  readonly isUrgent: (connection: Connection) => boolean
}

/**
 * How the earlier connections to one server address and port went. `keepAliveClients` got quick responses on a reused
 * connection, so they have opened too few connections for the counts to show anything.
 */
type ServerHabit = { fast: number; slow: number; greetings: number; keepAliveClients: Set<string> | undefined }

const bits = { handshake: 1, response: 2, slow: 4, end: 8, reset: 16, stall: 32, abandoned: 64 } as const
/** A client that closes sooner did not wait for a response. */
const minWaitMicros = 0.45 * microsPerSecond
/** A close or a reset within this time is the reply to the data before it. */
const replyMicros = 2 * microsPerSecond
/** Linux retransmits at least every two minutes. */
const maxRetransmitGapMicros = 130 * microsPerSecond
const maxRequestBytes = 65_536
/** The shortest idle timeouts of servers are about 2 s. */
const minIdleTimeoutMicros = 1.5 * microsPerSecond
/** The sizes of an encrypted TLS alert, by cipher. A pool that notices a closed connection sends one as it discards it. */
const tlsAlertBytes = [23, 24, 31, 37, 40, 53, 69, 85]
const maxServers = 8192
const maxKeepAliveClients = 32

export function createSignalCounter(isOpen: (connection: Connection) => boolean | undefined): SignalCounter {
  const habits = new Map<string, Map<number, ServerHabit>>()
  let servers = 0

  function habitOf({ tuple }: Connection, direction: Direction): ServerHabit {
    const side = direction === 'EGRESS' ? 'remote' : 'local'
    const [address, port] = [tupleAddress(tuple, side), tuplePort(tuple, side)]
    const known = habits.get(address)?.get(port)
    if (known !== undefined) return known
    if (++servers > maxServers) {
      habits.clear()
      servers = 1
    }
    const habit = { fast: 0, slow: 0, greetings: 0, keepAliveClients: undefined }
    habits.set(address, (habits.get(address) ?? new Map()).set(port, habit))
    return habit
  }

  /** A log stream gets no response and a long poll a late one, so silence is a failure only if the server is usually fast. */
  function isResponsive(connection: Connection, direction: Direction): boolean {
    const { fast, slow, keepAliveClients } = habitOf(connection, direction)
    if (fast >= 2 && fast > slow) return true
    return fast >= slow && keepAliveClients?.has(clientOf(connection, direction)) === true
  }

  function countLaterResponses(
    connection: Connection,
    tcp: TcpProgress,
    direction: Direction,
    signals: FlowSignals,
  ): void {
    const replies = direction === 'EGRESS' ? tcp.repliesReceived : tcp.repliesSent
    const { conntrack } = connection
    // Only a client that picks the pods itself spreads its requests evenly, so that their times can be compared.
    const isDirect = direction === 'EGRESS' && (typeof conntrack !== 'object' || conntrack.dnat === undefined)
    if (isDirect && tcp.lateReplies > 0) signals.slowLaterResponses = tcp.lateReplies
    tcp.repliesReceived = tcp.repliesSent = tcp.lateReplies = 0
    if (replies === 0) return
    signals.laterResponses = replies
    const habit = habitOf(connection, direction)
    if (habit.keepAliveClients === undefined || habit.keepAliveClients.size > maxKeepAliveClients)
      habit.keepAliveClients = new Set()
    habit.keepAliveClients.add(clientOf(connection, direction))
  }

  function countFirstResponse(
    connection: Connection,
    tcp: TcpProgress,
    direction: Direction,
    age: number,
    signals: FlowSignals,
  ): void {
    const isClient = direction === 'EGRESS'
    const request = isClient ? tcp.firstSentAt : tcp.firstReceivedAt
    const response = isClient ? tcp.firstReceivedAt : tcp.firstSentAt
    const clientEnd = isClient ? tcp.sentEndAt : tcp.receivedEndAt
    const serverEnd = isClient ? tcp.receivedEndAt : tcp.sentEndAt
    const habit = habitOf(connection, direction)
    const lastRequest = isClient ? tcp.lastSentAt : tcp.lastReceivedAt
    // A client that sends much, or for long, is streaming. The same port can also serve requests.
    if (response === 0 && (tcp.bytes > maxRequestBytes || lastRequest - request > replyMicros)) {
      tcp.counted |= bits.response
      return
    }
    // Some servers speak first, so their client waits from the handshake on.
    const isGreeting = response > 0 && (request === 0 || response < request)
    const asked = isGreeting || (request === 0 && habit.greetings * 2 > habit.fast) ? tcp.acceptedAt : request
    const hasGivenUp = clientEnd > 0 && (response === 0 || response > clientEnd)
    const isServerFirst = serverEnd > 0 && (clientEnd === 0 || serverEnd < clientEnd)
    // A FIN can overtake a lost response. It ended the request only if the client then closes at once.
    const hasServerClosed =
      isServerFirst &&
      (!isClient ||
        (connection.flags >> toPodBitShift) & packetKindBits.reset ||
        (clientEnd > 0 && clientEnd - serverEnd < minWaitMicros))
    const hasTimedOut =
      asked > 0 &&
      hasGivenUp &&
      !hasServerClosed &&
      clientEnd - Math.max(asked, lastRequest) >= minWaitMicros &&
      isResponsive(connection, direction)
    if (response > 0 && !hasTimedOut) {
      const micros = Math.max(0, response - asked)
      signals.responses = 1
      signals.responseMicros = micros
      if (micros >= slowResponseMicros && isNew(tcp, bits.slow)) signals.slowResponses = 1
      habit[micros >= replyMicros ? 'slow' : 'fast'] += 1
      if (isGreeting) habit.greetings += 1
    } else if (hasTimedOut) signals.timeouts = 1
    else if (hasServerClosed) {
      if (
        request > 0 &&
        request < serverEnd &&
        (serverEnd - lastRequest < replyMicros || isResponsive(connection, direction))
      )
        signals.closedWithoutResponse = 1
    } else {
      const isOverdue =
        asked > 0 && clientEnd === 0 && age - asked >= slowResponseMicros && isResponsive(connection, direction)
      if (isOverdue && isNew(tcp, bits.slow)) signals.slowResponses = 1
      return
    }
    tcp.counted |= bits.response
  }

  function countStall(
    connection: Connection,
    tcp: TcpProgress,
    direction: Direction,
    age: number,
    signals: FlowSignals,
  ): void {
    const isClient = direction === 'EGRESS'
    // The kernel goes on retransmitting after the client has closed its socket, but no request waits any more.
    const isOver =
      age - tcp.lastSentAt > maxRetransmitGapMicros ||
      connection.link?.removedAt !== undefined ||
      isClosed(connection) ||
      (isClient && (tcp.sentEndAt > 0 || isOpen(connection) === false))
    const hasClosedFirst = isClient && tcp.sentEndAt > 0 && tcp.sentEndAt - tcp.waitingSince < minWaitMicros
    const isFirst = !hasClosedFirst && isNew(tcp, bits.stall)
    if (isFirst) {
      signals.stalls = 1
      signals.stalledBytes = tcp.segmentBytes
      if (isClient && tcp.idleBeforeWaiting > 0) {
        signals.idleStalls = 1
        signals.idleMicros = tcp.idleBeforeWaiting
      }
    }
    if (isFirst || (isClient && !isOver)) signals.stalledMicros = (isOver ? tcp.lastSentAt : age) - tcp.waitingSince
    if (isOver || !isClient) tcp.counted |= bits.abandoned
  }

  return {
    count(connection, direction, now, signals) {
      const { tcp, flags, startedAt } = connection
      if (tcp === undefined) return
      const age = Math.max(tcp.lastEventAt, Math.round(now - startedAt))
      if (tcp.segments > 0) signals.segments = tcp.segments
      if (tcp.retransmits > 0) signals.retransmits = tcp.retransmits
      tcp.segments = tcp.retransmits = 0
      countLaterResponses(connection, tcp, direction, signals)
      if (hasWholeHandshake(connection, tcp)) {
        if (direction === 'EGRESS' && isNew(tcp, bits.handshake)) {
          signals.handshakes = 1
          signals.handshakeMicros = tcp.acceptedAt - 1
        }
        if (!(tcp.counted & bits.response)) countFirstResponse(connection, tcp, direction, age, signals)
      }
      if ((flags | (flags >> toPodBitShift)) & packetKindBits.reset && isNew(tcp, bits.reset))
        countReset(tcp, flags, direction, signals)
      if (!isStalled(tcp)) tcp.counted &= ~(bits.stall | bits.abandoned)
      else if (!(tcp.counted & bits.abandoned)) countStall(connection, tcp, direction, age, signals)
    },
    isWaiting(connection, direction) {
      const { tcp } = connection
      if (tcp === undefined) return false
      if (isStalled(tcp) && !(tcp.counted & bits.abandoned)) return true
      if (tcp.counted & (bits.response | bits.slow) || tcp.sentEndAt > 0 || tcp.receivedEndAt > 0) return false
      const hasAsked = direction === 'EGRESS' && tcp.firstSentAt > 0 && hasWholeHandshake(connection, tcp)
      return hasAsked && isResponsive(connection, direction)
    },
    isUrgent(connection) {
      const { tcp } = connection
      if (tcp === undefined) return false
      if (isStalled(tcp) && !(tcp.counted & (bits.stall | bits.abandoned))) return true
      const hasEnd = tcp.sentEndAt > 0 || tcp.receivedEndAt > 0
      return hasEnd && !(tcp.counted & bits.response) && isNew(tcp, bits.end)
    },
  }
}

function clientOf({ tuple }: Connection, direction: Direction): string {
  return tupleAddress(tuple, direction === 'EGRESS' ? 'local' : 'remote')
}

function isNew(tcp: TcpProgress, bit: number): boolean {
  const known = tcp.counted & bit
  tcp.counted |= bit
  return known === 0
}

function hasWholeHandshake({ flags }: Connection, { acceptedAt }: TcpProgress): boolean {
  return acceptedAt > 0 && ((flags | (flags >> toPodBitShift)) & packetKindBits.open) !== 0
}

function countReset(tcp: TcpProgress, flags: number, direction: Direction, signals: FlowSignals): void {
  const isClient = direction === 'EGRESS'
  const [client, server] = isClient ? [flags, flags >> toPodBitShift] : [flags >> toPodBitShift, flags]
  const [clientEnd, serverEnd] = isClient ? [tcp.sentEndAt, tcp.receivedEndAt] : [tcp.receivedEndAt, tcp.sentEndAt]
  const [request, response] = isClient ? [tcp.lastSentAt, tcp.lastReceivedAt] : [tcp.lastReceivedAt, tcp.lastSentAt]
  const isServerFirst = clientEnd === 0 || (serverEnd > 0 && serverEnd < clientEnd)
  if (client & packetKindBits.reset && !(server & packetKindBits.reset && isServerFirst)) {
    signals.clientResets = 1
    return
  }
  signals.serverResets = 1
  if (isClient && isServerFirst && server & packetKindBits.finish && isReusedAfterIdleClose(tcp)) {
    signals.idleResets = signals.idleCloses = 1
    signals.idleMicros = tcp.idleAtPeerEnd
    return
  }
  const isReplyToResumption =
    tcp.resumedAt > response &&
    request >= tcp.resumedAt &&
    serverEnd >= tcp.resumedAt &&
    serverEnd - tcp.resumedAt < replyMicros
  // After any other FIN, a reset only completes the close.
  if (!isReplyToResumption || !isServerFirst || server & packetKindBits.finish || signals.closedWithoutResponse) return
  signals.idleResets = 1
  signals.idleMicros = tcp.idleMicros
}

/** Whether the server closed an idle connection, and the client, which had not noticed, later sent a request on it. */
function isReusedAfterIdleClose(tcp: TcpProgress): boolean {
  return (
    tcp.firstReceivedAt > 0 &&
    tcp.sentEndAt === 0 &&
    tcp.idleAtPeerEnd >= minIdleTimeoutMicros &&
    tcp.lastSentAt - tcp.receivedEndAt >= minWaitMicros &&
    !tlsAlertBytes.includes(tcp.segmentBytes)
  )
}
