/** Flows added up by who the ends are for policies: the pods of one workload with the same labels are one, whichever they were. */

import { Failure } from '#base/failure'
import type { FlowFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import { Conditions } from './conditions'
import { errorCode } from './database-failure'
import type { Engine } from './engine'
import { addIndexedFilter } from './filter-sql'
import { hashUuid } from './name-sets'
import { streamPages } from './paging'
import { type FlowRow, flowColumns, readFlow, readFlows } from './read-flows'

/** A million flows of a cluster come to some ten thousand; where there are more, adding them up is not worth the memory. */
const mostConnections = 20_000

/**
 * One of the rows for each, with the hits and times of all of them. Where the answer would be long, or take long, and in the
 * embedded database, which does one thing at a time: every row by itself, which says the same.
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
  readonly first: Instant
  readonly last: Instant
}

/** Undefined where there are too many, or where the statement's time ran out. */
async function addUp(engine: Engine, filter: FlowFilter): Promise<readonly StoredFlow[] | undefined> {
  const conditions = new Conditions()
  addIndexedFilter(conditions, filter)
  try {
    const { rows } = await engine.query<AddedRow>({
      text: `with added as materialized (
          select max(${latestFirst}) as one, sum(f.hits)::int8 as hits, min(f.first_seen) as first,
            max(f.last_seen) as last, sum(f.packets)::int8 as packets, sum(f.bytes)::int8 as bytes
          from (
            select f.*, ${isOwnOfMany} as is_own_of_many, ${isPeerOfMany} as is_peer_of_many
            from flows f ${conditions.where}
          ) f
          group by ${groupColumns.join(', ')} limit ${mostConnections + 1}
        ), found as materialized (
          select f.*, a.hits as all_hits, a.first, a.last, a.packets as all_packets, a.bytes as all_bytes
          from added a join flows f on f.day = left(right(a.one, 46), 10)::date and f.flow_key = right(a.one, 36)::uuid
        )
        select ${flowColumns}, f.all_hits, f.first, f.last, f.all_packets, f.all_bytes from found f`,
      values: conditions.values,
    })
    if (rows.length > mostConnections) return undefined
    return rows.map((row) =>
      readFlow({
        ...row,
        hits: row.all_hits,
        packets: row.all_packets,
        bytes: row.all_bytes,
        first_seen: row.first,
        last_seen: row.last,
      }),
    )
  } catch (error) {
    if (error instanceof Failure && errorCode(error.cause) === '57014') return undefined
    throw error
  }
}

/** The latest row represents its group, so that its peer and address belong to the group's last-seen time. */
const latestFirst = `(encode(timestamptz_send(f.last_seen), 'hex') || f.day::text || f.flow_key::text) collate "C"`

/** An end without labels is nobody that a policy could select. */
const hasLabels = (column: string): string =>
  `f.${column} is not null and f.${column} is distinct from (select labels_id from label_sets where labels_hash = '${hashUuid('{}')}')`
/** Host-network pods have no labels for policies, and what lies on the node itself is told by its address. */
const isOwnOfMany = `(f.pod_end is not null and f.pod_end not in (select end_id from edge_ends where kind <> 'pod' or workload_name is null)
  and ${hasLabels('pod_labels_id')})`
const isPeerOfMany = `(f.peer_kind is not distinct from 'pod' and f.peer_workload_name is not null and f.peer_end is not null
  and ${hasLabels('peer_labels_id')} and f.peer_ip !~ '^(127\\.|169\\.254\\.|0\\.0\\.0\\.0$|fe[89ab]|::)')`

const joined = (...columns: readonly string[]): string =>
  columns.map((column) => `coalesce(f.${column}::text, '')`).join(` || E'\\x1f' || `)
const ownPod = joined('pod_namespace', 'pod_name', 'pod_uid', 'pod_ip', 'pod_labels_id')
const peer = joined('peer_ip', 'peer_kind', 'peer_namespace', 'peer_name', 'peer_uid', 'peer_labels_id', 'peer_outcome')

const groupColumns = [
  'case when f.is_own_of_many then f.pod_end end',
  'case when f.is_own_of_many then f.pod_labels_id end',
  `case when not f.is_own_of_many then ${ownPod} end`,
  'case when f.is_peer_of_many then f.peer_end end',
  'case when f.is_peer_of_many then f.peer_labels_id end',
  `case when not f.is_peer_of_many then ${peer} end`,
  'f.peer_ip is not distinct from f.pod_ip',
  'f.direction',
  'f.protocol',
  `case f.direction when 'INGRESS' then f.own_port else f.peer_port end`,
  'f.decision',
  `f.detail -> 'backend' is null`,
  ...['dnsName', 'failure', 'rule'].map((field) => `f.detail ->> '${field}'`),
]
