/** The `top` query: failing, new, stopped and largest connections between workloads. */

import type { Context } from '#diagnosis/context/context'
import { currentFailureMicros, type HealthState, isCurrent } from '#flows/assess-health'
import type { DependencyHealth } from '#flows/dependency-health'
import type { DirectoryIndex } from '#flows/directory'
import { type Instant, parseInstant, printInstant, printMinute } from '#flows/instant'
import type { TopConnection } from '#wire/top-record'
import { correlateFailures, failureKindOf, mainFailureOf, type RecentHealth } from './correlate-failures'
import type { FailureCause, MapNode } from './network-map'
import { trafficEndResolver } from './observed-map'
import { recordedCauseOf } from './recorded-cause'
import type { TrafficTotal } from './traffic-total'

/** The traffic of one connection in the requested and the previous period. A period's times are null if it had no traffic. */
export type ActivitySeries = TrafficTotal & {
  /** The number of time buckets with traffic in the range. */
  readonly buckets: number
  readonly firstEver: Instant
  readonly previousConnections: number
  readonly previousFirst: Instant | null
  readonly previousLast: Instant | null
}

export type Activity = {
  readonly since: Instant
  readonly until: Instant
  readonly bucketMicros: number
  readonly series: readonly ActivitySeries[]
  /** The times of the oldest and the newest recorded flow, regardless of the filter. */
  readonly recordedSince: Instant | undefined
  readonly newest: Instant | undefined
  /** Set if the range has flows from before an upgrade, which the series lack: the time of the last of them. */
  readonly upgradedAt?: Instant | undefined
  /** The time up to which flows are assumed to be recorded. Defaults to `newest`. */
  readonly asOf?: Instant
  /** The health at the end of the range. */
  readonly dependencies?: RecentHealth['dependencies']
}

type End = Pick<MapNode, 'id' | 'namespace' | 'name'>
type Failing = TopConnection & {
  readonly cause: FailureCause
  readonly policies: string[]
  readonly perHour: number | null
  readonly isCurrent: boolean
  readonly state: HealthState
  readonly health?: DependencyHealth
}
type Ranked<Item> = { readonly total: number; readonly items: Item[] }

export type TopResult = {
  readonly since: string
  readonly until: string
  readonly newestFlow: string | null
  readonly upgradedAt?: string
  readonly failing: Ranked<Failing> & { readonly current: number }
  readonly new: Ranked<TopConnection>
  readonly gone: Ranked<TopConnection>
  readonly largest: Ranked<TopConnection>
  readonly notes: string[]
}

export type TopRequest = { readonly by: 'bytes' | 'connections'; readonly limit: number }
type Ends = { readonly from: MapNode; readonly to: MapNode; readonly port: string }
type Group = Ends & { readonly series: ActivitySeries[] }
type Totals = ReturnType<typeof totalsOf>

const hourMicros = 3_600_000_000
const never = Number.POSITIVE_INFINITY

