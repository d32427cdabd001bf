/** Aggregates the observations from ingest into edges between workloads, and reads them by day and hour. */

import { workloadOf } from '#flows/file/row'
import { type Instant, printDay } from '#flows/instant'
import type { PeerKind } from '#flows/ip-owner'
import type { Edge, EdgeEndpoint } from '#wire/edge-record'
import { arrayLiteral, type Engine } from '../engines/engine'
import { observationsSql } from '../ingest/edge-batch-sql'
import { mergeCollectedSignalsSql } from '../ingest/signals-sql'
import { type JobSession, runWithJobLock } from '../job-lock'
import { internEdgeEndpoints } from '../name-sets'
import type { EdgeQuery, JobResult, Page, PageRequest } from '../store'
import { activityTablesSql } from './activity-rollup'
import { SqlConditions } from './conditions'
import { limitOf, pageOf, readCursor } from './paging'
import { type ActivityJson, activityJsonSql, parseActivity } from './read-activity'
import type { ActivityListener } from './traffic-store'

const hours = Array.from({ length: 24 }, (_, hour) => hour + 1)
const chunkObservations = 20_000

/** Aggregates the batches that ingest has appended since the last run. */
export function aggregateEdges(
  engine: Engine,
  listeners: readonly ActivityListener[] = [],
): Promise<JobResult<{ readonly folded: number }>> {
  return runWithJobLock(engine, 'fold-edges', async (session) => {
    for (let folded = 0; ;) {
      const { rows } = await session.query<Waiting>({ text: waitingText })
      if (rows.length === 0) return { folded }
      const ids = arrayLiteral(rows.map(({ batch_id }) => batch_id))
      const unknownEnds = rows.some(({ has_strangers }) => has_strangers)
        ? await nameUnknownEnds(session, ids)
        : noUnknownEnds
      const added = await session.query<ActivityJson>({
        text: foldText,
        values: [ids, ...unknownEnds, listeners.length > 0],
      })
      for (const listener of listeners) listener(parseActivity(added.rows[0]))
      const taken = rows.reduce((sum, { sightings }) => sum + sightings, 0)
      folded += taken
      // Stop at a short chunk. Under continuous ingest the queue is never empty, and the next run takes the rest.
      if (taken < chunkObservations) return { folded }
    }
  })
}

type Waiting = { readonly batch_id: number; readonly has_strangers: boolean; readonly sightings: number }

/** Selects the oldest batches, up to a fixed number of observations, and always at least one batch. */
const waitingText = `select batch_id, has_strangers, sightings
  from (
    select *, sum(sightings) over (order by batch_id) - sightings as before
    from (select batch_id, has_strangers, sightings from edge_batches order by batch_id limit ${chunkObservations}) oldest
  ) counted where before < ${chunkObservations}`

/**
 * Deletes and aggregates in one statement, so that each observation counts once even after a crash. The hours array has
 * one element until a second hour is seen, then 24. That saves two thirds of the space for short-lived edges.
 */
