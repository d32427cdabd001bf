/** Reads the daily totals of a filter in slices, so that no statement keeps the database from ingest for long. */

import type { FlowFilter } from '#flows/filter'
import { type Instant, printDay } from '#flows/instant'
import type { Session } from '../engines/engine'
import { listPartitionDays } from '../schema/partitions'
import { SqlConditions } from './conditions'
import { dailyTotalsSql, exactDays } from './connection-rollup'
import { addFilter, addIndexedFilter, indexScans } from './filter-sql'

/** A row of `connection_sums`. `latest` sorts by time, and ends with the day and the key of a flow. */
export type DailyTotal = readonly [
  key: string,
  latest: string,
  firstSeen: Instant,
  lastSeen: Instant,
  hits: number,
  packets: number | null,
  bytes: number | null,
]

/** One connection can be in several slices of a day. */
export type TotalsSlice = { readonly day: string; readonly totals: readonly DailyTotal[] }

type DayReading = { readonly session: Session; readonly filter: FlowFilter; readonly day: string }

/** Yields the totals of about `sliceRows` flows at a time. The oldest day comes first, because retention moves flows to later days. */
export async function* readDailyTotals(
  session: Session,
  filter: FlowFilter,
  sliceRows: number,
): AsyncGenerator<TotalsSlice, void, undefined> {
  const rolledUp = await exactDays(session, filter)
  const firstDay = filter.since === undefined ? '' : printDay(filter.since)
  for (const day of await listPartitionDays(session)) {
    if (day < firstDay) continue
    const reading = { session, filter, day }
    // The job can have deleted the sums of a day since the start of this read.
    const totals = rolledUp.includes(day) ? await readRollup(reading) : []
    if (totals.length > 0) yield { day, totals }
    else yield* readSlices(reading, sliceRows)
  }
}

function readRollup({ session, filter, day }: DayReading): Promise<readonly DailyTotal[]> {
  const on = conditionsOfDay(day)
  addFilter(on, filter)
  return readTotals(session, `select * from connection_sums f ${on.where}`, on)
}

/** The newest flows come first, because a late report can only move a flow to an earlier time. */
async function* readSlices(reading: DayReading, sliceRows: number): AsyncGenerator<TotalsSlice, void, undefined> {
  const { session, filter, day } = reading
  let before: Instant | undefined
  do {
    const from = await findSliceStart(reading, sliceRows, before)
    const on = conditionsOfDay(day, before)
    addIndexedFilter(on, filter)
    if (from !== undefined) on.add(`f.first_seen >= ${on.instant(from)}`)
    yield { day, totals: await readTotals(session, dailyTotalsSql(on.where), on) }
    before = from
  } while (before !== undefined)
}

function conditionsOfDay(day: string, before?: Instant): SqlConditions {
  const on = new SqlConditions()
  on.add(`f.day = ${on.parameter(day)}::date`)
  if (before !== undefined) on.add(`f.first_seen < ${on.instant(before)}`)
  return on
}

/** Returns undefined if the rest of the day is one slice. It counts the rows that the indexes find, because a slice must read those. */
async function findSliceStart(
  { session, filter, day }: DayReading,
  sliceRows: number,
  before: Instant | undefined,
): Promise<Instant | undefined> {
  const on = conditionsOfDay(day, before)
  const scans = indexScans(on, filter)
  const offset = Math.floor(sliceRows / scans.length)
  const starts = scans.map(
    (scan) =>
      `(select f.first_seen from flows f ${on.where} and ${scan} order by f.first_seen desc offset ${offset} limit 1)`,
  )
  const { rows } = await session.query<{ start: Instant | null }>({
    text: `select max(first_seen) as start from (${starts.join(' union all ')}) starts`,
    values: on.values,
  })
  return rows[0]?.start ?? undefined
}

const micros = (column: string): string => `(date_part('epoch', ${column}) * 1e6)::int8`

/** One JSON text is faster to decode than many rows, and joining its parts is faster than `json_build_array`. */
async function readTotals(session: Session, totalsSql: string, on: SqlConditions): Promise<readonly DailyTotal[]> {
  const counters = ['packets', 'bytes'].map((column) => `coalesce(${column}::text, 'null')`)
  const fields = [
    'to_json(group_key)',
    `'"' || latest || '"'`,
    micros('first_seen'),
    micros('last_seen'),
    'hits',
    ...counters,
  ]
  const { rows } = await session.query<{ totals: string | null }>({
    text: `select string_agg(concat_ws(',', ${fields}), '],[') as totals from (${totalsSql}) totals`,
    values: on.values,
  })
  const text = rows[0]?.totals
  return text ? JSON.parse(`[[${text}]]`) : []
}