export function queryTop(
  context: Context,
  directory: DirectoryIndex,
  activity: Activity,
  { by, limit }: TopRequest,
): TopResult {
  const { since, until, recordedSince = until, newest, upgradedAt } = activity
  // Silence after the newest flow means that data is missing, not that traffic has stopped.
  const end = Math.min(until, activity.asOf ?? newest ?? since)
  const series = correlateFailures(activity.series, directory, { now: end, dependencies: activity.dependencies ?? [] })
  const groups = groupConnections(series.map(asSeries), directory)
  const all = groups.map((group) =>
    totalsOf(
      group,
      group.series.filter((one) => !one.isOpened),
      activity,
    ),
  )
  const active = all.filter(({ last }) => last > 0)
  const failures = groups
    .filter((group) => group.series.some(({ isDropped }) => isDropped))
    .flatMap((group) => failuresOf(context, group, activity))
  const isCompared = recordedSince <= since - (until - since) + activity.bucketMicros
  const size = (one: Totals): number => (by === 'bytes' ? (one.bytes ?? 0) : one.connections)
  const bySize = (a: Totals, b: Totals): number => size(b) - size(a) || b.connections - a.connections
  const rank = (list: Totals[], order: typeof bySize): Ranked<TopConnection> => ({
    total: list.length,
    items: list.sort(order).slice(0, limit).map(printConnection),
  })
  const weight = (one: Failing): number => (one.isCurrent ? (one.perHour ?? 0) : Date.parse(one.lastSeen))
  failures.sort(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || weight(b) - weight(a) || b.connections - a.connections,
  )
  return {
    since: printInstant(since),
    until: printInstant(until),
    newestFlow: newest === undefined ? null : printInstant(newest),
    ...(upgradedAt !== undefined && { upgradedAt: printInstant(upgradedAt) }),
    failing: {
      total: failures.length,
      current: failures.filter(({ isCurrent }) => isCurrent).length,
      items: failures.slice(0, limit),
    },
    new: rank(
      active.filter((one) => isNew(one, activity)),
      bySize,
    ),
    gone: rank(
      all.filter((one) => isGone(one, activity, end)).map(withLastActivity),
      (a, b) => b.connections - a.connections,
    ),
    largest: rank(active, bySize),
    notes:
      upgradedAt !== undefined
        ? [
            `Flows up to ${printMinute(upgradedAt)} were stored before the upgrade from 0.1.0 and are not counted here. List them with portolan flows or in the Flows view.`,
          ]
        : isCompared || newest === undefined
          ? []
          : [
              `Recording began at ${printMinute(recordedSince)}, so new and stopped connections are based on less than a full previous period.`,
            ],
  }
}

/** Recomputes the oldest and newest flow time from the filtered traffic, for a caller that may not see other namespaces. */
export function clampTimesToRange(activity: Activity, now: Instant): Activity {
  let [recordedSince, newest]: (Instant | undefined)[] = []
  for (const { firstEver, lastSeen, previousLast } of activity.series) {
    recordedSince = Math.min(recordedSince ?? firstEver, firstEver)
    newest = Math.max(newest ?? firstEver, lastSeen ?? previousLast ?? firstEver)
  }
  return { ...activity, recordedSince, newest, asOf: now }
}

export function mapNodeResolver(directory: DirectoryIndex): (sum: TrafficTotal) => Ends {
  const resolveEnds = trafficEndResolver(directory, true)
  return (sum) => {
    // Only failed connections carry a sample address, so the address is left out when the peer is identified.
    const { ownNode, called, backend, port } = resolveEnds(
      sum.peerAddresses.length === 0 ? sum : { ...sum, peerAddresses: [] },
    )
    const peer =
      backend?.node ?? (sum.peerAddresses.length === 0 ? called : { ...called, addresses: [...sum.peerAddresses] })
    return sum.isIngress ? { from: peer, to: ownNode, port } : { from: ownNode, to: peer, port }
  }
}

function asSeries(total: TrafficTotal | ActivitySeries): ActivitySeries {
  if ('buckets' in total) return total
  const none = { previousConnections: 0, previousFirst: null, previousLast: null }
  return { ...total, ...none, buckets: 1, firstEver: total.firstSeen ?? 0 }
}

function groupConnections(series: readonly ActivitySeries[], directory: DirectoryIndex): readonly Group[] {
  const groups = new Map<string, Group>()
  const endsOf = mapNodeResolver(directory)
  for (const one of series) {
    const { from, to, port } = endsOf(one)
    const key = `${from.id}>${to.id} ${port}`
    const known = groups.get(key)?.series
    known?.push(one)
    if (known === undefined || one.isDropped) groups.set(key, { from, to, port, series: known ?? [one] })
  }
  return [...groups.values()]
}