const foldText = `with taken as (
    delete from edge_batches where batch_id = any($1::int8[]) returning *
  ), sightings as (
    ${observationsSql('taken')}
  ), ended as (
    select s.*, coalesce(s.pod_end, stranger.end_id) as own_end, s.seen at time zone 'UTC' as at
    from sightings s left join unnest($2::text[], $3::text[], $4::int4[]) stranger(namespace, name, end_id)
      on s.pod_end is null and stranger.name = s.pod_name and stranger.namespace is not distinct from s.pod_namespace
  ), ${activityTablesSql}, hourly as (
    select at::date as day, case when is_ingress then peer_end else own_end end as from_end,
      case when is_ingress then own_end else peer_end end as to_end, protocol, port, decision, is_ingress,
      date_part('hour', at)::int + 1 as hour, sum(hits)::int8 as hits, min(seen) as first_seen, max(seen) as last_seen
    from ended group by 1, 2, 3, 4, 5, 6, 7, 8
  ), daily as (
    select day, from_end, to_end, protocol, port, decision, is_ingress, min(hour) as first_hour, max(hour) as last_hour,
      sum(hits)::int8 as hits, array_agg(hits) as each_hits, array_agg(hour) as each_hour, min(first_seen) as first_seen, max(last_seen) as last_seen
    from hourly group by 1, 2, 3, 4, 5, 6, 7
  ), changed as (
    insert into traffic_days as t (day) select distinct day from daily order by 1 on conflict (day) do update set version = t.version + 1
  ), folded as (
  insert into edges as e (day, from_end, to_end, protocol, port, decision, is_ingress, hits_by_hour, first_seen, last_seen)
  select day, from_end, to_end, protocol, port, decision, is_ingress,
    case when first_hour = last_hour then array_fill(hits, array[1], array[first_hour])
      else array(select coalesce(each_hits[array_position(each_hour, one)], 0) from generate_series(1, 24) one) end,
    first_seen, last_seen
  from daily order by 1, 2, 3, 4, 5, 6, 7
  on conflict (day, from_end, to_end, protocol, port, decision, is_ingress) do update set
    hits_by_hour = case when array_dims(e.hits_by_hour) = array_dims(excluded.hits_by_hour) and cardinality(e.hits_by_hour) = 1
      then array_fill(e.hits_by_hour[array_lower(e.hits_by_hour, 1)] + excluded.hits_by_hour[array_lower(e.hits_by_hour, 1)],
        array[1], array[array_lower(e.hits_by_hour, 1)])
      else array[${hours.map((hour) => `coalesce(e.hits_by_hour[${hour}], 0) + coalesce(excluded.hits_by_hour[${hour}], 0)`).join(', ')}] end,
    first_seen = least(e.first_seen, excluded.first_seen), last_seen = greatest(e.last_seen, excluded.last_seen)
  ), activity as (
    select *, own_end as pod_end, 1 as buckets, first_seen as first_ever, 0 as previous_hits, null::timestamptz as previous_first,
      null::timestamptz as previous_last, ${mergeCollectedSignalsSql('signals')} as signal_values
    from counted where $5::boolean and not is_correction
  ) ${activityJsonSql}`

/** Parallel arrays of namespaces, names and edge end IDs. */
type ForeignEntries = readonly [string, string, string]
const noUnknownEnds: ForeignEntries = ['{}', '{}', '{}']

/** Creates `edge_ends` rows, by name, for pods that appear in flows but were never reported. */
async function nameUnknownEnds(session: JobSession, batches: string): Promise<ForeignEntries> {
  const { rows } = await session.query<{ namespace: string | null; name: string }>({
    text: `select distinct pod_namespace as namespace, pod_name as name
      from (${observationsSql('edge_batches where batch_id = any($1::int8[]) and has_strangers')}) s where pod_end is null`,
    values: [batches],
  })
  const ends = await internEdgeEndpoints(
    session,
    rows.map((row) => ({ kind: 'pod', workload: null, ...row })),
  )
  return [
    arrayLiteral(rows.map(({ namespace }) => namespace)),
    arrayLiteral(rows.map(({ name }) => name)),
    arrayLiteral(ends),
  ]
}

type EdgeRow = {
  readonly from_end: number
  readonly to_end: number
  readonly protocol: string
  readonly port: number
  readonly decision: string
  readonly is_ingress: boolean
  readonly hits: number
  readonly first_seen: Instant
  readonly last_seen: Instant
} & EndRow<'from'> &
  EndRow<'to'>

type EndRow<Side extends string> = {
  readonly [Column in `${Side}_kind`]: PeerKind | 'internet' | 'private-network' | 'unattributed'
} & {
  readonly [Column in `${Side}_namespace` | `${Side}_workload_kind` | `${Side}_workload_name` | `${Side}_name`]:
    | string
    | null
}

const orderColumns = ['from_end', 'to_end', 'protocol', 'port', 'decision', 'is_ingress'] as const
const orderParts = ['small', 'small', 'text', 'small', 'text', 'flag'] as const

