/** Gives each failed traffic total the state of its dependency, and adds the failures that totals do not show. */
import { groupBy } from '#base/group-by'
import { classifyAddress } from '#flows/address'
import { assessHealth, type FailureKind, isCurrent, isHandshakeFailure, type Tally } from '#flows/assess-health'
import type { AssessedDependency } from '#flows/dependency-health'
import type { DirectoryIndex } from '#flows/directory'
import { dependencyKey, dependencyKeyOf } from '#flows/group-dependencies'
import { type Instant, parseInstant } from '#flows/instant'
import { targetPort } from '#flows/matches-flow'
import { backendsOf } from '#flows/service-backends'
import type { TrafficEndpoint, TrafficTotal } from './traffic-total'

/** Agents report independently, so one end's record of a continuing failure can be this much older than the other's. */
const reportSkewMicros = 30_000_000

export type RecentHealth = { readonly now: Instant; readonly dependencies: readonly AssessedDependency[] }

/** Adds the backend of refused calls to a Service, and sets `state` and `health`. */
export function correlateFailures<Total extends TrafficTotal>(
  sums: readonly Total[],
  directory: DirectoryIndex,
  { now, dependencies }: RecentHealth,
): readonly (Total | TrafficTotal)[] {
  const failed = sums.filter(({ isDropped }) => isDropped)
  const clientOf = ({ isIngress, own, peer }: Total): string => keyOf(isIngress ? peer : own)
  const failedByClient = groupBy(failed, clientOf)
  const ports = new Set(failed.map(({ port }) => port))
  const namespaces = new Set(failed.map(({ own }) => own.namespace))
  // Only a failure whose time slots have expired needs these.
  let succeeded: ReadonlyMap<string, readonly Total[]> | undefined
  function successesOf(failure: Total): readonly Total[] {
    succeeded ??= groupBy(
      sums.filter(({ isDropped, port, own }) => !isDropped && ports.has(port) && namespaces.has(own.namespace)),
      callOf,
    )
    return succeeded.get(callOf(failure)) ?? []
  }
  // Unnamed servers outside the cluster share one total, which takes the state of the worst.
  const rankOf = ({ isHidden, health }: AssessedDependency): number => (isHidden ? 0 : isCurrent(health.state) ? 2 : 1)
  const byCall = new Map(
    dependencies
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .flatMap((one) => [...one.own, ...one.atServers].map(({ flow }) => [dependencyKeyOf(flow), one] as const)),
  )
  const shown = new Set<AssessedDependency | undefined>()
  const wanted = sums.filter((sum) => !sum.isDropped || byCall.get(callOf(sum))?.isHidden !== true)
  const assessed = wanted.map((sum) => {
    if (!sum.isDropped) return sum
    const dependency = byCall.get(callOf(sum))
    const known = withFailingBackend(
      withRecordedBackend(sum, dependency),
      failedByClient.get(clientOf(sum)) ?? [],
      directory,
    )
    if (dependency === undefined) return { ...known, state: stateOfTotals(known, successesOf(sum), now) }
    const { health } = dependency
    // A connection that was refused earlier and is unanswered now has two totals, and only one is current.
    const isMainKind = (sum.detail?.failure ?? 'dropped') === health.kind
    const start = isMainKind ? parseInstant(health.since) : (parseInstant(health.lastFailure) ?? 0) - reportSkewMicros
    const isInRun = (sum.lastSeen ?? 0) >= (start ?? 0)
    if (!isHandshakeFailure(health.kind) || !isInRun) return { ...known, state: 'recovered' as const }
    shown.add(dependency)
    return { ...known, state: health.state, health }
  })
  // The totals lag behind the time slots by some seconds.
  const isMissing = ({ health, flow }: AssessedDependency): boolean =>
    !isHandshakeFailure(health.kind) || (isCurrent(health.state) && !shown.has(byCall.get(dependencyKeyOf(flow))))
  return [
    ...assessed,
    ...dependencies
      .filter((one) => !one.isHidden && isMissing(one))
      .map((one) => withRecordedBackend(totalOfDependency(one), one)),
  ]
}

/** The total that best describes the failures of one connection: a current one, with its health, and the newest. */
export function mainFailureOf<Total extends TrafficTotal>(failed: readonly Total[]): Total | undefined {
  const timeOf = ({ lastSeen }: TrafficTotal): number => lastSeen ?? 0
  // After a wrong targetPort is corrected, only the client records a success under the same port.
  const recoveredUntil = failed.reduce(
    (time, one) =>
      one.state === 'recovered' && !one.isIngress ? Math.max(time, timeOf(one) + reportSkewMicros) : time,
    0,
  )
  const rank = ({ state = 'recovered', health }: Total): number =>
    2 * Number(isCurrent(state)) + Number(Boolean(health))
  return failed
    .map(
      (one): Total =>
        one.isIngress && !one.health && timeOf(one) <= recoveredUntil ? { ...one, state: 'recovered' } : one,
    )
    .sort((a, b) => rank(b) - rank(a) || timeOf(b) - timeOf(a))[0]
}

export function failureKindOf({ health, detail }: TrafficTotal): FailureKind {
  return health === undefined || isHandshakeFailure(health.kind) ? (detail?.failure ?? 'dropped') : health.kind
}

