/** Reads the activity rollup: totals per series for a range and the period before it, and five-minute buckets. */
import { badArgument } from '#base/failure'
import { signalsFromValues } from '#flows/flow-signals'
import type { Instant } from '#flows/instant'
import type { Activity, ActivitySeries } from '#query/map/top-connections'
import type { TrafficEndpoint } from '#query/map/traffic-total'
import type { Session } from '../engines/engine'
import { hourMicros, shortBucketMicros, shortBucketRetentionMicros } from './activity-rollup'
import { SqlConditions } from './conditions'
import { addFilter } from './filter-sql'
import type { TrafficFilter, TrafficHour } from './traffic-store'

type Text = string | null
/** `end` is set if the requested range ends inside the last bucket. */
type Range = { readonly since: Instant; readonly until: Instant; readonly end?: Instant | undefined }
export type EndpointRow = readonly [
  id: number,
  kind: TrafficEndpoint['kind'],
  namespace: Text,
  workloadKind: Text,
  workloadName: Text,
  name: Text,
]
type SeriesRow = readonly [
  own: number,
  peer: number,
  isIngress: boolean,
  protocol: string,
  port: number,
  isDropped: boolean,
  detail: ActivitySeries['detail'],
  address: Text,
  connections: number,
  bytes: number | null,
  buckets: number,
  firstSeen: Instant | null,
  lastSeen: Instant | null,
  firstEver: Instant,
  previousConnections: number,
  previousFirst: Instant | null,
  previousLast: Instant | null,
  signals: readonly (number | null)[] | null,
]
export type ActivityJson = { readonly series: Text; readonly ends: Text }

export const unattributedEndpoint: TrafficEndpoint = {
  kind: 'unattributed',
  namespace: null,
  workload: null,
  name: null,
}
export const microsSql = (time: string): string => `(date_part('epoch', ${time}) * 1e6)::int8`

const workloadFields = ['namespace', 'workload', 'port', 'protocol', 'decision', 'direction']
const isWorkloadFilter = ({ terms }: TrafficFilter): boolean =>
  terms.every(({ anyOf }) => anyOf.every(({ field }) => workloadFields.includes(field)))

/** The activity table with the column names of `flows`, so that flow filters apply to it. */
const seriesSql = `(
  select s.*, case when s.is_ingress then 'INGRESS' else 'EGRESS' end as direction, s.port as own_port, s.port as peer_port,
    o.namespace as pod_namespace, o.workload_kind as pod_workload_kind, o.workload_name as pod_workload_name, p.kind as peer_kind,
    p.namespace as peer_namespace, p.workload_kind as peer_workload_kind, p.workload_name as peer_workload_name
  from traffic_series s left join edge_ends o on o.end_id = s.pod_end left join edge_ends p on p.end_id = s.peer_end
) f`

/** Selects the table `activity` as two JSON values, which are much faster to decode than thousands of rows. */
export const activityJsonSql = `select (
    select json_agg(json_build_array(pod_end, peer_end, is_ingress, protocol, port, decision = 'DROP', detail, address, hits, bytes, buckets,
      ${['first_seen', 'last_seen', 'first_ever'].map(microsSql).join(', ')},
      previous_hits, ${microsSql('previous_first')}, ${microsSql('previous_last')}, signal_values))::text from activity
  ) as series, (
    select json_agg(json_build_array(end_id, kind, namespace, workload_kind, workload_name, name))::text
    from edge_ends where end_id in (select pod_end from activity union select peer_end from activity)
  ) as ends`

export async function readActivity(session: Session, filter: TrafficFilter, now: Instant): Promise<Activity> {
  if (!isWorkloadFilter(filter))
    throw badArgument(
      'This query supports only the namespace, workload, port, protocol, verdict and direction filters.',
    )
  const range = alignRange(filter, now)
  const end = filter.until < Math.min(now, range.until) ? filter.until : undefined
  const length = range.until - range.since
  const previous = { since: alignDown(range.since - length, now), until: range.since }
  const [series, recordedSince, newest] = await Promise.all([
    readSeries(session, filter, { ...range, end }, previous),
    readRecordedSince(session),
    readNewestFlowTime(session),
  ])
  const isComplete = recordedSince !== undefined && recordedSince <= range.since
  const upgradedAt = isComplete ? undefined : await readUpgradeTime(session, range)
  const bucketMicros = usesHours(range) ? hourMicros : shortBucketMicros
  return { since: range.since, until: end ?? range.until, series, recordedSince, newest, upgradedAt, bucketMicros }
}