function totalsOf({ from, to, port }: Ends, series: readonly ActivitySeries[], { bucketMicros }: Activity) {
  const sent = { connections: 0, bytes: 0, previous: 0 }
  const received = { connections: 0, bytes: 0, previous: 0 }
  let [first, firstEver, previousFirst] = [never, never, never]
  let [last, previousLast, buckets] = [0, 0, 0]
  for (const one of series) {
    const side = one.isIngress ? received : sent
    side.connections += one.connections
    side.bytes += one.bytes ?? 0
    side.previous += one.previousConnections
    first = Math.min(first, one.firstSeen ?? never)
    firstEver = Math.min(firstEver, one.firstEver)
    previousFirst = Math.min(previousFirst, one.previousFirst ?? never)
    last = Math.max(last, one.lastSeen ?? 0)
    previousLast = Math.max(previousLast, one.previousLast ?? 0)
    buckets = Math.max(buckets, one.buckets)
  }
  return {
    from,
    to,
    port,
    first,
    last,
    buckets,
    // Both ends can report the same connection, so the larger count applies.
    connections: Math.max(sent.connections, received.connections),
    bytes: series.some(({ bytes }) => bytes !== null) ? Math.max(0, sent.bytes, received.bytes) : null,
    /** The average time between buckets with traffic. */
    interval: Math.max(bucketMicros, buckets > 1 ? (last - first) / (buckets - 1) : 0),
    firstEver,
    previousConnections: Math.max(sent.previous, received.previous),
    previousFirst,
    previousLast,
    hasSucceeded: series.some(({ isDropped }) => !isDropped),
    isJob: isJob(from) || isJob(to),
  }
}

const isJob = ({ detail }: MapNode): boolean => detail === 'CronJob' || detail === 'Job'

function failuresOf(context: Context, group: Group, activity: Activity): readonly Failing[] {
  const latest = mainFailureOf(group.series.filter(({ isDropped, lastSeen }) => isDropped && lastSeen !== null))
  if (latest === undefined) return []
  const { state = 'recovered', health } = latest
  const failed = group.series.filter(({ isDropped, isOpened }) => isDropped && !isOpened === !latest.isOpened)
  const totals = totalsOf(group, failed, activity)
  if (totals.last === 0) return []
  const recorded =
    failed.find(
      ({ detail, lastSeen }) => detail?.failure === 'denied' && totals.last - (lastSeen ?? 0) <= currentFailureMicros,
    ) ?? latest
  const { cause, policies } = recordedCauseOf(context, group, failureKindOf(recorded))
  const continues = totals.first - totals.previousLast <= Math.max(currentFailureMicros, 1.5 * totals.interval)
  const start = parseInstant(health?.since ?? '') ?? never
  const span = totals.last - totals.first
  // Extend the span by one average interval, because the last time bucket also has a duration.
  const duration = Math.max(60e6, totals.buckets > 1 ? (span * totals.buckets) / (totals.buckets - 1) : span)
  return [
    {
      ...printConnection({ ...totals, first: Math.min(start, continues ? totals.previousFirst : totals.first) }),
      cause,
      policies: recorded.detail?.rule === undefined ? policies : [recorded.detail.rule],
      perHour: span === 0 ? null : Math.round((10 * totals.connections * hourMicros) / duration) / 10,
      isCurrent: isCurrent(state),
      state,
      ...(health && { health }),
    },
  ]
}

/** A connection is new if it was absent for longer than a usual pause, while flows were being recorded. */
function isNew(one: Totals, { since, until, recordedSince = until }: Activity): boolean {
  if (one.previousLast > 0 || !one.hasSucceeded || (one.isJob && one.firstEver < since)) return false
  const silence = one.first - Math.max(recordedSince, since - (until - since))
  return (
    silence >= Math.min(until - since, 2 * one.interval) && (!one.isJob || one.first - recordedSince > 24 * hourMicros)
  )
}

/**
 * A connection is gone if it is absent from the range, or was regular and then silent for three intervals. Jobs are
 * excluded, because they end by design.
 */
function isGone(one: Totals, { since }: Activity, end: Instant): boolean {
  if (one.isJob || !one.hasSucceeded) return false
  return one.last === 0 ? end - since > currentFailureMicros : one.buckets >= 3 && end - one.last > 3 * one.interval
}

const withLastActivity = (one: Totals): Totals =>
  one.last > 0
    ? one
    : { ...one, connections: one.previousConnections, first: one.previousFirst, last: one.previousLast }

function printConnection({ from, to, port, connections, bytes, first, last }: Totals): TopConnection {
  const endOf = ({ id, namespace, name }: MapNode): End => ({ id, namespace, name })
  return {
    from: endOf(from),
    to: endOf(to),
    port,
    connections,
    bytes,
    firstSeen: printInstant(first),
    lastSeen: printInstant(last),
  }
}