/** Assesses a failure whose time slots have expired. */
function stateOfTotals(failure: TrafficTotal, successes: readonly TrafficTotal[], now: Instant): TrafficTotal['state'] {
  const { peer, detail } = failure
  const tallyOf = ({ firstSeen, lastSeen, connections }: TrafficTotal): Tally => ({
    first: firstSeen ?? 0,
    last: lastSeen ?? 0,
    count: connections,
  })
  // A total with an unnamed external peer covers many hosts, and a success at one of them says nothing about the others.
  const isOnePeer = ['pod', 'service', 'node'].includes(peer.kind) || detail?.dnsName !== undefined
  const isSameBackend = ({ detail: other }: TrafficTotal): boolean =>
    detail?.backend === undefined || other?.backend === undefined || keyOf(detail.backend) === keyOf(other.backend)
  const opened = isOnePeer ? successes.filter(isSameBackend).map(tallyOf) : []
  return assessHealth({ failures: [{ ...tallyOf(failure), kind: detail?.failure ?? 'dropped' }], opened }, now).state
}

export function totalOfDependency({
  flow,
  health,
}: AssessedDependency): TrafficTotal & Pick<AssessedDependency, 'health'> {
  const { pod, peer, peerAddress, detail, outcome } = flow
  const isLookup = detail?.lookup !== undefined
  const range = classifyAddress(peerAddress) === 'internet' ? 'internet' : 'private-network'
  const unnamed = { namespace: null, workload: null, name: null }
  return {
    own: { kind: 'pod', namespace: pod.namespace, workload: pod.workload, name: pod.name },
    peer: (isLookup ? null : peer) ?? { kind: outcome?.kind === 'rejected' ? 'unattributed' : range, ...unnamed },
    ownAddresses: [],
    peerAddresses: peerAddress === null || isLookup ? [] : [peerAddress],
    isIngress: flow.direction === 'INGRESS',
    protocol: isLookup ? 'DNS' : flow.protocol,
    port: isLookup ? 0 : (targetPort(flow) ?? 0),
    isDropped: true,
    isOpened: !isHandshakeFailure(health.kind) && !isLookup,
    connections: Math.max(1, health.failed),
    bytes: null,
    detail: isLookup ? { lookup: detail?.lookup ?? '' } : (detail ?? null),
    firstSeen: parseInstant(health.since) ?? null,
    lastSeen: parseInstant(health.lastFailure) ?? null,
    state: health.state,
    health,
  }
}

const keyOf = ({ namespace, workload, name }: Omit<TrafficEndpoint, 'kind'>): string =>
  `${namespace}/${workload?.kind}/${workload?.name ?? name}`

function callOf({ own, peer, isIngress, protocol, port, detail }: TrafficTotal): string {
  const isKnown = ['pod', 'service', 'node'].includes(peer.kind)
  const name = isKnown ? undefined : detail?.dnsName
  return dependencyKey({ own, peer: isKnown ? peer : undefined, isIngress, protocol, port, name })
}

/** Takes the backend of a refused call to a Service from the servers' records, if those of one workload and port show it. */
function withRecordedBackend<Total extends TrafficTotal>(
  sum: Total,
  dependency: AssessedDependency | undefined,
): Total {
  const { isIngress, peer, detail } = sum
  if (isIngress || peer.kind !== 'service' || detail?.failure !== 'refused' || detail.backend) return sum
  const refusals = (dependency?.atServers ?? []).flatMap(({ flow }) => (flow.detail?.failure === 'refused' ? flow : []))
  const [first] = refusals
  if (first === undefined || new Set(refusals.map(({ pod, ownPort }) => `${keyOf(pod)} ${ownPort}`)).size > 1)
    return sum
  const { namespace, name, workload, address } = first.pod
  return {
    ...sum,
    detail: { ...detail, backend: { namespace, name, workload, address: address ?? '', port: first.ownPort ?? 0 } },
  }
}

/** The client often records a failed handshake only at the Service. The backend records its refusal or denial too. */
function withFailingBackend<Total extends TrafficTotal>(
  sum: Total,
  ofClient: readonly Total[],
  directory: DirectoryIndex,
): Total {
  const { peer, detail, protocol, lastSeen } = sum
  if (sum.isIngress || peer.kind !== 'service' || detail?.backend) return sum
  const service = directory.servicesByName.get(`${peer.namespace}/${peer.name}`)?.[0]
  if (!service?.selector || Object.keys(service.selector).length === 0) return sum
  const concurrent = ofClient.filter(
    (one) =>
      (one.detail?.failure === detail?.failure || one.detail?.failure === 'denied') &&
      one.protocol === protocol &&
      Math.abs((one.lastSeen ?? 0) - (lastSeen ?? 0)) <= reportSkewMicros,
  )
  const backends = new Set(backendsOf(directory, service.namespace, service.selector).map(keyOf))
  const isCalledDirectly = ({ own, port }: Total): boolean =>
    concurrent.some((one) => !one.isIngress && one.port === port && keyOf(one.peer) === keyOf(own))
  const [refusal, ...others] = concurrent.filter(
    (one) => one.isIngress && backends.has(keyOf(one.own)) && !isCalledDirectly(one),
  )
  // If the client also fails at another port of the Service, the refusal can belong to either port.
  const hasOtherPort = concurrent.some((one) => keyOf(one.peer) === keyOf(peer) && one.port !== sum.port)
  if (refusal === undefined || others.length > 0 || hasOtherPort) return sum
  const { namespace, workload, name } = refusal.own
  const backend = { namespace, workload, name, address: refusal.ownAddresses[0] ?? '', port: refusal.port }
  return { ...sum, detail: { ...detail, backend } }
}
