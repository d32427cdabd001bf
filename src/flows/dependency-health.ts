/** The health of an observed dependency, in total and for each backend, with the backend, client or node that differs. */
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import {
  assessHealth,
  countOf,
  type FailureKind,
  type FailureTally,
  type Health,
  type HealthState,
  isCurrent,
  isHandshakeFailure,
  minRepeats,
  type Tally,
} from './assess-health'
import { findDegradation, mayBeMtuStall } from './find-degradation'
import type { StoredFlow } from './flow'
import { type FlowHistory, failuresOf, openedOf, signalsSince, talliesOfSignal } from './flow-history'
import type { FlowSignals } from './flow-signals'
import { type DependencyFlows, serverAddressOf } from './group-dependencies'
import { type Instant, microsPerSecond, printInstant } from './instant'

/** `deleted`: the failures went on after the pod was gone. */
export const podPhases = ['starting', 'terminating', 'deleted'] as const

export type BackendHealth = {
  readonly address: string
  readonly port: number
  /** `NAMESPACE/NAME` */
  readonly pod?: string
  readonly node?: string
  readonly attempts: number
  readonly failed: number
  /** The mean time to the first response. */
  readonly responseMillis?: number
  /** What the pod was doing when its connections failed. */
  readonly phase?: (typeof podPhases)[number]
}

export const outlierKinds = ['backend', 'client', 'node'] as const

/** The counts cover the latest run of failures. If the kind is `lossy`, they are segments and retransmissions. */
export type DependencyHealth = {
  readonly state: HealthState
  /** The failure that best describes the dependency. */
  readonly kind: FailureKind
  readonly attempts: number
  readonly failed: number
  readonly failures: Health['failures']
  readonly since: string
  readonly lastFailure: string
  /** Those with the most failures come first. */
  readonly backends: readonly BackendHealth[]
  /** The backends, client pods or client nodes that have nearly all failures, while the others work. */
  readonly outlier?: { readonly kind: (typeof outlierKinds)[number]; readonly names: readonly string[] }
  /** As the client recorded them. Absent if its agent records only handshakes. */
  readonly signals?: FlowSignals
  readonly serverSignals?: FlowSignals
}

export type AssessedDependency = DependencyFlows & {
  readonly health: DependencyHealth
  /** The flow with the newest failure of the main kind. */
  readonly flow: StoredFlow
  /** The failures are those of probes while a pod starts or stops, so views leave them out. */
  readonly isProbe?: boolean
  /** For each backend address, its failures in the latest run. */
  readonly failuresByBackend: ReadonlyMap<string, readonly FailureTally[]>
}

/** Which failures and attempts to count. The counts for loss and slowness differ from those for failed connections. */
export type Measure = {
  readonly failures: (history: FlowHistory) => readonly FailureTally[]
  readonly opened: typeof openedOf
  readonly histories: readonly FlowHistory[]
}

const maxBackends = 20
const longStallMicros = 10 * microsPerSecond
const hangWindowMicros = 30 * microsPerSecond

/** Returns undefined for a healthy dependency. `isGone` means that the pod which recorded the failures was deleted. */
export function assessDependency(flows: DependencyFlows, now: Instant, isGone = false): AssessedDependency | undefined {
  // Rare failures need a long pause to end, but not once the last client is gone.
  const hasNoClient = isGone && flows.own.every(({ slots }) => slots.every(({ last }) => now - last > hangWindowMicros))
  const assess = (measure: Measure): Health => {
    const failures = measure.histories.flatMap(measure.failures)
    const endsBySilence =
      isGone ||
      flows.own[0].flow.outcome?.kind === 'rejected' ||
      failures.every(({ kind }) => ['unresolved', 'stalled', 'slow', 'lossy'].includes(kind))
    return assessHealth(
      { failures, opened: measure.histories.flatMap(measure.opened), endsBySilence },
      hasNoClient ? Number.POSITIVE_INFINITY : now,
    )
  }
  const failed = failureMeasure(flows)
  const health = assess(failed)
  const degraded = findDegradation(flows, now)
  // Packet loss also causes some timeouts, and is the better description of them.
  const isMinor = !isCurrent(health.state) || (degraded?.kind === 'lossy' && health.failed * 4 < health.attempts)
  if (degraded !== undefined && isMinor)
    return describe(flows, degraded, { ...assess(degraded), state: 'intermittent' })
  return health.state === 'healthy' ? undefined : describe(flows, failed, health)
}

