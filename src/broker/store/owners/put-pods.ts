/** Stores many pod reports. A running pod with an unknown name has no earlier instance, so all such pods share a few statements. */

import { groupBy } from '#base/group-by'
import type { Instant } from '#flows/instant'
import type { PodUpsert } from '#flows/stored-owner'
import { arrayLiteral, type Engine, type Session } from '../engines/engine'
import { internEdgeEndpoints, internLabelSets, jsonText } from '../name-sets'
import { lockNames, namesAtOnce } from './lock-names'
import { timestampSql } from './pod-rows'
import { edgeEndOfPod, keyOfPod, nameOfPod, putPod, type SettledPod, settlePod } from './put-pod'

/** Has the same result as `putPod` for each report in turn. */
export async function putPods(engine: Engine, posts: readonly PodUpsert[], now: Instant): Promise<void> {
  for (let start = 0; start < posts.length; start += namesAtOnce) {
    const some = new Map(posts.slice(start, start + namesAtOnce).map((post) => [settlePod(post, now), post]))
    const stored = await engine.transaction((session) => insertUnknown(session, [...some.keys()]))
    for (const [report, post] of some) if (!stored.has(report)) await putPod(engine, post, now)
  }
}

/** Returns the reports that it has stored. */
async function insertUnknown(session: Session, reports: readonly SettledPod[]): Promise<ReadonlySet<SettledPod>> {
  await lockNames(session, 'pod', reports.map(nameOfPod))
  const { rows } = await session.query<{ place: number }>({
    text: `select place::int4 - 1 as place from unnest($1::text[], $2::text[], $3::text[]) with ordinality g(namespace, name, pod_key, place)
      where exists (select from pods p where p.namespace = g.namespace and p.name = g.name)
        or exists (select from pods p where p.pod_key = g.pod_key)`,
    values: [
      arrayLiteral(reports.map(({ namespace }) => namespace)),
      arrayLiteral(reports.map(({ name }) => name)),
      arrayLiteral(reports.map(keyOfPod)),
    ],
  })
  const known = new Set(rows.map(({ place }) => reports[place]))
  const repeated = new Set(
    [nameOfPod, keyOfPod].flatMap((keyOf) =>
      [...groupBy(reports, keyOf).values()].filter(({ length }) => length > 1).flat(),
    ),
  )
  const unknown = reports.filter(
    (report) =>
      !known.has(report) && !repeated.has(report) && report.finishedAt === undefined && report.name.trim() !== '',
  )
  if (unknown.length > 0) await insert(session, unknown)
  return new Set(unknown)
}

async function insert(session: Session, reports: readonly SettledPod[]): Promise<void> {
  const ends = await internEdgeEndpoints(session, reports.map(edgeEndOfPod))
  const labels = await internLabelSets(
    session,
    reports.map((report) => report.labels),
  )
  const given = reports.map((report, at) => ({
    pod_key: keyOfPod(report),
    namespace: report.namespace,
    name: report.name,
    uid: report.uid,
    addresses: report.addresses,
    node_addresses: [...(report.hostAddresses ?? []), ...(report.isHostNetwork === true ? report.addresses : [])],
    node_name: report.nodeName,
    started_at: report.startedAt,
    is_host_network: report.isHostNetwork,
    workload_kind: report.workload?.kind,
    workload_name: report.workload?.name,
    identity: report.identity,
    selector_labels: report.selectorLabels,
    labels_id: labels[at],
    end_id: ends[at],
    record: report.record,
    content_hash: report.hash,
    seen_at: report.seenAt,
  }))
  await session.query({ text: insertText, values: [jsonText(given)] })
}

const insertText = `with given as (
    select * from jsonb_to_recordset($1::jsonb) g(pod_key text, namespace text, name text, uid text, addresses text[],
      node_addresses text[], node_name text, started_at int8, is_host_network boolean, workload_kind text, workload_name text,
      identity text, selector_labels jsonb, labels_id integer, end_id integer, record jsonb, content_hash text, seen_at int8)
  ), p as (
    insert into pods (pod_key, namespace, name, uid, addresses, node_name, started_at, is_host_network, workload_kind, workload_name,
      identity, selector_labels, labels_id, end_id, record, content_hash, first_seen, last_seen)
    select pod_key, namespace, name, uid, addresses, node_name, ${timestampSql('started_at')}, is_host_network, workload_kind, workload_name,
      identity, selector_labels, labels_id, end_id, record, content_hash, ${timestampSql('seen_at')}, ${timestampSql('seen_at')}
    from given returning *
  ), held as (
    insert into pod_addresses (address, pod_id, namespace, name, uid, workload_kind, workload_name, labels_id, end_id,
      is_host_network, started_at, held_from, last_seen)
    select unnest(addresses), pod_id, namespace, name, uid, workload_kind, workload_name, labels_id, end_id,
      coalesce(is_host_network, false), started_at, coalesce(started_at, last_seen), last_seen
    from p
  ), nodes as (
    insert into node_addresses as n (address, last_seen)
    select address, ${timestampSql('max(seen_at)')} from given, unnest(given.node_addresses) address group by 1 order by 1
    on conflict (address) do update set last_seen = greatest(n.last_seen, excluded.last_seen)
  )
  insert into owner_changes (addresses, pod_name) select addresses, name from p`
