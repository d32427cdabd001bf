/** Aggregates flows that policies cannot distinguish: those between pods of the same workload and labels. */

import { errorCodeOf, Failure } from '#base/failure'
import type { FlowFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { Engine } from '../engines/engine'
import { SqlConditions } from './conditions'
import { connectionSource } from './connection-rollup'
import { streamPages } from './paging'
import { type FlowRow, flowColumns, flowFromRow, readFlows } from './read-flows'

/** A million flows usually give about 10,000 connections. Beyond this limit, aggregation costs too much memory. */
const maxConnections = 20_000

/**
 * Yields one row per connection, with combined hits and times. Falls back to the equivalent unaggregated rows when
 * aggregation is too large or slow, and on the single-threaded embedded database.
 */
export async function* streamConnections(
  engine: Engine,
  filter: FlowFilter,
): AsyncGenerator<readonly StoredFlow[], void, undefined> {
  const added = engine.kind === 'postgres' ? await addUp(engine, filter) : undefined
  if (added === undefined) yield* streamPages((page) => readFlows(engine, filter, page))
  else yield added
}

type AddedRow = FlowRow & {
  readonly all_hits: number
  readonly all_packets: number | null
  readonly all_bytes: number | null
  readonly all_days: string
  /** Pairs such as `2026-07-23=900`, separated by spaces. A date can repeat. */
  readonly daily_bytes: string | null
  readonly first: Instant
  readonly last: Instant
}

/** Returns undefined if there are too many connections or the statement times out. */
async function addUp(engine: Engine, filter: FlowFilter): Promise<readonly StoredFlow[] | undefined> {
  const conditions = new SqlConditions()
  const tables = await connectionSource(engine, conditions, filter)
  try {
    const { rows } = await engine.query<AddedRow>({
      text: `with ${tables}, added as materialized (
          select max(latest) as one, sum(hits)::int8 as hits, min(first_seen) as first, max(last_seen) as last,
            sum(packets)::int8 as packets, sum(bytes)::int8 as bytes, string_agg(distinct day::text, ' ') as days,
            string_agg((last_seen at time zone 'UTC')::date::text || '=' || bytes::text, ' ')
              filter (where peer_namespace is null and bytes > 0) as daily_bytes
          from sums group by group_key limit ${maxConnections + 1}
        ), found as materialized (
          select f.*, a.hits as all_hits, a.first, a.last, a.packets as all_packets, a.bytes as all_bytes, a.days as all_days,
            case when f.direction = 'EGRESS' then a.daily_bytes end as daily_bytes
          from added a join flows f on f.day = left(right(a.one, 46), 10)::date and f.flow_key = right(a.one, 36)::uuid
        )
        select ${flowColumns}, f.all_hits, f.first, f.last, f.all_packets, f.all_bytes, f.all_days, f.daily_bytes from found f`,
      values: conditions.values,
    })
    if (rows.length > maxConnections) return undefined
    return rows.map((row) => ({
      ...(row.all_days.includes(' ') && { days: row.all_days.split(' ') }),
      ...(row.all_days.includes(' ') && row.daily_bytes !== null && { dailyBytes: parseDailyBytes(row.daily_bytes) }),
      ...flowFromRow({
        ...row,
        hits: row.all_hits,
        packets: row.all_packets,
        bytes: row.all_bytes,
        signals: null,
        first_seen: row.first,
        last_seen: row.last,
      }),
    }))
  } catch (error) {
    if (error instanceof Failure && errorCodeOf(error.cause) === '57014') return undefined
    throw error
  }
}

function parseDailyBytes(pairs: string): Readonly<Record<string, number>> {
  const byDate: Record<string, number> = {}
  for (const pair of pairs.split(' ')) {
    const [date = '', bytes] = pair.split('=')
    byDate[date] = (byDate[date] ?? 0) + Number(bytes)
  }
  return byDate
}