/** Reads exact counts from the activity tables. Undefined if those tables cannot answer for this filter or time range. */
export async function readExactCounts(
  session: Session,
  filter: TrafficFilter,
  now: Instant,
): Promise<readonly ActivitySeries[] | undefined> {
  if (!(await canAnswer(session, filter))) return undefined
  const range = alignRange(filter, now, filter.until)
  return readSeries(session, filter, range, { since: range.since, until: range.since })
}

export async function readShortBuckets(
  session: Session,
  filter: TrafficFilter,
  now: Instant,
): Promise<readonly TrafficHour[] | undefined> {
  if (filter.since < now - shortBucketRetentionMicros || !(await canAnswer(session, filter))) return undefined
  const on = new SqlConditions()
  addFilter(on, { terms: filter.terms })
  on.add(`b.minutes = 5 and b.start >= ${on.instant(filter.since)} and b.start < ${on.instant(filter.until)}`)
  // Both pods can report the same connection, so the larger of the two counts is used.
  const total = (where: string): string => {
    const sum = (side: string): string => `coalesce(sum(b.hits) filter (where ${where} and ${side}), 0)`
    const isInside = `f.peer_kind in ('pod', 'service')`
    return `greatest(0, greatest(${sum(`${isInside} and f.is_ingress`)}, ${sum(`${isInside} and not f.is_ingress`)}) + ${sum(`not ${isInside}`)})::int8`
  }
  const { rows } = await session.query<TrafficHour>({
    text: `select b.start as hour, ${total('true')} as connections, ${total(`f.decision = 'DROP'`)} as dropped
      from traffic_buckets b join ${seriesSql} using (series_id) ${on.where} group by 1`,
    values: on.values,
  })
  return rows
}

export async function readNewestFlowTime(session: Session): Promise<Instant | undefined> {
  const { rows } = await session.query<{ time: Instant | null }>({
    name: 'newest-flow-time',
    text: `select max(last_seen) as time from traffic_buckets
      where minutes = 60 and start = (select max(start) from traffic_buckets where minutes = 60)`,
  })
  return rows[0]?.time ?? undefined
}

/**
 * The time from which the activity tables are complete. A flow that arrives late does not move it back past flows that the
 * tables lack.
 */
async function readRecordedSince(session: Session): Promise<Instant | undefined> {
  const { rows } = await session.query<{ time: Instant | null }>({
    name: 'activity-recorded-since',
    text: `select greatest(min(first_seen), (select max(since) from activity_start)) as time from traffic_buckets
      where minutes = 60 and start = (select min(start) from traffic_buckets where minutes = 60) having count(*) > 0`,
  })
  return rows[0]?.time ?? undefined
}

/** When the activity tables start, if the range has flows from before. */
async function readUpgradeTime(session: Session, { since, until }: Range): Promise<Instant | undefined> {
  const on = new SqlConditions()
  const from = on.instant(since)
  const { rows } = await session.query<{ since: Instant }>({
    text: `select a.since from activity_start a where a.since > ${from} and exists (
      select from edges where day >= (${from} at time zone 'UTC')::date and last_seen >= ${from}
        and first_seen < least(a.since, ${on.instant(until)}))`,
    values: on.values,
  })
  return rows[0]?.since
}

/** Whether the activity tables cover the filter and its time range. Flows from before those tables existed are only in `edges`. */
async function canAnswer(session: Session, filter: TrafficFilter): Promise<boolean> {
  const start = isWorkloadFilter(filter) ? await readRecordedSince(session) : undefined
  if (start === undefined || start <= filter.since) return start !== undefined
  const on = new SqlConditions()
  const since = on.instant(filter.since)
  const { rows } = await session.query({
    text: `select 1 from edges where day >= (${since} at time zone 'UTC')::date and last_seen >= ${since} and first_seen < ${on.instant(start)} limit 1`,
    values: on.values,
  })
  return rows.length === 0
}

const widthAt = (time: Instant, now: Instant): number =>
  time < now - shortBucketRetentionMicros + hourMicros ? hourMicros : shortBucketMicros
const alignDown = (time: Instant, now: Instant): Instant => Math.floor(time / widthAt(time, now)) * widthAt(time, now)
const usesHours = ({ since, until }: Range): boolean =>
  until - since > 3 * hourMicros || (since % hourMicros === 0 && until % hourMicros === 0)

