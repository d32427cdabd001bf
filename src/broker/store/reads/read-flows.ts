/** Reads flows by filter or by key. */
import { workloadOf } from '#flows/file/row'
import type { FlowFilter } from '#flows/filter'
import type { Direction, Peer, PeerResolutionOutcome, StoredFlow } from '#flows/flow'
import type { FlowDetail } from '#flows/flow-detail'
import { signalsFromValues } from '#flows/flow-signals'
import { type Instant, parseInstant } from '#flows/instant'
import type { Labels, PeerKind, RejectionReason } from '#flows/ip-owner'
import { isSharded } from '../engines/distribute'
import { arrayLiteral, arrayWithoutSizeHint, type Session } from '../engines/engine'
import type { Page, PageRequest } from '../store'
import { SqlConditions } from './conditions'
import { addFilter, indexScans } from './filter-sql'
import { limitOf, pageOf, readCursor } from './paging'

export type FlowRow = {
  readonly day: string
  readonly flow_key: string
  readonly flow_id: string
  readonly first_seen: Instant
  readonly last_seen: Instant
  readonly hits: number
  readonly pod_namespace: string | null
  readonly pod_name: string
  readonly pod_uid: string | null
  readonly pod_ip: string | null
  readonly pod_workload_kind: string | null
  readonly pod_workload_name: string | null
  readonly pod_labels: Labels | null
  readonly direction: Direction
  readonly protocol: string
  readonly own_port: number | null
  readonly peer_ip: string | null
  readonly peer_port: number | null
  readonly decision: string
  readonly peer_kind: PeerKind | null
  readonly inferred_kind: PeerKind | null
  readonly peer_namespace: string | null
  readonly peer_name: string | null
  readonly peer_uid: string | null
  readonly peer_workload_kind: string | null
  readonly peer_workload_name: string | null
  readonly peer_labels: Labels | null
  readonly peer_resolved_at: Instant | null
  readonly peer_outcome: PeerResolutionOutcome['kind'] | null
  readonly rejected_reason: RejectionReason | null
  readonly rejected_kind: PeerKind | null
  readonly rejected_namespace: string | null
  readonly rejected_name: string | null
  readonly packets: number | null
  readonly bytes: number | null
  readonly detail: FlowDetail | null
  readonly signals: readonly (number | null)[] | null
}

type JsonFlowRow = Omit<FlowRow, 'first_seen' | 'last_seen' | 'peer_resolved_at'> & {
  readonly first_seen: string
  readonly last_seen: string
  readonly peer_resolved_at: string | null
}

export const flowColumns = `f.day, f.flow_key, f.flow_id, f.first_seen, f.last_seen, f.hits, f.pod_namespace, f.pod_name, f.pod_uid, f.pod_ip,
  f.pod_workload_kind, f.pod_workload_name, f.direction, f.protocol, f.own_port, f.peer_ip, f.peer_port, f.decision, f.peer_kind,
  f.peer_namespace, f.peer_name, f.peer_uid, f.peer_workload_kind, f.peer_workload_name, f.peer_resolved_at, f.peer_outcome,
  f.rejected_reason, f.rejected_kind, f.rejected_namespace, f.rejected_name, f.packets, f.bytes, f.detail, f.inferred_kind,
  to_jsonb(f.signals) as signals,
  (select l.labels from label_sets l where l.labels_id = f.pod_labels_id) as pod_labels,
  (select l.labels from label_sets l where l.labels_id = f.peer_labels_id) as peer_labels`

/** Sorts by flow key last, because senders can give the same ID to several rows. `narrow` adds further conditions. */
export async function readFlows(
  session: Session,
  filter: FlowFilter,
  page: PageRequest,
  narrow?: (conditions: SqlConditions) => void,
): Promise<Page<StoredFlow>> {
  const limit = limitOf(page)
  const conditions = new SqlConditions()
  addFilter(conditions, filter)
  narrow?.(conditions)
  const place = readCursor(page.cursor, ['instant', 'uuid', 'uuid'])
  if (place !== undefined) {
    const [id, key] = [place[1], place[2]].map((part) => `${conditions.parameter(String(part))}::uuid`)
    conditions.add(`(f.first_seen, f.flow_id, f.flow_key) < (${conditions.instant(Number(place[0]))}, ${id}, ${key})`)
    conditions.add(`f.first_seen <= ${conditions.instant(Number(place[0]))}`)
  }
  // One ordered index scan per alternative: a single scan with OR would read and sort every match.
  const firstRows = `order by f.first_seen desc, f.flow_id desc, f.flow_key desc limit ${limit + 1}`
  const scans = indexScans(conditions, filter).map(
    (scan) => `(select * from flows f ${conditions.where || 'where true'} and ${scan} ${firstRows})`,
  )
  const { rows } = await session.query<FlowRow>({
    text: `with found as materialized (
        select distinct on (f.first_seen, f.flow_id, f.flow_key) * from (${scans.join(' union all ')}) f ${firstRows}
      ) select ${flowColumns} from found f ${firstRows}`,
    values: conditions.values,
  })
  return pageOf(rows, limit, { row: flowFromRow, place: (row) => [row.first_seen, row.flow_id, row.flow_key] })
}

