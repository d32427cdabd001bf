/**
 * The audit job evaluates queued flows in chunks. Each chunk's verdicts, counters and dequeue are one transaction, so a
 * flow is evaluated exactly once despite crashes or several brokers.
 */
import { type Instant, microsPerSecond, printDay } from '#flows/instant'
import { arrayLiteral, type Engine, type Session, withoutTimeout } from '../engines/engine'
import { type JobSession, runWithJobLock } from '../job-lock'
import { hashUuid } from '../name-sets'
import { instantSql } from '../owners/pod-rows'
import { type FlowRow, flowColumns, flowFromRow } from '../reads/read-flows'
import { microsPerDay } from '../schema/partitions'
import type { JobResult } from '../store'
import { auditKeyArrays, readAuditObjects } from './audit-objects'
import type { AuditedFlows, AuditJobResult, AuditJobSettings, AuditObjects, PendingFlow } from './audit-store'

const usualChunkRows = 2000

export function runAuditJob(
  engine: Engine,
  now: Instant,
  settings: AuditJobSettings,
): Promise<JobResult<AuditJobResult>> {
  return runWithJobLock(engine, 'audit', async (session) => {
    const done = { judged: 0, verdicts: 0, lost: 0 }
    await backfill(session, now)
    let objects = await readAuditObjects(session)
    if (!objects.objects.some(({ semantics }) => semantics !== '')) return done
    let evaluator: Awaited<ReturnType<AuditJobSettings['prepare']>> | undefined
    const chunkRows = settings.chunkRows ?? usualChunkRows
    for (let last = 0; ;) {
      const { waiting, end } = await readWaiting(session, { last, chunkRows, dueBefore: dueBefore(now, settings) })
      if (end === undefined) break
      if (waiting.length === 0) {
        last = end
        continue
      }
      evaluator ??= await settings.prepare(objects)
      const evaluated = evaluator(waiting)
      if (!(await record(session, { objects, waiting, judged: evaluated, now }))) {
        // The policies changed or another broker took these flows, so read both again.
        objects = await readAuditObjects(session)
        evaluator = undefined
        if (objects.objects.length === 0) break
        continue
      }
      done.judged += waiting.filter(({ flow }) => flow !== undefined).length
      done.lost += waiting.filter(({ flow }) => flow === undefined).length
      done.verdicts += evaluated.verdicts.length
      last = end
    }
    if (done.judged > 0) await pruneOffenders(session)
    return done
  })
}

function dueBefore(now: Instant, { windowSeconds }: AuditJobSettings): Instant {
  return now - windowSeconds * microsPerSecond
}

/**
 * Queues past flows for a new audited policy: the last 24 hours, and the latest row of each older flow of a running pod. A
 * recurring flow is otherwise queued only when its row is created. This runs in the background job, so that flows which
 * were arriving when the policy was stored are included.
 */
async function backfill(session: JobSession, now: Instant): Promise<void> {
  await session.transaction(async (inside) => {
    const { rows } = await inside.query<{ backfill_from: number | null }>({
      text: 'select backfill_from from audit_state for update',
    })
    const from = rows[0]?.backfill_from ?? null
    if (from === null) return
    await (await withoutTimeout(inside)).query({
      text: `with recent as materialized (
          select day, flow_key from flows where day >= $1::date and last_seen >= ${instantSql(3)}
        ), older as materialized (
          select max(day) as day, flow_key from flows
          where coalesce(pod_uid, pod_namespace || '/' || pod_name) in (select coalesce(uid, namespace || '/' || name) from pods where not is_dead)
          group by flow_key having max(last_seen) < ${instantSql(3)}
        ), queued as (
          insert into audit_queue (day, flow_key, scope) select f.day, f.flow_key, $2::int8 from (table recent union all table older) f
          where not exists (select from audit_queue q where q.day = f.day and q.flow_key = f.flow_key) returning 1
        ) select count(*) from queued`,
      values: [printDay(now - microsPerDay), from, now - microsPerDay],
    })
    await inside.query({ text: 'update audit_state set backfill_from = null' })
  })
}

type Wanted = { readonly last: number; readonly chunkRows: number; readonly dueBefore: Instant }

type WaitingRow = FlowRow & { readonly queue_id: number; readonly scope: number; readonly found: boolean }

async function readWaiting(
  session: Session,
  { last, chunkRows, dueBefore: due }: Wanted,
): Promise<{ readonly waiting: readonly PendingFlow[]; readonly end: number | undefined }> {
  const { rows } = await session.query<WaitingRow>({
    text: `with queued as materialized (
        select * from audit_queue where queue_id > $1::int8 order by queue_id limit ${Math.trunc(chunkRows)}
      ), found as materialized (
        select q.queue_id, f.* from queued q join flows f on f.day = q.day and f.flow_key = q.flow_key
      )
      select q.queue_id, q.scope, f.flow_id is not null as found, ${flowColumns}
      from queued q left join found f on f.queue_id = q.queue_id order by q.queue_id`,
    values: [last],
  })
  const waiting = rows
    .filter((row) => row.peer_kind !== null || row.peer_ip === null || row.first_seen < due)
    .map((row) => ({ queueId: row.queue_id, scope: row.scope, flow: row.found ? flowFromRow(row) : undefined }))
  return { waiting, end: rows.at(-1)?.queue_id }
}

type Chunk = {
  readonly objects: AuditObjects
  readonly waiting: readonly PendingFlow[]
  readonly judged: AuditedFlows
  readonly now: Instant
}

class Stale extends Error {}

/** Returns false if nothing was written. */
async function record(session: JobSession, chunk: Chunk): Promise<boolean> {
  try {
    await session.transaction((inside) => write(inside, chunk))
    return true
  } catch (error) {
    if (error instanceof Stale) return false
    throw error
  }
}

