/** Reads the health of the dependencies that had trouble, and relates their failures to the lifetimes of the pods. */
import type { Context } from '#context/context'
import { isCurrent } from '#flows/assess-health'
import { type AssessedDependency, assessDependency, type BackendHealth } from '#flows/dependency-health'
import type { FlowFilter } from '#flows/filter'
import { groupDependencies, isFromOwnNode, serverAddressOf } from '#flows/group-dependencies'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import { matchesFlow } from '#flows/matches-flow'
import type { Broker } from '../broker'

/** The default time range of recorded failures, and the least that is read to assess health. */
export const recentFailureMicros = 900 * microsPerSecond
const maxPodLookups = 10
/** A pod that fails for longer than this has a fault of its own, even if it is deleted afterwards. */
const maxTransitionMicros = 45 * microsPerSecond
const deletionDelayMicros = 10 * microsPerSecond

/** The health at the end of the range, of each dependency that has a flow which matches the filter's terms. */
export async function readDependencies(
  { store, clock }: Broker,
  { since, until, terms }: FlowFilter,
): Promise<readonly AssessedDependency[]> {
  const end = Math.min(until ?? clock.now(), clock.now())
  // A shorter range must not change the state, which depends on the intervals between earlier failures.
  const range = { since: Math.min(since ?? end, end - recentFailureMicros), until: until ?? end + recentFailureMicros }
  const assessed = groupDependencies(await store.traffic.histories(range)).flatMap((flows) =>
    flows.own.some(({ flow }) => matchesFlow({ terms }, flow)) ? (assessDependency(flows, end) ?? []) : [],
  )
  const silent = assessed
    .filter((one) => isCurrent(one.health.state) && end - lastFailureOf(one) > deletionDelayMicros)
    // The next pod of a Job will fail in the same way.
    .filter(({ flow: { pod } }) => pod.uid !== null && pod.workload?.kind.endsWith('Job') !== true)
    .slice(0, 5 * maxPodLookups)
  const deaths = await store.podDeaths(silent.flatMap(({ flow }) => flow.pod.uid ?? []))
  return assessed.map((one) => {
    const isGone = (deaths.get(one.flow.pod.uid ?? '') ?? end) < end && silent.includes(one)
    return (isGone && assessDependency(one, end, true)) || one
  })
}

/** For a view of any range: the dependencies whose last failure is both recent and within the range. */
export async function readDependenciesOfRange(
  broker: Broker,
  { since, ...filter }: Required<FlowFilter>,
  { cluster, hasObjects }: Context,
): Promise<readonly AssessedDependency[]> {
  const isProbe = ({ flow, health }: AssessedDependency): boolean =>
    isFromOwnNode(flow) &&
    (!isCurrent(health.state) || (hasObjects && !cluster.pods.get(`${flow.pod.namespace}/${flow.pod.name}`)?.isReady))
  return (await readDependencies(broker, filter))
    .filter((one) => lastFailureOf(one) >= since)
    .map((one) => ({ ...one, isProbe: isProbe(one) }))
}

export const lastFailureOf = ({ health }: AssessedDependency): Instant => parseInstant(health.lastFailure) ?? 0

/** Adds the node of each failing backend, and whether it was starting, terminating or deleted at the time. */
export async function withPodPhases({ store }: Broker, dependency: AssessedDependency): Promise<AssessedDependency> {
  const { health, failuresByBackend, own } = dependency
  const backends: BackendHealth[] = []
  for (const [index, backend] of health.backends.entries()) {
    const failures = failuresByBackend.get(backend.address) ?? []
    const first = failures.reduce((time, one) => Math.min(time, one.first), Number.POSITIVE_INFINITY)
    const last = failures.reduce((time, one) => Math.max(time, one.last), 0)
    const [namespace, name = ''] = backend.pod?.split('/') ?? []
    const isWanted = failures.length > 0 && index < maxPodLookups && backend.pod !== undefined
    const { rows = [] } = isWanted ? await store.pods({ namespace: namespace ?? '', name }, { limit: 5 }) : {}
    const pod = rows.find(({ addresses, startedAt }) => addresses.includes(backend.address) && (startedAt ?? 0) <= last)
    const opened = own.filter(({ flow }) => flow.decision !== 'DROP' && serverAddressOf(flow) === backend.address)
    const isStarting =
      opened.length > 0 &&
      opened.every(({ flow }) => flow.firstSeen > last) &&
      last - (pod?.startedAt ?? 0) < 5 * maxTransitionMicros
    const phase = endingPhase(pod?.diedAt ?? undefined, first, last) ?? (isStarting ? 'starting' : undefined)
    const isKnown = pod !== undefined && (phase !== 'starting' || !isCurrent(health.state))
    backends.push({ ...backend, ...(pod?.nodeName && { node: pod.nodeName }), ...(isKnown && phase && { phase }) })
  }
  return { ...dependency, health: { ...health, backends } }
}

function endingPhase(diedAt: Instant | undefined, first: Instant, last: Instant): BackendHealth['phase'] {
  if (diedAt === undefined) return undefined
  if (last > diedAt + deletionDelayMicros) return 'deleted'
  return diedAt - first <= maxTransitionMicros ? 'terminating' : undefined
}