/** Each key has the form `2026-07-23 <uuid>`. */
export async function flowsByKeys(session: Session, keys: readonly string[]): Promise<readonly StoredFlow[]> {
  return (await flowRowsByKeys(session, keys)).map(flowFromRow)
}

const wanted = `unnest(${arrayWithoutSizeHint('$1', 'date')}, ${arrayWithoutSizeHint('$2', 'uuid')}) wanted(day, flow_key)`
const lookups = {
  // The limit forces one index lookup per key; for a join, the planner can choose to scan every flow.
  'flows-by-keys': `select f.* from ${wanted}
    cross join lateral (select * from flows where day = wanted.day and flow_key = wanted.flow_key limit 1) f`,
  // Citus cannot run that subquery on its workers.
  'sharded-flows-by-keys':
    'select f.* from unnest($1::date[], $2::uuid[]) wanted(day, flow_key) join flows f using (day, flow_key)',
}

export async function flowRowsByKeys(session: Session, keys: readonly string[]): Promise<readonly FlowRow[]> {
  if (keys.length === 0) return []
  const name = (await isSharded(session)) ? 'sharded-flows-by-keys' : 'flows-by-keys'
  // One JSON value is faster to decode than rows of this width.
  const { rows } = await session.query<{ flows: string | null }>({
    name,
    text: `with chosen as materialized (${lookups[name]})
      select json_agg(found order by first_seen, flow_id)::text as flows from (select ${flowColumns} from chosen f) found`,
    values: [arrayLiteral(keys.map((key) => key.slice(0, 10))), arrayLiteral(keys.map((key) => key.slice(11)))],
  })
  return (JSON.parse(rows[0]?.flows ?? '[]') as readonly JsonFlowRow[]).map((row) => ({
    ...row,
    first_seen: parseInstant(row.first_seen) ?? 0,
    last_seen: parseInstant(row.last_seen) ?? 0,
    peer_resolved_at: parseInstant(row.peer_resolved_at ?? '') ?? null,
  }))
}

export function flowFromRow(row: FlowRow): StoredFlow {
  return {
    id: row.flow_id,
    day: row.day,
    firstSeen: row.first_seen,
    lastSeen: row.last_seen,
    hits: row.hits,
    pod: {
      namespace: row.pod_namespace,
      name: row.pod_name,
      uid: row.pod_uid,
      address: row.pod_ip,
      workload: workloadOf(row.pod_workload_kind, row.pod_workload_name),
      labels: row.pod_labels,
    },
    direction: row.direction,
    protocol: row.protocol,
    ownPort: row.own_port,
    peerAddress: row.peer_ip,
    peerPort: row.peer_port,
    decision: row.decision,
    peer: row.peer_kind && readPeer(row, row.peer_kind),
    ...(row.inferred_kind && { inferredPeer: readPeer(row, row.inferred_kind) }),
    outcome: readOutcome(row),
    ...(row.packets !== null && { packets: row.packets }),
    ...(row.bytes !== null && { bytes: row.bytes }),
    ...(row.signals !== null && { signals: signalsFromValues(row.signals) }),
    ...(row.detail !== null && { detail: row.detail }),
  }
}

function readPeer(row: FlowRow, kind: PeerKind): Peer {
  return {
    kind,
    namespace: row.peer_namespace ?? '',
    name: row.peer_name ?? '',
    uid: row.peer_uid,
    workload: workloadOf(row.peer_workload_kind, row.peer_workload_name),
    labels: row.peer_labels,
    resolvedAt: row.peer_resolved_at ?? row.first_seen,
  }
}

function readOutcome(row: FlowRow): PeerResolutionOutcome | null {
  const { peer_outcome: kind, rejected_reason: reason, rejected_kind } = row
  if (kind !== 'rejected') return kind === null ? null : { kind }
  if (reason === null || rejected_kind === null) return null
  const nearest = {
    kind: rejected_kind,
    namespace: row.rejected_namespace ?? '',
    name: row.rejected_name ?? '',
  }
  return { kind, reason, nearest }
}
