/** The counters that show how the connections of a flow went and ended. Each is declared here once, with its merge rule. */

export type SignalDefinition = {
  readonly unit: 'count' | 'microseconds' | 'bytes' | 'instant'
  readonly merge: 'sum' | 'min' | 'max'
  readonly meaning: string
}

const count = (meaning: string) => ({ unit: 'count', merge: 'sum', meaning }) as const

/** The store keeps the values in an array in this order, so a new signal goes at the end and none is removed. */
export const signalTable = {
  segments: count('TCP segments with data that the pod sent, including retransmissions'),
  handshakes: count('Handshakes whose duration was measured'),
  handshakeMicros: { unit: 'microseconds', merge: 'sum', meaning: 'The time from the first SYN to the SYN-ACK' },
  responses: count('Connections on which the server responded to the first request'),
  responseMicros: { unit: 'microseconds', merge: 'sum', meaning: 'The time from the first request to its response' },
  slowResponses: count('First requests that had no response after 250 ms'),
  retransmits: count('Segments that the pod sent again, except on a stalled connection'),
  clientResets: count('Open connections that the client reset'),
  serverResets: count('Open connections that were reset from the side of the server'),
  timeouts: count('Connections that the client closed after waiting in vain for a response, and such HTTP/2 calls'),
  closedWithoutResponse: count('Connections that the server closed after a request, without a response'),
  idleResets: count('Connections that were reset in reply to the first request after a pause'),
  idleMicros: { unit: 'microseconds', merge: 'min', meaning: 'The shortest pause before such a reset or a stall' },
  stalls: count('Connections on which the pod retransmitted for over a second without an acknowledgment'),
  stalledBytes: { unit: 'bytes', merge: 'min', meaning: 'The payload of the smallest segment that stalled' },
  stalledMicros: { unit: 'microseconds', merge: 'max', meaning: 'The longest stall' },
  droppedOnNode: count('Unanswered connections that never had a conntrack entry, so they did not leave the node'),
  unresolved: count('Lookups of a name that got NXDOMAIN for every search domain'),
  failedAt: { unit: 'instant', merge: 'max', meaning: 'The last failure that a signal shows, in Unix microseconds' },
  idleCloses: count('Of the idle resets, those on a connection that the server had closed during the pause'),
  laterResponses: count('Quick responses to later requests on a connection, of which at most two per second are seen'),
  slowLaterResponses: count('Responses to such requests that took over a second, on a connection without DNAT'),
  idleStalls: count('Of the stalls, those of the first request after a pause'),
  exchanges: count('Requests that got a response, of which at most two per second and connection are seen'),
  waits: count('Requests on open connections that had no response after 5 s'),
  waitMicros: { unit: 'microseconds', merge: 'max', meaning: 'The longest such wait' },
  lateMicros: {
    unit: 'microseconds',
    merge: 'max',
    meaning: 'The longest wait of over a second that a response ended',
  },
  zeroWindowMicros: {
    unit: 'microseconds',
    merge: 'max',
    meaning: 'The longest time for which the server had a zero window',
  },
  respondedAt: { unit: 'instant', merge: 'max', meaning: 'The last report of a response, in Unix microseconds' },
  clientZeroWindowMicros: {
    unit: 'microseconds',
    merge: 'max',
    meaning: 'The longest time for which the client had a zero window, as the server saw it',
  },
  openedAt: { unit: 'instant', merge: 'max', meaning: 'The last report of a handshake, in Unix microseconds' },
} as const satisfies Record<string, SignalDefinition>

export type SignalName = keyof typeof signalTable
/** An absent signal is zero. A flow without any signals was not measured. */
export type FlowSignals = { [Name in SignalName]?: number }

export const signalNames = Object.keys(signalTable) as readonly SignalName[]
export const slowResponseMicros = 250_000

/** Merges `more` into `total`. */
export function addSignals(total: FlowSignals, more: Readonly<FlowSignals> | undefined): FlowSignals {
  for (const key in more) {
    const name = key as SignalName
    const [known, value] = [total[name], more[name] ?? 0]
    const { merge } = signalTable[name]
    total[name] = known === undefined ? value : merge === 'sum' ? known + value : Math[merge](known, value)
  }
  return total
}

/** The values in the order of the table, without trailing gaps. */
export function signalValues(signals: Readonly<FlowSignals>): readonly (number | null)[] {
  const values = signalNames.map((name) => signals[name] ?? null)
  return values.slice(0, values.findLastIndex((value) => value !== null) + 1)
}

export function signalsFromValues(values: readonly (number | null)[]): FlowSignals {
  const signals: FlowSignals = {}
  for (const [index, name] of signalNames.entries()) {
    const value = values[index]
    if (typeof value === 'number') signals[name] = value
  }
  return signals
}

/** The requests that got a response. An older agent and the server's end count only some, and a timeout also as slow. */
export function successesOf(signals: Readonly<FlowSignals>): number {
  const { exchanges, responses = 0, laterResponses = 0, slowResponses = 0, timeouts = 0 } = signals
  return exchanges ?? Math.max(0, laterResponses + responses - Math.max(0, slowResponses - timeouts))
}

/** Whether the signals show a connection or a lookup that failed. A stall that continues has only its duration. */
export function showsFailure(signals: Readonly<FlowSignals>): boolean {
  const { timeouts, closedWithoutResponse, idleResets, stalledMicros, unresolved } = signals
  const lasts = stalledMicros || signals.waitMicros || zeroWindowOf(signals)
  return Boolean(timeouts || closedWithoutResponse || idleResets || unresolved || lasts)
}

/** For how long the other end has not read. A flow is that of one end, so it has at most one of the two. */
export function zeroWindowOf(signals: Readonly<FlowSignals>): number {
  return signals.zeroWindowMicros ?? signals.clientZeroWindowMicros ?? 0
}
