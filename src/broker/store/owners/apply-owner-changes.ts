/** Applies newly reported pods and Services to the flows, of any age, that were stored without them. */

import { arrayLiteral, type Engine, type Session, withoutTimeout } from '../engines/engine'
import { moveEdgesSql } from '../ingest/edge-batch-sql'
import { mergeFlowsSql, valueColumns } from '../ingest/merge-flows-sql'
import { runWithJobLock } from '../job-lock'
import type { JobResult } from '../store'
import { chosenIpOwnerSql, flowKeySql, resolvedPeerColumns } from './ip-owner-sql'

const changesAtOnce = 100

export async function queueOwnerChange(
  session: Session,
  addresses: readonly string[],
  podName: string | null,
): Promise<void> {
  await session.query({
    text: 'insert into owner_changes (addresses, pod_name) values ($1::text[], $2)',
    values: [arrayLiteral(addresses), podName],
  })
}

/** Updates stored flows after an IP's owner changed. It shares the lock of the late resolution job, which rewrites the same rows. */
export function applyOwnerChanges(engine: Engine): Promise<JobResult<{ readonly changes: number }>> {
  return runWithJobLock(engine, 'late-resolve', async (session) => {
    for (let changes = 0; ;) {
      const taken = await session.transaction(async (inside) => reviewSome(await withoutTimeout(inside)))
      changes += taken
      if (taken < changesAtOnce) return { changes }
    }
  })
}

async function reviewSome(session: Session): Promise<number> {
  const { rows } = await session.query<{ addresses: string[]; pod_name: string | null }>({
    text: `delete from owner_changes where change_id = any(array(select change_id from owner_changes order by 1 limit ${changesAtOnce}))
      returning addresses, pod_name`,
  })
  if (rows.length === 0) return 0
  // As in late resolution: statistics underestimate these rows, and a nested loop over them is quadratic.
  await session.query({ text: 'set local enable_nestloop = off' })
  const statements = [
    { text: adoptText, values: [arrayLiteral(rows.flatMap(({ pod_name }) => pod_name ?? []))] },
    { text: inferText, values: [arrayLiteral(rows.flatMap(({ addresses }) => addresses))] },
  ]
  for (const statement of statements) {
    // If several rows get the same key, only one can be merged per round, so repeat until none is left.
    for (let left = 1; left > 0;) left = (await session.query<{ left: number }>(statement)).rows[0]?.left ?? 0
  }
  return rows.length
}

/**
 * Gives the rows that meet `condition` new values for `columns`, and the key that follows from them. `lookUp` is a
 * query for the values of one row `f`. If it returns nothing, the row stays.
 */
function rekeySql(condition: string, columns: readonly string[], lookUp: string): string {
  const updated = valueColumns.replace(/\w+/g, (column) => `${columns.includes(column) ? 'k' : 'f'}.${column}`)
  // The inferred peer is part of the flow key. Otherwise flows to the IP's next owner would be merged into this row.
  const key = flowKeySql('m', `coalesce(m.peer_kind, 'inferred ' || m.inferred_kind)`)
  // Mark these rows' days as outdated here. Retention may have moved a row to a later day, and the edge queue knows only
  // the row's times.
  const outdate = 'update traffic_days set version = version + 1 where day in (select day from taken)'
  return `with candidates as materialized (
      select * from flows f where ${condition}
    ), matched as materialized (
      select f.day, f.flow_key as old_key, ${updated} from candidates f cross join lateral (${lookUp}) k(${columns})
    ), keyed as materialized (
      select distinct on (1, 2) day, ${key} as new_key, old_key, ${columns} from matched m
    ), taken as (
      delete from flows f using keyed k where f.day = k.day and f.flow_key = k.old_key and ${condition}
      returning f.day, k.new_key as flow_key, k.old_key, ${updated}, f.pod_end as old_pod_end, f.peer_end as old_end
    ), merged as (
      ${mergeFlowsSql('taken')} returning f.day, f.flow_key, f.flow_id
    ), unqueued as (
      delete from audit_queue q using taken t where q.day = t.day and q.flow_key = t.old_key returning t.day, t.flow_key, t.flow_id, q.scope
    ), requeued as (
      insert into audit_queue (day, flow_key, scope) select day, flow_key, scope from unqueued join merged using (day, flow_key, flow_id)
    ), rolled as (${moveEdgesSql('taken')}
    ), outdated as (${outdate})
    select (select count(*) from matched) - count(*) as left from merged`
}

/** Fills in the pod's identity on flows that arrived before the report of their own pod. */
const adoptText = rekeySql(
  'f.pod_name = any($1::text[]) and f.pod_end is null',
  ['pod_uid', 'pod_workload_kind', 'pod_workload_name', 'pod_labels_id', 'pod_end'],
  `select p.uid, p.workload_kind, p.workload_name, p.labels_id, p.end_id from pods p
  where p.namespace = f.pod_namespace and p.name = f.pod_name and (f.pod_uid is null or p.uid = f.pod_uid)
    and (p.started_at is null or p.started_at <= f.last_seen) and p.end_id is not null
  order by p.started_at desc nulls last, p.is_dead, p.last_seen desc limit 1`,
)

const peerColumns = [
  'peer_namespace',
  'peer_name',
  'peer_uid',
  'peer_workload_kind',
  'peer_workload_name',
  'peer_labels_id',
  'peer_end',
]

/**
 * Stores an IP owner that was reported too late as the flow's inferred peer, so that filters and the map can use it.
 * `peer_kind` stays null.
 */
const inferText = rekeySql(
  'f.peer_ip = any($1::text[]) and f.peer_kind is null',
  ['inferred_kind', ...peerColumns],
  `select peer_kind, ${peerColumns} from (
    select ${resolvedPeerColumns} from (
      select f.peer_ip, f.peer_range, f.protocol, f.last_seen as seen, case when f.direction = 'EGRESS' then f.peer_port end as target_port
    ) l ${chosenIpOwnerSql}
  ) a where a.peer_kind is not null and (f.peer_name, f.peer_uid) is distinct from (a.peer_name, a.peer_uid)`,
)
