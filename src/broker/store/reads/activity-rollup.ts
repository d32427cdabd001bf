/** Maintains the activity rollup: one series per workload pair, port and outcome, counted in time buckets. */
import { type Instant, microsPerSecond } from '#flows/instant'
import { withoutTimeout } from '../engines/engine'
import { slotRetentionHours } from '../ingest/flow-slots-sql'
import { collectSignalsSql } from '../ingest/signals-sql'
import type { JobSession } from '../job-lock'
import { instantSql } from '../owners/pod-rows'

export const shortBucketMicros = 300 * microsPerSecond
export const hourMicros = 3600 * microsPerSecond
/** Five-minute buckets are kept long enough to compare a one-day range with the day before it. */
export const shortBucketRetentionMicros = 50 * hourMicros
/** A weekly job still finds the fault of its last run. */
const incidentRetentionMicros = 8 * 24 * hourMicros

/** SQL that removes the flow details which differ between the replicas of a workload, such as the node. */
const seriesDetail = `case when detail #>> '{backend,workload,name}' is null then detail - '{node,service,lookup,wasOpen}'::text[]
  else (detail - '{node,service,lookup,wasOpen}'::text[]) #- '{backend,address}' #- '{backend,name}' end`

/**
 * Common table expressions that add the flows in `ended` to the activity tables. The last, `counted`, has one row per
 * connection and time bucket. It has signals only if parameter 5 is true.
 */
export const activityTablesSql = `fine as (
    select date_bin('5 minutes', seen, timestamptz 'epoch') as start, own_end, peer_end, is_ingress, protocol, port, decision,
      is_correction, ${seriesDetail} as detail, min(address) as address, sum(hits)::int8 as hits, sum(bytes)::int8 as bytes,
      min(seen) as first_seen, max(seen) as last_seen, ${collectSignalsSql('signals', '$5::boolean')} as signals
    from ended where own_end is not null and peer_end is not null and (not is_correction or hits <> 0)
    group by 1, 2, 3, 4, 5, 6, 7, 8, 9
  ), counted as materialized (
    select ('x' || left(encode(sha256(convert_to(
      concat_ws(' ', own_end, peer_end, is_ingress, protocol, port, decision, detail), 'UTF8')), 'hex'), 16))::bit(64)::int8 as series_id, *
    from fine
  ), series as (
    insert into traffic_series as t
    select distinct on (series_id) series_id, own_end, peer_end, is_ingress, protocol, port, decision, detail, address, first_seen,
      (max(last_seen) over (partition by series_id) at time zone 'UTC')::date
    from counted order by series_id, first_seen
    on conflict (series_id) do update set first_seen = least(t.first_seen, excluded.first_seen), last_day = greatest(t.last_day, excluded.last_day)
    where excluded.first_seen < t.first_seen or excluded.last_day > t.last_day
  ), buckets as (
    insert into traffic_buckets as t
    select date_bin(minutes * interval '1 minute', start, timestamptz 'epoch'), series_id, sum(hits), sum(bytes), min(first_seen), max(last_seen), minutes
    from counted, (values (5), (60)) widths(minutes) group by 7, 1, 2 order by 7, 1, 2
    on conflict (minutes, start, series_id) do update set hits = t.hits + excluded.hits,
      bytes = coalesce(t.bytes + excluded.bytes, t.bytes, excluded.bytes),
      first_seen = least(t.first_seen, excluded.first_seen), last_seen = greatest(t.last_seen, excluded.last_seen)
  )`

export async function applyActivityRetention(session: JobSession, now: Instant, flowDays: number): Promise<void> {
  const oldest = flowDays > 0 ? now - flowDays * 24 * hourMicros : 0
  await session.transaction(async (timed) => {
    const inside = await withoutTimeout(timed)
    await inside.query({
      text: `delete from traffic_buckets where (minutes = 5 and start < ${instantSql(1)}) or (minutes = 60 and start < ${instantSql(2)})`,
      values: [Math.max(oldest, now - shortBucketRetentionMicros), oldest],
    })
    await inside.query({
      text: `delete from traffic_series where last_day < (${instantSql(1)} at time zone 'UTC')::date`,
      values: [oldest],
    })
    await inside.query({
      text: `delete from incidents where last_failure < ${instantSql(1)}`,
      values: [now - incidentRetentionMicros],
    })
    for (const table of ['flow_slots where start', 'watched_dependencies where last_trouble'])
      await inside.query({
        text: `delete from ${table} < ${instantSql(1)}`,
        values: [now - slotRetentionHours * hourMicros],
      })
  })
}
