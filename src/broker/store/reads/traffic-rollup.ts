/** The map's rollup: the flows of each busy day, summed by edge. Quiet days are summed on request. */

import type { FlowFilter } from '#flows/filter'
import { type Instant, microsPerSecond, printDay } from '#flows/instant'
import { arrayLiteral, type Engine, type Session, withoutTimeout } from '../engines/engine'
import { type JobResult, runWithJobLock } from '../job-lock'
import { instantSql } from '../owners/pod-rows'
import { otherDaysSql } from '../schema/partitions'
import { SqlConditions } from './conditions'
import { hasOlderSumsSql, rollUpConnections } from './connection-rollup'
import { addFilter, addIndexedFilter } from './filter-sql'

const busyDayRows = 50_000
/** After summarizing a day, the job pauses for this multiple of the time that it took. */
const pauseFactor = 20
/** Shorter time ranges are about recent traffic, so they read the flows and not the daily summaries. */
const minRangeMicros = 3 * 3600 * microsPerSecond

export function rollUpTraffic(
  engine: Engine,
  now: Instant,
  minRows = busyDayRows,
): Promise<JobResult<{ readonly days: number }>> {
  return runWithJobLock(engine, 'sum-traffic', async (session) => {
    const { rows } = await session.query<{ day: string; version: number; summed_at: Instant | null }>({
      text: `select day, version, summed_at from traffic_days t
        where (version > summed_version or ${hasOlderSumsSql}) and due_at <= ${instantSql(1)} order by day desc`,
      values: [now],
    })
    let days = 0
    for (const { day, version, summed_at } of rows) {
      const beyond = await session.query({
        text: `select 1 from flows where day = $1::date offset ${minRows} limit 1`,
        values: [day],
      })
      const isBusy = summed_at !== null || beyond.rows.length > 0
      await session.transaction(async (inside) => {
        const started = performance.now()
        if (isBusy) await sumDay(await withoutTimeout(inside), day, day < printDay(now))
        await inside.query({
          text: `update traffic_days set summed_version = $2::int8, summed_at = ${instantSql(3)}, due_at = ${instantSql(4)} where day = $1::date`,
          values: [
            day,
            version,
            isBusy ? now : null,
            now + Math.round((performance.now() - started) * 1000 * pauseFactor),
          ],
        })
      })
      days += Number(isBusy)
    }
    return { days }
  })
}

async function sumDay(session: Session, day: string, isPast: boolean): Promise<void> {
  await session.query({ text: 'delete from traffic_sums where day = $1::date', values: [day] })
  await session.query({ text: 'delete from connection_sums where day = $1::date', values: [day] })
  if (isPast) await rollUpConnections(session, day)
  await session.query({ text: `insert into traffic_sums ${sumFlowsSql('where f.day = $1::date')}`, values: [day] })
}

export type TrafficSource = {
  /** SQL common table expressions. The last one is `sums`, with the columns of `traffic_sums`. */
  readonly tables: string
  readonly conditions: SqlConditions
  /** Set if the daily summaries lack flows that arrived after this time. */
  readonly asOf: Instant | undefined
}

export async function trafficSource(session: Session, filter: Required<FlowFilter>): Promise<TrafficSource> {
  const days = fitsRollup(filter) ? await summedDays(session, filter.since) : []
  const conditions = new SqlConditions()
  addIndexedFilter(conditions, filter)
  const summed = `${conditions.parameter(arrayLiteral(days.map(({ day }) => day)))}::date[]`
  const fromFlows = sumFlowsSql(`${conditions.where} and ${otherDaysSql(days.map(({ day }) => day))}`)
  const rollup = new SqlConditions(conditions.values)
  rollup.add(`f.day = any(${summed})`)
  if (days.length > 0) addFilter(rollup, filter)
  return {
    tables: `live as materialized (${fromFlows}), sums as (select * from live union all select * from traffic_sums f ${rollup.where})`,
    conditions,
    asOf: days.findLast(({ is_behind }) => is_behind)?.summed_at,
  }
}

type SummedDay = { readonly day: string; readonly summed_at: Instant; readonly is_behind: boolean }

async function summedDays(session: Session, since: Instant): Promise<readonly SummedDay[]> {
  const { rows } = await session.query<SummedDay>({
    text: 'select day, summed_at, version > summed_version as is_behind from traffic_days where summed_at is not null and day >= $1::date order by day',
    values: [printDay(since)],
  })
  return rows
}

function fitsRollup({ since, until, terms }: Required<FlowFilter>): boolean {
  return (
    until - since >= minRangeMicros &&
    terms.every(({ anyOf }) =>
      anyOf.every(
        (one) =>
          one.field === 'decision' || one.field === 'protocol' || (one.field === 'namespace' && one.side === 'either'),
      ),
    )
  )
}

/** Rows that retention carried over from an earlier day are summed separately, so a time filter can exclude them. */
function sumFlowsSql(where: string): string {
  const distinct = (list: string): string =>
    `case when cardinality(${list}) <= 2 then ${list} else array(select distinct unnest(${list}) limit 20) end as ${list}`
  return `with grouped as materialized (
      select f.day, f.pod_end, f.peer_end, f.direction = 'INGRESS' as is_ingress, f.protocol,
        coalesce(case f.direction when 'INGRESS' then f.own_port else f.peer_port end, 0) as port, f.decision,
        case when f.pod_end is null then coalesce(f.pod_namespace, '') || '/' || f.pod_name end as own_name,
        f.detail - '{node,rule,lookup,wasOpen}'::text[] as detail,
        coalesce(f.peer_kind, f.inferred_kind, '') in ('pod', 'service') as is_inside, f.pod_namespace, f.peer_namespace,
        case when f.peer_kind is null and (f.peer_range <> 'internet' or f.peer_outcome = 'rejected') then f.peer_ip end as unowned_ip,
        (f.last_seen at time zone 'UTC') < f.day as is_carried,
        array_agg(f.pod_ip) as own_ips, array_agg(f.peer_ip) as peer_ips,
        sum(f.hits)::float8 as hits, sum(f.bytes)::float8 as bytes, min(f.first_seen) as first_seen, max(f.last_seen) as last_seen
      from flows f ${where} group by 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14
    )
    select day, pod_end, peer_end, is_ingress, protocol, port, decision, own_name, detail, is_inside, pod_namespace, peer_namespace,
      ${distinct('own_ips')}, ${distinct('peer_ips')}, hits, bytes, first_seen, last_seen from grouped`
}
