/** The health of an observed dependency, in total and for each backend, with the backend, client or node that differs. */
import type { Severity } from '#base/finding'
import { flatMapped } from '#base/flat-mapped'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import {
  assessHealth,
  countOf,
  currentFailureMicros,
  type FailureKind,
  type FailureTally,
  type Health,
  type HealthState,
  isCurrent,
  isHandshakeFailure,
  minRepeats,
} from './assess-health'
import { differing, type Part } from './compare-shares'
import type { Baseline, Basis, DependencyPast, failureBases } from './find-basis'
import { findDegradation, severeLossShare } from './find-degradation'
import type { StoredFlow } from './flow'
import { type FlowHistory, failuresOf, signalsSince } from './flow-history'
import type { FlowSignals } from './flow-signals'
import { type DependencyFlows, isFromOwnNode, serverAddressOf } from './group-dependencies'
import { type Instant, microsPerSecond, parseInstant, printInstant } from './instant'
import { type Measure, measureFailures } from './measure-failures'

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
  /** The grade that every command and the alerts use. */
  readonly severity?: Severity
  /** Why the failures count as a fault. */
  readonly basis?: (typeof failureBases)[number]
  /** The symptom was always there, and nothing shows that it is a fault. */
  readonly isUsual?: boolean
  /** An annotation suppresses the finding. */
  readonly isIgnored?: boolean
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
  /** Views leave out usual patterns, suppressed failures, and the probes of a pod that starts or stops. */
  readonly isHidden?: boolean
  /** How the dependency did before the change. */
  readonly baseline?: Baseline | undefined
  /** By how much the reports of its nodes are late. */
  readonly delayMicros?: number
  /** For each backend address, its failures in the latest run. */
  readonly failuresByBackend: ReadonlyMap<string, readonly FailureTally[]>
}

const maxBackends = 20
const lastingMicros = 30 * microsPerSecond
/** The broker stores an incident once a minute. */
const storedLagMicros = 60 * microsPerSecond

type Circumstances = DependencyPast & {
  /** The pod which recorded the failures was deleted. */
  readonly isGone?: boolean
}

/** Returns undefined for a healthy dependency. `now` is the time up to which its nodes have reported. */
export function assessDependency(
  flows: DependencyFlows,
  now: Instant,
  known: Circumstances = {},
): AssessedDependency | undefined {
  const { isGone = false } = known
  // Rare failures need a long pause to end, but not once the last client is gone.
  const hasNoClient = isGone && flows.own.every(({ slots }) => slots.every(({ last }) => now - last > lastingMicros))
  const assess = (measure: Measure): Health => {
    const failures = flatMapped(measure.histories, measure.failures)
    const endsBySilence =
      isGone ||
      // A probe repeats. A pod's refused call to its own Service also comes from its node, and succeeds under another client.
      isFromOwnNode(flows.own[0].flow) ||
      flows.own[0].flow.outcome?.kind === 'rejected' ||
      failures.every(({ kind }) => ['unresolved', 'stalled', 'slow', 'lossy'].includes(kind))
    return assessHealth(
      { failures, opened: flatMapped(measure.histories, measure.opened), endsBySilence },
      hasNoClient ? Number.POSITIVE_INFINITY : now,
    )
  }
  const { faults, bases, usual } = measureFailures(flows, known)
  const health = assess(faults)
  const degraded = findDegradation(flows, now)
  // Packet loss also causes timeouts, and is the better description of them. A hung server has nothing to send again.
  const isLoss =
    degraded?.kind === 'lossy' &&
    (health.failed * 4 < health.attempts ||
      (degraded.hasLostResponses && !health.failures.refused && !health.failures.denied))
  const isMinor = !isCurrent(health.state) || isLoss
  if (degraded !== undefined && isMinor)
    return graded(describe(flows, degraded, { ...assess(degraded), state: 'intermittent' }), undefined, known)
  const pattern = usual && !isCurrent(health.state) ? assess(usual) : undefined
  if (usual && pattern && (health.state === 'healthy' || pattern.lastFailure > health.lastFailure + storedLagMicros)) {
    const described = describe(flows, usual, pattern)
    return { ...described, health: { ...described.health, severity: 'info', isUsual: true } }
  }
  if (health.state === 'healthy') return undefined
  const described = describe(flows, faults, health)
  return graded(described, bases.get(described.health.kind), known)
}

