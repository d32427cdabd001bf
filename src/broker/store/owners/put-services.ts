/** Stores many Service reports. One with an unknown name and unknown addresses replaces nothing, so all such share a few statements. */

import { groupBy } from '#base/group-by'
import type { Instant } from '#flows/instant'
import type { ServiceUpsert } from '#flows/stored-owner'
import { arrayLiteral, type Engine, type Session } from '../engines/engine'
import { internEdgeEndpoints, internLabelSets, jsonText } from '../name-sets'
import { lockNames, namesAtOnce } from './lock-names'
import { timestampSql } from './pod-rows'
import { edgeEndOfService, nameOfService, putService, type SettledService, settleService } from './put-service'

/** Has the same result as `putService` for each report in turn. */
export async function putServices(engine: Engine, posts: readonly ServiceUpsert[], now: Instant): Promise<void> {
  for (let start = 0; start < posts.length; start += namesAtOnce) {
    const some = new Map(posts.slice(start, start + namesAtOnce).map((post) => [settleService(post, now), post]))
    const stored = await engine.transaction((session) => insertUnknown(session, [...some.keys()]))
    for (const [report, post] of some) if (!stored.has(report)) await putService(engine, post, now)
  }
}

const addressesOf = ({ addresses }: SettledService): readonly string[] => addresses.map(({ address }) => address)

/** Returns the reports that it has stored. */
async function insertUnknown(
  session: Session,
  reports: readonly SettledService[],
): Promise<ReadonlySet<SettledService>> {
  const [names, addresses] = [reports.map(nameOfService), reports.flatMap(addressesOf)]
  await lockNames(session, 'service', names)
  const { rows } = await session.query<{ key: string }>({
    text: `select namespace || '/' || name as key from services where (namespace, name) in (select * from unnest($1::text[], $2::text[]))
      union all select address from service_addresses where address = any($3::text[])`,
    values: [
      arrayLiteral(reports.map(({ namespace }) => namespace)),
      arrayLiteral(reports.map(({ name }) => name)),
      arrayLiteral(addresses),
    ],
  })
  const uses = groupBy([...rows.map(({ key }) => key), ...names, ...addresses], (key) => key)
  const unknown = reports.filter(
    (report) =>
      [nameOfService(report), ...addressesOf(report)].every((key) => uses.get(key)?.length === 1) &&
      report.name.trim() !== '' &&
      report.addresses.length > 0 &&
      report.nodePorts.length === 0,
  )
  if (unknown.length > 0) await insert(session, unknown)
  return new Set(unknown)
}

async function insert(session: Session, reports: readonly SettledService[]): Promise<void> {
  const sets = await internLabelSets(
    session,
    reports.flatMap(({ labels, selector }) => [labels, selector]),
  )
  const ends = await internEdgeEndpoints(session, reports.map(edgeEndOfService))
  const given = reports.map((report, at) => ({
    namespace: report.namespace,
    name: report.name,
    uid: report.uid,
    addresses: addressesOf(report),
    address_kinds: report.addresses.map(({ kind }) => kind),
    selector: report.selector,
    labels_id: sets[2 * at],
    selector_id: sets[2 * at + 1],
    end_id: ends[at],
    record: report.record,
    content_hash: report.hash,
    created_at: report.createdAt,
    seen_at: report.seenAt,
  }))
  await session.query({ text: insertText, values: [jsonText(given)] })
}

const insertText = `with given as (
    select * from jsonb_to_recordset($1::jsonb) g(namespace text, name text, uid text, addresses text[], address_kinds text[],
      selector jsonb, labels_id integer, selector_id integer, end_id integer, record jsonb, content_hash text, created_at int8, seen_at int8)
  ), s as (
    insert into services (namespace, name, uid, selector, labels_id, selector_id, end_id, record, content_hash, created_at, first_seen, last_seen)
    select namespace, name, uid, selector, labels_id, selector_id, end_id, record, content_hash, ${timestampSql('created_at')},
      ${timestampSql('seen_at')}, ${timestampSql('seen_at')}
    from given returning *
  ), held as (
    insert into service_addresses (address, address_kind, service_id, namespace, name, uid, created_at, held_from, last_seen)
    select unnest(g.addresses), unnest(g.address_kinds), s.service_id, s.namespace, s.name, s.uid, s.created_at,
      coalesce(s.created_at, s.last_seen), s.last_seen
    from s join given g using (namespace, name)
  )
  insert into owner_changes (addresses) select addresses from given`