async function write(session: Session, { objects, waiting, judged: evaluated, now }: Chunk): Promise<void> {
  const { rows } = await session.query<{ generation: number }>({
    text: 'select generation from audit_state for share',
  })
  if (rows[0]?.generation !== objects.generation) throw new Stale()
  const { affected } = await session.query({
    text: 'delete from audit_queue where queue_id = any($1::int8[])',
    values: [arrayLiteral(waiting.map(({ queueId }) => queueId))],
  })
  if (affected !== waiting.length) throw new Stale()
  await addVerdicts(session, evaluated.verdicts)
  await addCounts(session, evaluated, now)
}

async function addVerdicts(session: Session, verdicts: AuditedFlows['verdicts']): Promise<void> {
  if (verdicts.length === 0) return
  const list = (pick: (verdict: AuditedFlows['verdicts'][number]) => string | number | null): string =>
    arrayLiteral(verdicts.map(pick))
  await session.query({
    text: `insert into audit_verdicts (policy_uid, policy_namespace, policy_name, direction, src_namespace, src_pod,
        dst_namespace, dst_pod, dst_port, protocol, reason, observed_at, verdict)
      select u, ns, n, d, sn, sp, dn, dp, port, p, r, timestamptz 'epoch' + t * interval '1 microsecond', v
      from unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::text[], $6::text[], $7::text[], $8::text[],
        $9::int4[], $10::text[], $11::text[], $12::int8[], $13::text[]) as x(u, ns, n, d, sn, sp, dn, dp, port, p, r, t, v)`,
    values: [
      list(({ policyUid }) => policyUid),
      list(({ policyNamespace }) => policyNamespace),
      list(({ policyName }) => policyName),
      list(({ direction }) => direction),
      list(({ source }) => source.namespace),
      list(({ source }) => source.pod),
      list(({ destination }) => destination.namespace),
      list(({ destination }) => destination.pod),
      list(({ destination }) => destination.port),
      list(({ protocol }) => protocol),
      list(({ reason }) => reason),
      list(({ observedAt }) => observedAt),
      list(({ verdict }) => verdict),
    ],
  })
}

async function addCounts(session: Session, { sets, policies, offenders }: AuditedFlows, now: Instant): Promise<void> {
  await session.query({
    text: `insert into audit_sets as s (semantics, evaluated, allowed, would_deny, unknown, dropped, judged_at)
      select x.*, ${instantSql(7)} from unnest($1::text[], $2::int8[], $3::int8[], $4::int8[], $5::int8[], $6::int8[]) x
      on conflict (semantics) do update set evaluated = s.evaluated + excluded.evaluated, allowed = s.allowed + excluded.allowed,
        would_deny = s.would_deny + excluded.would_deny, unknown = s.unknown + excluded.unknown,
        dropped = s.dropped + excluded.dropped, judged_at = excluded.judged_at`,
    values: [
      arrayLiteral(sets.map(({ semantics }) => semantics)),
      arrayLiteral(sets.map(({ evaluated }) => evaluated)),
      arrayLiteral(sets.map(({ allowed }) => allowed)),
      arrayLiteral(sets.map(({ wouldDeny }) => wouldDeny)),
      arrayLiteral(sets.map(({ unknown }) => unknown)),
      arrayLiteral(sets.map(({ dropped }) => dropped)),
      now,
    ],
  })
  await session.query({
    text: `insert into audit_counters as c (kind, namespace, name, evaluated, allowed, would_deny)
      select * from unnest($1::text[], $2::text[], $3::text[], $4::int8[], $5::int8[], $6::int8[])
      on conflict (kind, namespace, name) do update set evaluated = c.evaluated + excluded.evaluated,
        allowed = c.allowed + excluded.allowed, would_deny = c.would_deny + excluded.would_deny`,
    values: [
      ...auditKeyArrays(policies),
      arrayLiteral(policies.map(({ evaluated }) => evaluated)),
      arrayLiteral(policies.map(({ allowed }) => allowed)),
      arrayLiteral(policies.map(({ wouldDeny }) => wouldDeny)),
    ],
  })
  await session.query({
    text: `insert into audit_offenders as o (kind, namespace, name, peer, peer_hash, flows, last_seen)
      select k, ns, n, p, h, f, timestamptz 'epoch' + t * interval '1 microsecond'
      from unnest($1::text[], $2::text[], $3::text[], $4::text[], $5::uuid[], $6::int8[], $7::int8[]) as x(k, ns, n, p, h, f, t)
      on conflict (kind, namespace, name, peer_hash) do update set flows = o.flows + excluded.flows,
        last_seen = greatest(o.last_seen, excluded.last_seen)`,
    values: [
      ...auditKeyArrays(offenders),
      arrayLiteral(offenders.map(({ peer }) => peer)),
      arrayLiteral(offenders.map(({ peer }) => hashUuid(peer))),
      arrayLiteral(offenders.map(({ flows }) => flows)),
      arrayLiteral(offenders.map(({ lastSeen }) => lastSeen)),
    ],
  })
}

/** Port scanners add a peer with each address, so only the peers with the most flows are kept per policy. */
const maxPeers = 1000

async function pruneOffenders(session: Session): Promise<void> {
  await session.query({
    text: `delete from audit_offenders o using (
        select kind, namespace, name, peer_hash, row_number() over (partition by kind, namespace, name
          order by flows desc, last_seen desc, peer) as place from audit_offenders
      ) ranked
      where ranked.place > ${maxPeers} and o.kind = ranked.kind and o.namespace = ranked.namespace and o.name = ranked.name
        and o.peer_hash = ranked.peer_hash`,
  })
}