/** Adds the severity and the basis, and the stored start of a failure that began before the time slots. */
function graded(
  dependency: AssessedDependency,
  basis: Basis | undefined,
  { incident }: DependencyPast,
): AssessedDependency {
  const { health, own } = dependency
  const start = parseInstant(health.since) ?? 0
  const hasWorkedBetween = ({ slots, flow }: FlowHistory): boolean =>
    flow.decision !== 'DROP' && slots.some(({ first, last }) => first > (incident?.lastFailure ?? 0) && last < start)
  const continues =
    incident !== undefined &&
    start - incident.lastFailure <= currentFailureMicros &&
    (incident.lastFailure >= start || !own.some(hasWorkedBetween))
  const staysRefused = ({ flow, slots }: FlowHistory): boolean =>
    flow.decision === 'DROP' && slots.some(({ hits, last }) => hits === 0 && last - start >= lastingMicros)
  const since = printInstant(continues ? Math.min(start, incident.since) : start)
  const severity = severityOfHealth(health, basis, own.some(staysRefused))
  return {
    ...dependency,
    baseline: basis?.baseline,
    health: { ...health, since, severity, basis: basis?.kind ?? 'transport' },
  }
}

export function severityOfHealth(health: DependencyHealth, basis?: Basis, hasStuckSocket = false): Severity {
  const { state, kind, failed, attempts } = health
  if (!isCurrent(state)) return 'info'
  // A consumer can pause on purpose.
  if (basis?.isWeak || stuckReaderMicros(health) !== undefined) return 'warning'
  // One socket that stays stuck fails everything that is sent on it.
  const isLasting = kind === 'stalled' || basis !== undefined || (state === 'failing' && hasStuckSocket)
  if (failed < minRepeats && !isLasting) return 'info'
  // A denial can be intended.
  if (kind === 'denied' || kind === 'slow') return 'warning'
  if (kind === 'lossy') return failed >= Math.max(10, attempts * severeLossShare) ? 'error' : 'warning'
  return failed * 100 < attempts && kind !== 'stalled' && health.outlier === undefined ? 'warning' : 'error'
}

/** For how long the client has not read, if that is the only stall. Only the server records it. */
export function stuckReaderMicros({ kind, failed, signals, serverSignals }: DependencyHealth): number | undefined {
  const isOther =
    kind !== 'stalled' || failed > 0 || (signals?.stalledMicros ?? signals?.zeroWindowMicros) !== undefined
  return isOther ? undefined : (serverSignals?.clientZeroWindowMicros ?? signals?.clientZeroWindowMicros)
}

type TalliedHistories = { readonly histories: readonly FlowHistory[]; readonly tallies: readonly FailureTally[] }