/** Leaves out the kinds of failure after the handshake that are too rare to be more than canceled requests. */
function failureMeasure({ own, atServers }: DependencyFlows): Measure {
  const { direction, peer } = own[0].flow
  const isPublic = direction === 'INGRESS' && peer?.kind !== 'pod'
  const servers = direction === 'INGRESS' ? own : atServers
  // A server also stalls when its client disappears, so only the pattern of an MTU black hole counts there.
  const stalled = new Set(mayBeMtuStall(signalsSince(servers, 0)) ? servers : [])
  const ownSet = new Set(own)
  const all = memoize((history: FlowHistory) =>
    failuresOf(history).filter(({ kind }) =>
      kind === 'stalled' && history.flow.direction === 'INGRESS' ? stalled.has(history) : ownSet.has(history),
    ),
  )
  const histories = [...own, ...atServers]
  const hasLongStall = (signalsSince(own, 0)?.stalledMicros ?? 0) >= longStallMicros
  const opened = own.flatMap(openedOf)
  const kinds = [...groupBy(histories.flatMap(all), ({ kind }) => kind)].flatMap(([kind, tallies]) => {
    if (isHandshakeFailure(kind) || (kind === 'stalled' && hasLongStall)) return kind
    const { failed, attempts, since, lastFailure } = assessHealth(
      { failures: tallies, opened },
      Number.POSITIVE_INFINITY,
    )
    if (kind === 'timeout' && ![since, lastFailure - hangWindowMicros].some((start) => isHung(own, start, lastFailure)))
      return []
    // Scanners and impatient visitors are normal on a public port.
    return failed >= minRepeats && failed >= attempts * (isPublic ? 0.5 : 0.01) ? kind : []
  })
  // The client's timeouts are the same connections as the server's stalls.
  const counted =
    stalled.size > 0 && kinds.includes('stalled')
      ? kinds.filter((kind) => kind !== 'timeout' && kind !== 'closed')
      : kinds
  // A client that keeps its connections open reconnects only to a backend that fails, so its requests are the attempts.
  const countsRequests = counted.every((kind) => kind === 'timeout' || kind === 'closed')
  const attemptsOf = (history: FlowHistory): readonly Tally[] =>
    countsRequests ? [...openedOf(history), ...talliesOfSignal(history, 'laterResponses')] : openedOf(history)
  return {
    histories,
    failures: memoize((history: FlowHistory) => all(history).filter(({ kind }) => counted.includes(kind))),
    opened: memoize((history: FlowHistory) => (ownSet.has(history) ? attemptsOf(history) : [])),
  }
}

/**
 * A canceled long poll also ends without a response, but at every backend alike, and while other requests get quick responses.
 * So timeouts count only if a backend differs, or if quick responses have almost stopped.
 */
function isHung(own: readonly FlowHistory[], since: Instant, until: Instant): boolean {
  const during = own.map(({ flow, slots }) => ({ flow, slots: slots.filter(({ first }) => first <= until) }))
  const parts = [...groupBy(during, ({ flow }) => serverAddressOf(flow))].map(([name = '', histories]) => {
    const { timeouts = 0, responses = 0, slowResponses = 0, laterResponses = 0 } = signalsSince(histories, since) ?? {}
    // A request that times out was also counted as slow.
    const quick = laterResponses + responses - Math.max(0, slowResponses - timeouts)
    return { name, failed: timeouts, attempts: timeouts + responses + laterResponses, quick }
  })
  const sum = (key: 'failed' | 'quick'): number => parts.reduce((total, part) => total + part[key], 0)
  return differing(parts) !== undefined || sum('failed') >= Math.max(minRepeats, 4 * sum('quick'))
}

type Part = { readonly name: string; readonly attempts: number; readonly failed: number }