/** Uses whole hours, starting with the one that contains `since`. */
export async function readEdges(engine: Engine, query: EdgeQuery, page: PageRequest): Promise<Page<Edge>> {
  const limit = limitOf(page)
  const conditions = new SqlConditions()
  const [since, until] = [conditions.instant(query.since), conditions.instant(query.until)]
  conditions.add(
    `e.day between ${conditions.parameter(printDay(query.since))}::date and ${conditions.parameter(printDay(query.until))}::date`,
  )
  conditions.add(`e.last_seen >= date_trunc('hour', ${since}) and e.first_seen < ${until}`)
  addEdgeFilter(conditions, query)
  const place = readCursor(page.cursor, orderParts)
  if (place !== undefined) {
    const [from, to, protocol, port, decision, isIngress] = place.map((part) => conditions.parameter(part))
    const columns = orderColumns.map((column) => `e.${column}`).join(', ')
    conditions.add(
      `(${columns}) > (${from}::int4, ${to}::int4, ${protocol}::text, ${port}::int4, ${decision}::text, ${isIngress}::boolean)`,
    )
  }
  const low = `case when e.day = (${since} at time zone 'UTC')::date then extract(hour from ${since} at time zone 'UTC')::int + 1 else 1 end`
  const high = `case when e.day = (${until} at time zone 'UTC')::date then extract(hour from (${until} - interval '1 microsecond') at time zone 'UTC')::int + 1 else 24 end`
  const { rows } = await engine.query<EdgeRow>({
    text: `with summed as (
        select ${orderColumns.map((column) => `e.${column}`).join(', ')},
          sum((select sum(h) from unnest(e.hits_by_hour[${low}:${high}]) h))::bigint as hits,
          min(e.first_seen) as first_seen, max(e.last_seen) as last_seen
        from edges e ${conditions.where} group by ${orderColumns.join(', ')}
      ), shown as (select * from summed where hits > 0 order by ${orderColumns.join(', ')} limit ${limit + 1})
      select shown.*, ${endColumns('from')}, ${endColumns('to')} from shown
      join edge_ends from_ends on from_ends.end_id = shown.from_end join edge_ends to_ends on to_ends.end_id = shown.to_end
      order by ${orderColumns.map((column) => `shown.${column}`).join(', ')}`,
    values: conditions.values,
  })
  return pageOf(rows, limit, { row: readEdge, place: (row) => orderColumns.map((column) => row[column]) })
}

function addEdgeFilter(conditions: SqlConditions, { decision, namespaces, visibleNamespaces }: EdgeQuery): void {
  conditions.equal('e.decision', decision?.toUpperCase())
  for (const list of [namespaces, visibleNamespaces]) {
    if (list === undefined) continue
    const inside = `select end_id from edge_ends where namespace = any(${conditions.parameter(arrayLiteral(list))}::text[])`
    conditions.add(`(e.from_end in (${inside}) or e.to_end in (${inside}))`)
  }
}

/** Counts the edges last seen before the range. They can still be in use, because some senders report a flow only once. */
export async function countOlderEdges(engine: Engine, query: EdgeQuery): Promise<number> {
  const conditions = new SqlConditions()
  addEdgeFilter(conditions, query)
  conditions.add('0 < any(e.hits_by_hour)')
  const { rows } = await engine.query<{ count: number }>({
    text: `select count(*) from (
        select case when is_ingress then to_end else from_end end as own_end from edges e ${conditions.where}
        group by ${orderColumns.join(', ')} having max(last_seen) < date_trunc('hour', ${conditions.instant(query.since)})
      ) older where own_end in (select end_id from pods where not is_dead)`,
    values: conditions.values,
  })
  return rows[0]?.count ?? 0
}

function endColumns(side: 'from' | 'to'): string {
  const columns = ['kind', 'namespace', 'workload_kind', 'workload_name', 'name']
  return columns.map((column) => `${side}_ends.${column} as ${side}_${column}`).join(', ')
}

function readEdge(row: EdgeRow): Edge {
  return {
    from: readEnd(row.from_kind, row.from_namespace, row.from_name, [row.from_workload_kind, row.from_workload_name]),
    to: readEnd(row.to_kind, row.to_namespace, row.to_name, [row.to_workload_kind, row.to_workload_name]),
    protocol: row.protocol,
    port: row.port,
    decision: row.decision,
    observedAt: row.is_ingress ? 'to' : 'from',
    hits: row.hits,
    firstSeen: row.first_seen,
    lastSeen: row.last_seen,
  }
}

function readEnd(
  kind: EdgeEndpoint['kind'],
  namespace: string | null,
  name: string | null,
  [workloadKind, workloadName]: readonly [string | null, string | null],
): EdgeEndpoint {
  return { kind, namespace, workload: workloadOf(workloadKind, workloadName), name }
}