function describe(flows: DependencyFlows, measure: Measure, health: Health): AssessedDependency {
  const { since, lastFailure, state, attempts, failed, failures } = health
  const end = isCurrent(state) ? Number.POSITIVE_INFINITY : lastFailure
  const inRun = ({ first, last }: { first: Instant; last: Instant }): boolean => last >= since && first <= end
  const run = memoize((history: FlowHistory) => measure.failures(history).filter(inRun))
  /** Takes each count from the record that has the most. */
  const partOfRecords = (name: string, records: readonly TalliedHistories[]): Part => {
    const most = (count: (record: TalliedHistories) => number): number => Math.max(...records.map(count))
    const unopened = most(({ tallies }) => countOf(tallies.filter(({ kind }) => isHandshakeFailure(kind))))
    const opened = most(({ histories }) => countOf(flatMapped(histories, measure.opened).filter(inRun)))
    // A failure that only continues has no count.
    const failed = most(({ tallies }) => Math.max(countOf(tallies), Math.min(1, tallies.length)))
    return { name, failed, attempts: Math.max(failed, unopened + opened) }
  }
  const partOf = (name: string, histories: readonly FlowHistory[]): Part =>
    partOfRecords(name, [{ histories, tallies: flatMapped(histories, run) }])
  const failuresByBackend = new Map<string, readonly FailureTally[]>()
  // The comparison of the backends weighs the records of both ends.
  const compared = new Map<string, Part>()
  const backends = [...groupBy([...flows.own, ...flows.atServers], ({ flow }) => serverAddressOf(flow))]
    .flatMap(([address, histories]) => {
      if (address === undefined) return []
      const isRefusal = (one: FailureTally): boolean => one.kind === 'refused' && inRun(one)
      // Of a refused call to a Service, only the server's record names the backend.
      const addsRefusals = Boolean(failures.refused) && !flatMapped(histories, run).some(isRefusal)
      const talliesOf = (some: readonly FlowHistory[]): readonly FailureTally[] => [
        ...flatMapped(some, run),
        ...(addsRefusals ? flatMapped(some, failuresOf).filter(isRefusal) : []),
      ]
      const tallies = talliesOf(histories)
      failuresByBackend.set(address, tallies)
      compared.set(address, partOfRecords(address, [{ histories, tallies }]))
      // Both ends can record one connection.
      const ends = [...groupBy(histories, ({ flow }) => flow.direction).values()]
      const { name: _name, ...counts } = partOfRecords(
        address,
        ends.map((end) => ({ histories: end, tallies: talliesOf(end) })),
      )
      const { responses, responseMicros = 0 } = signalsSince(histories.filter(isSameSideAs(flows)), since) ?? {}
      const latency = responses && { responseMillis: Math.round(responseMicros / responses / 100) / 10 }
      return counts.attempts > 0 || tallies.length > 0
        ? { address, ...serverOf(histories[0].flow), ...counts, ...latency }
        : []
    })
    .sort((a, b) => b.failed - a.failed || b.attempts - a.attempts)
  const partsBy = (nameOf: (flow: StoredFlow) => string | undefined): readonly Part[] =>
    [...groupBy(flows.own, ({ flow }) => nameOf(flow))].flatMap(([name, some]) => (name ? partOf(name, some) : []))
  const isEgress = flows.own[0].flow.direction === 'EGRESS'
  const backend = differing(
    backends.map((one) => ({ ...one, ...compared.get(one.address), name: one.pod ?? one.address })),
  )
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
  const recent = flatMapped(histories, (history) =>
    run(history)
      .filter(({ last }) => lastFailure - last <= 30 * microsPerSecond)
      .map(({ kind, first, last, count }) => ({ kind, first, last, count, flow: history.flow })),
  ).sort((a, b) => b.last - a.last)
  // The kernel of a hung server still acknowledges data, so stalls say more than the timeouts that come with them.
  const weightOf = (same: readonly FailureTally[]): number => countOf(same) * (same[0]?.kind === 'stalled' ? 3 : 1)
  const [main] = [...groupBy(recent, ({ kind }) => kind).values()].sort((a, b) => weightOf(b) - weightOf(a))
  const { kind = 'dropped', flow = own[0].flow } = main?.[0] ?? {}
  if (flow.direction === own[0].flow.direction) return { kind, flow }
  const call = own.find(
    (one) => one.flow.pod.address === flow.peerAddress && serverAddressOf(one.flow) === flow.pod.address,
  )
  return { kind, flow: (call ?? own[0]).flow }
}

export function serverOf(flow: StoredFlow): Pick<BackendHealth, 'port' | 'pod'> {
  const { direction, pod, peer, ownPort, peerPort, detail } = flow
  const server = direction === 'INGRESS' ? pod : (detail?.backend ?? (peer?.kind === 'pod' ? peer : undefined))
  const port = (direction === 'INGRESS' ? ownPort : (detail?.backend?.port ?? peerPort)) ?? 0
  return { port, ...(server?.name && { pod: `${server.namespace}/${server.name}` }) }
}