function describe(flows: DependencyFlows, measure: Measure, health: Health): AssessedDependency {
  const { since, lastFailure, state, attempts, failed, failures } = health
  const end = isCurrent(state) ? Number.POSITIVE_INFINITY : lastFailure
  const inRun = ({ first, last }: { first: Instant; last: Instant }): boolean => last >= since && first <= end
  const run = memoize((history: FlowHistory) => measure.failures(history).filter(inRun))
  const partOf = (name: string, histories: readonly FlowHistory[], tallies = histories.flatMap(run)): Part => {
    const unopened = countOf(tallies.filter(({ kind }) => isHandshakeFailure(kind)))
    const opened = countOf(histories.flatMap(measure.opened).filter(inRun))
    return { name, failed: countOf(tallies), attempts: Math.max(countOf(tallies), unopened + opened) }
  }
  const failuresByBackend = new Map<string, readonly FailureTally[]>()
  const backends = [...groupBy([...flows.own, ...flows.atServers], ({ flow }) => serverAddressOf(flow))]
    .flatMap(([address, histories]) => {
      if (address === undefined) return []
      const known = histories.flatMap(run)
      const isRefusal = (one: FailureTally): boolean => one.kind === 'refused' && inRun(one)
      // Of a refused call to a Service, only the server's record names the backend.
      const atServer = failures.refused ? histories.flatMap(failuresOf).filter(isRefusal) : []
      const tallies = known.some(isRefusal) ? known : [...known, ...atServer]
      failuresByBackend.set(address, tallies)
      const { name: _name, ...counts } = partOf(address, histories, tallies)
      const { responses, responseMicros = 0 } = signalsSince(histories.filter(isSameSideAs(flows)), since) ?? {}
      const latency = responses && { responseMillis: Math.round(responseMicros / responses / 100) / 10 }
      return counts.attempts > 0 || tallies.length > 0 ? { address, ...serverOf(histories), ...counts, ...latency } : []
    })
    .sort((a, b) => b.failed - a.failed || b.attempts - a.attempts)
  const partsBy = (nameOf: (flow: StoredFlow) => string | undefined): readonly Part[] =>
    [...groupBy(flows.own, ({ flow }) => nameOf(flow))].flatMap(([name, some]) => (name ? partOf(name, some) : []))
  const isEgress = flows.own[0].flow.direction === 'EGRESS'
  const backend = differing(backends.map((one) => ({ ...one, name: one.pod ?? one.address })))
  const client = isEgress ? differing(partsBy(({ pod }) => `${pod.namespace}/${pod.name}`)) : undefined
  const node = isEgress && client?.length !== 1 ? differing(partsBy(({ detail }) => detail?.node)) : undefined
  const outlier =
    (backend && { kind: 'backend' as const, names: backend }) ??
    (node && { kind: 'node' as const, names: node }) ??
    (client && { kind: 'client' as const, names: client })
  const { kind, flow } = mainFailure(flows, measure.histories, run, lastFailure)
  const [signals, serverSignals] = [signalsSince(flows.own, since), signalsSince(flows.atServers, since)]
  return {
    key: flows.key,
    own: flows.own,
    atServers: flows.atServers,
    flow,
    failuresByBackend,
    health: {
      state,
      kind,
      attempts,
      failed,
      failures,
      since: printInstant(since),
      lastFailure: printInstant(lastFailure),
      backends: backends.slice(0, maxBackends),
      ...(outlier && { outlier }),
      ...(signals && { signals }),
      ...(serverSignals && { serverSignals }),
    },
  }
}

const isSameSideAs =
  ({ own }: DependencyFlows) =>
  ({ flow }: FlowHistory): boolean =>
    flow.direction === own[0].flow.direction

/** The most frequent kind in the last half minute of failures, and the client's flow that shows it last. */
function mainFailure(
  { own }: DependencyFlows,
  histories: readonly FlowHistory[],
  run: Measure['failures'],
  lastFailure: Instant,
): { readonly kind: FailureKind; readonly flow: StoredFlow } {
  const recent = histories
    .flatMap((history) =>
      run(history)
        .filter(({ last }) => lastFailure - last <= 30 * microsPerSecond)
        .map((tally) => ({ ...tally, flow: history.flow })),
    )
    .sort((a, b) => b.last - a.last)
  const [main] = [...groupBy(recent, ({ kind }) => kind).values()].sort((a, b) => countOf(b) - countOf(a))
  const { kind = 'dropped', flow = own[0].flow } = main?.[0] ?? {}
  if (flow.direction === own[0].flow.direction) return { kind, flow }
  const call = own.find(
    (one) => one.flow.pod.address === flow.peerAddress && serverAddressOf(one.flow) === flow.pod.address,
  )
  return { kind, flow: (call ?? own[0]).flow }
}

function serverOf(histories: readonly [FlowHistory, ...FlowHistory[]]): Pick<BackendHealth, 'port' | 'pod'> {
  const { direction, pod, peer, ownPort, peerPort, detail } = histories[0].flow
  const server = direction === 'INGRESS' ? pod : (detail?.backend ?? (peer?.kind === 'pod' ? peer : undefined))
  const port = (direction === 'INGRESS' ? ownPort : (detail?.backend?.port ?? peerPort)) ?? 0
  return { port, ...(server?.name && { pod: `${server.namespace}/${server.name}` }) }
}

/** The parts that have nearly all failures, if the others had enough attempts to show that they do better. */
function differing(parts: readonly Part[]): readonly string[] | undefined {
  const shareOf = ({ failed, attempts }: Omit<Part, 'name'>): number => failed / Math.max(1, attempts)
  const sum = (some: readonly Part[]): Omit<Part, 'name'> => ({
    failed: some.reduce((total, one) => total + one.failed, 0),
    attempts: some.reduce((total, one) => total + one.attempts, 0),
  })
  const worst = Math.max(0, ...parts.filter(({ failed }) => failed >= minRepeats).map(shareOf))
  const isBad = (part: Part): boolean => part.failed > 0 && shareOf(part) >= worst / 4
  const [bad, good] = [sum(parts.filter(isBad)), sum(parts.filter((part) => !isBad(part)))]
  const isClear = worst > 0 && good.attempts * shareOf(bad) >= 5 && good.failed * 10 <= bad.failed
  return isClear ? parts.filter(isBad).map(({ name }) => name) : undefined
}