function alignRange(filter: Range, now: Instant, end = Math.min(filter.until, now + 1)): Range {
  const since = alignDown(filter.since, now)
  return { since, until: Math.max(since, Math.ceil(end / widthAt(end, now)) * widthAt(end, now)) }
}

/** Hourly buckets for the whole hours of a long range, and five-minute buckets for the rest. */
function totalsSql(on: SqlConditions, range: Range): string {
  const { since, until } = range
  const [first, last] = usesHours(range)
    ? [Math.ceil(since / hourMicros) * hourMicros, Math.floor(until / hourMicros) * hourMicros]
    : [until, until]
  const parts = [
    { minutes: 5, from: since, to: first },
    { minutes: 60, from: first, to: last },
    { minutes: 5, from: last, to: until },
  ]
    .filter(({ minutes, from, to }) => from < to || (minutes === 60 && since === until))
    .map(
      ({ minutes, from, to }) =>
        `select * from traffic_buckets where minutes = ${minutes} and start >= ${on.instant(from)} and start < ${on.instant(to)}`,
    )
  const buckets = parts.join(' union all ')
  return `select series_id, sum(hits::float8) as hits, sum(bytes::float8) as bytes, count(*) as buckets, min(first_seen) as first_seen, max(last_seen) as last_seen
    from (${range.end === undefined ? buckets : cutSql(buckets, on.instant(range.end))}) b
    group by 1 having sum(hits::float8) > 0 or (sum(hits::float8) = 0 and sum(bytes::float8) > 0)`
}

/** Leaves out what began after `end`. Traffic that continued across it counts with its share of the time. */
function cutSql(buckets: string, end: string): string {
  return `select series_id, ceil(hits * share) as hits, ceil(bytes * share) as bytes, first_seen, least(last_seen, ${end}) as last_seen
    from (${buckets}) whole, lateral (select case when last_seen <= ${end} then 1
      else date_part('epoch', ${end} - first_seen) / nullif(date_part('epoch', last_seen - first_seen), 0) end as share) s
    where first_seen < ${end}`
}

async function readSeries(
  session: Session,
  { terms }: TrafficFilter,
  range: Range,
  previous: Range,
): Promise<readonly ActivitySeries[]> {
  const on = new SqlConditions()
  addFilter(on, { terms })
  const { rows } = await session.query<ActivityJson>({
    text: `with activity as materialized (
        select f.pod_end, f.peer_end, f.is_ingress, f.protocol, f.port, f.decision, f.detail, f.address, f.first_seen as first_ever,
          coalesce(c.hits, 0) as hits, c.bytes, coalesce(c.buckets, 0) as buckets, c.first_seen, c.last_seen,
          coalesce(p.hits, 0) as previous_hits, p.first_seen as previous_first, p.last_seen as previous_last, null::int8[] as signal_values
        from (${totalsSql(on, range)}) c full join (${totalsSql(on, previous)}) p using (series_id)
        join ${seriesSql} using (series_id) ${on.where}
      ) ${activityJsonSql}`,
    values: on.values,
  })
  return parseActivity(rows[0])
}

export function parseActivity(json: ActivityJson | undefined): readonly ActivitySeries[] {
  const ends = parseEndpointRows(JSON.parse(json?.ends ?? '[]'))
  const rows: readonly SeriesRow[] = JSON.parse(json?.series ?? '[]')
  return rows.map(
    ([
      own,
      peer,
      isIngress,
      protocol,
      port,
      isDropped,
      detail,
      address,
      connections,
      bytes,
      buckets,
      firstSeen,
      lastSeen,
      firstEver,
      previousConnections,
      previousFirst,
      previousLast,
      signals,
    ]) => ({
      own: ends.get(own) ?? unattributedEndpoint,
      peer: ends.get(peer) ?? unattributedEndpoint,
      ownAddresses: [],
      peerAddresses: address === null ? [] : [address],
      isIngress,
      protocol,
      port,
      isDropped,
      detail,
      connections,
      bytes,
      buckets,
      firstSeen,
      lastSeen,
      firstEver,
      previousConnections,
      previousFirst,
      previousLast,
      ...(signals !== null && { signals: signalsFromValues(signals) }),
    }),
  )
}

export function parseEndpointRows(rows: readonly EndpointRow[]): ReadonlyMap<number | null, TrafficEndpoint> {
  return new Map(
    rows.map(([id, kind, namespace, workloadKind, workloadName, name]) => [
      id,
      {
        kind,
        namespace,
        workload: workloadKind && workloadName ? { kind: workloadKind, name: workloadName } : null,
        name,
      },
    ]),
  )
}
