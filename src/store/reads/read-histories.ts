/** Reads the time slots of the dependencies that showed trouble in a range, with their flows. */
import type { FlowHistory } from '#flows/flow-history'
import { signalsFromValues } from '#flows/flow-signals'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { Session } from '../engines/engine'
import { dependencyColumns, slotSeconds, watchRenewalSeconds } from '../ingest/flow-slots-sql'
import { collectSignalsSql, mergeCollectedSignalsSql } from '../ingest/signals-sql'
import { instantSql } from '../owners/pod-rows'
import { microsSql } from './read-activity'
import { flowFromRow, flowRowsByKeys } from './read-flows'

const maxDependencies = 400
const maxFlows = 10_000
/** A dependency with more slots than this is read in wider slots. */
const slotsPerDependency = 1000

type SlotRow = readonly [Instant, Instant, lastOpened: Instant | null, hits: number, signals: (number | null)[] | null]

/** If there are too many, dependencies with failures come before those that are only slow or lossy, and the newest first. */
export async function readHistories(
  session: Session,
  { since, until }: { readonly since: Instant; readonly until: Instant },
): Promise<readonly FlowHistory[]> {
  const watchedSince = since - watchRenewalSeconds * microsPerSecond
  // Planning the main query costs more than this one, which is all that a healthy cluster needs.
  const watched = await session.query({
    name: 'has-watched-dependencies',
    text: `select 1 from watched_dependencies where last_trouble >= ${instantSql(1)} limit 1`,
    values: [watchedSince],
  })
  if (watched.rows.length === 0) return []
  const { rows } = await session.query<{ key: string; slots: string }>({
    text: `with chosen as materialized (
        select ${dependencyColumns}, row_number() over (order by last_failure desc nulls last, last_trouble desc) as rank
        from watched_dependencies where last_trouble >= ${instantSql(3)} order by rank limit ${maxDependencies}
      ), slots as (
        select c.rank, s.*, ${slotSeconds} * ceil(count(*) over (partition by c.rank) / ${slotsPerDependency}.0)::int4 as seconds
        from chosen c cross join lateral (
          select * from flow_slots s where (s.pod_end, s.peer_end, s.is_ingress, s.port) = (c.pod_end, c.peer_end, c.is_ingress, c.port)
            and s.start >= ${instantSql(3)} and s.start < ${instantSql(2)} and s.last_seen >= ${instantSql(1)} offset 0
        ) s
      ), binned as (
        select rank, day, flow_key, min(first_seen) as first, max(last_seen) as last, max(last_opened) as opened, sum(hits) as hits,
          ${collectSignalsSql('signals::text')} as collected
        from slots group by 1, 2, 3, date_bin(seconds * interval '1 second', start, timestamptz 'epoch')
      )
      select day::text || ' ' || flow_key as key, json_agg(json_build_array(${['first', 'last', 'opened'].map(microsSql)}, hits,
        ${mergeCollectedSignalsSql('collected')}))::text as slots
      from binned group by day, flow_key order by min(rank) limit ${maxFlows}`,
    values: [since, until, watchedSince],
  })
  const slots = new Map(rows.map((row) => [row.key, row.slots]))
  return (await flowRowsByKeys(session, [...slots.keys()])).map((row) => ({
    flow: flowFromRow(row),
    slots: (JSON.parse(slots.get(`${row.day} ${row.flow_key}`) ?? '[]') as readonly SlotRow[]).map(
      ([first, last, lastOpened, hits, values]) => ({
        first,
        last,
        lastOpened,
        hits,
        ...(values !== null && { signals: signalsFromValues(values) }),
      }),
    ),
  }))
}
