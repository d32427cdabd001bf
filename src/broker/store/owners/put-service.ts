/** Stores a report or deletion of a Service, and updates the addresses and node ports that it owns. */

import { canonicalAddress } from '#flows/address'
import type { Instant } from '#flows/instant'
import type { NodePort, ServiceUpsert, StoredService } from '#flows/stored-owner'
import type { EdgeEndpoint } from '#wire/edge-record'
import { arrayLiteral, type Engine, type Session } from '../engines/engine'
import { hashUuid, internEdgeEndpoint, internLabels, jsonOrNull, jsonText } from '../name-sets'
import type { ServiceTarget } from '../store'
import { queueOwnerChange } from './apply-owner-changes'
import { lockNames } from './lock-names'
import { instantSql } from './pod-rows'
import { type AddressClaim, latestCreation, readPreviousOwners, transferAddresses } from './service-handover'
import { type ServiceRow, serviceColumns, serviceFromRow } from './service-rows'

export type SettledService = Omit<ServiceUpsert, 'uid' | 'createdAt'> & {
  readonly uid: string | null
  readonly createdAt: Instant | null
  readonly nodePorts: readonly NodePort[]
  readonly seenAt: Instant
  readonly hash: string
}

export async function putService(
  engine: Engine,
  post: ServiceUpsert,
  now: Instant,
): Promise<StoredService | undefined> {
  const report = settleService(post, now)
  if (report.name.trim() === '') return undefined
  if (report.addresses.length === 0 && report.nodePorts.length === 0) return undefined
  const row = await engine.transaction((session) => record(session, report))
  return serviceFromRow(row)
}

export async function deleteService(engine: Engine, target: ServiceTarget, now: Instant): Promise<number> {
  const { rows } = await engine.query<{ ended: number }>({
    text: endText('s.namespace = $2 and s.name = $3 and ($4::text is null or s.uid = $4)'),
    values: [now, target.namespace, target.name, target.uid ?? null],
  })
  return rows[0]?.ended ?? 0
}

export function settleService(post: ServiceUpsert, now: Instant): SettledService {
  const { seenAt, ...content } = post
  const addresses = new Map(
    post.addresses
      .filter(({ address }) => address.trim() !== '' && address !== 'None')
      .map(({ address, kind }) => [canonicalAddress(address), kind]),
  )
  const known = {
    ...content,
    uid: post.uid === undefined || post.uid === null || post.uid.trim() === '' ? null : post.uid,
    createdAt: post.createdAt ?? null,
    addresses: [...addresses].map(([address, kind]) => ({ address, kind })),
    nodePorts: (post.nodePorts ?? []).map(({ protocol, port }) => ({ protocol: protocol.toUpperCase(), port })),
  }
  return { ...known, seenAt: Math.min(seenAt ?? now, now), hash: hashUuid(jsonText(known)) }
}

async function record(session: Session, report: SettledService): Promise<ServiceRow> {
  await lockNames(session, 'service', [nameOfService(report)])
  const running = await session.query<ServiceRow>({
    text: `select ${serviceColumns} from services s where namespace = $1 and name = $2 and deleted_at is null
      order by last_seen desc`,
    values: [report.namespace, report.name],
  })
  const same = running.rows.find((row) => row.uid === null || report.uid === null || row.uid === report.uid)
  if (same?.content_hash !== report.hash)
    await queueOwnerChange(
      session,
      report.addresses.map(({ address }) => address),
      null,
    )
  const successor = same === undefined ? successorOf(running.rows, report) : undefined
  if (successor !== undefined) return recordEarlier(session, report, successor)
  for (const { service_id } of running.rows.filter((row) => row !== same)) {
    await session.query({ text: endText('s.service_id = $2::int8'), values: [report.seenAt, service_id] })
  }
  const id = await write(session, report, same)
  const clusterIps = report.addresses.filter(({ kind }) => kind === 'cluster').map(({ address }) => address)
  const claim: AddressClaim = { ...report, id, isNew: same === undefined, clusterIps }
  const predecessors = await readPreviousOwners(session, claim)
  await endAddresses(session, report, claim)
  await keepAddresses(session, report, id)
  if (report.isComplete) await endNodePorts(session, report, id)
  await keepNodePorts(session, report, id)
  await transferAddresses(session, claim, predecessors)
  return readRow(session, id)
}

async function readRow(session: Session, id: number): Promise<ServiceRow> {
  const { rows } = await session.query<ServiceRow>({
    text: `select ${serviceColumns} from services s where service_id = $1::int8`,
    values: [id],
  })
  return rows[0] as ServiceRow
}

/**
 * For a report of an earlier instance, returns the creation time of the Service that now has the name. Both times come
 * from the API server.
 */
function successorOf(running: readonly ServiceRow[], { createdAt }: SettledService): Instant | undefined {
  const later = running.flatMap(({ created_at }) =>
    created_at !== null && createdAt !== null && created_at > latestCreation(createdAt) ? [created_at] : [],
  )
  return later.length === 0 ? undefined : Math.min(...later)
}

/** Records a late report of a deleted Service without taking any address from a current one. */
async function recordEarlier(session: Session, report: SettledService, successor: Instant): Promise<ServiceRow> {
  const known = await session.query<ServiceRow>({
    text: `select ${serviceColumns} from services s where namespace = $1 and name = $2 and uid = $3
      order by last_seen desc limit 1`,
    values: [report.namespace, report.name, report.uid],
  })
  if (known.rows[0] !== undefined) return known.rows[0]
  const adjusted = { ...report, seenAt: Math.min(report.seenAt, successor) }
  const id = await write(session, adjusted, undefined)
  await keepAddresses(session, adjusted, id)
  await keepNodePorts(session, adjusted, id)
  await session.query({ text: endText('s.service_id = $2::int8'), values: [successor, id] })
  return readRow(session, id)
}

export function nameOfService({ namespace, name }: SettledService): string {
  return `${namespace}/${name}`
}

export function edgeEndOfService({ namespace, name }: SettledService): EdgeEndpoint {
  return { kind: 'service', namespace, workload: null, name }
}

async function write(session: Session, report: SettledService, same: ServiceRow | undefined): Promise<number> {
  const values = [
    report.namespace,
    report.name,
    report.uid,
    jsonOrNull(report.selector),
    await internLabels(session, report.labels),
    await internLabels(session, report.selector),
    await internEdgeEndpoint(session, edgeEndOfService(report)),
    jsonOrNull(report.record),
    report.hash,
    report.createdAt,
    report.seenAt,
  ]
  const { rows } =
    same === undefined
      ? await session.query<{ service_id: number }>({ text: insertText, values })
      : await session.query<{ service_id: number }>({ text: updateText, values: [...values, same.service_id] })
  return rows[0]?.service_id ?? 0
}

const insertText = `insert into services (namespace, name, uid, selector, labels_id, selector_id, end_id, record, content_hash,
    created_at, first_seen, last_seen)
  values ($1, $2, $3, $4::jsonb, $5::integer, $6::integer, $7::integer, $8::jsonb, $9, ${instantSql(10)}, ${instantSql(11)},
    ${instantSql(11)})
  returning service_id`

/** Updates a Service, but keeps a creation time that `transferAddresses` has made more precise. */
const updateText = `update services set uid = coalesce($3, uid), selector = coalesce($4::jsonb, selector),
    labels_id = coalesce($5::integer, labels_id), selector_id = coalesce($6::integer, selector_id), end_id = $7::integer,
    record = coalesce($8::jsonb, record), content_hash = $9,
    created_at = case when date_trunc('second', created_at) = ${instantSql(10)} then created_at
      else coalesce(${instantSql(10)}, created_at) end,
    last_seen = greatest(last_seen, ${instantSql(11)})
  where service_id = $12::int8 and namespace = $1 and name = $2 returning service_id`

/** A ClusterIP belongs to one Service at a time, but external and load balancer addresses can be shared. */
async function endAddresses(session: Session, report: SettledService, { id, clusterIps }: AddressClaim): Promise<void> {
  const addresses = arrayLiteral(report.addresses.map(({ address }) => address))
  if (report.isComplete) {
    await session.query({
      text: `update service_addresses set is_dead = true, died_at = ${instantSql(2)}
        where service_id = $1::int8 and not is_dead and address <> all($3::text[])`,
      values: [id, report.seenAt, addresses],
    })
  }
  await session.query({
    text: `update service_addresses set is_dead = true, died_at = ${instantSql(2)}
      where address = any($3::text[]) and service_id <> $1::int8 and not is_dead and address_kind = 'cluster'`,
    values: [id, report.seenAt, arrayLiteral(clusterIps)],
  })
}

async function keepAddresses(session: Session, report: SettledService, id: number): Promise<void> {
  const addresses = arrayLiteral(report.addresses.map(({ address }) => address))
  await session.query({
    text: `insert into service_addresses as a (address, address_kind, service_id, namespace, name, uid, created_at, held_from, last_seen)
      select given.address, given.kind, s.service_id, s.namespace, s.name, s.uid, s.created_at,
        coalesce(s.created_at, ${instantSql(2)}), ${instantSql(2)}
      from services s, unnest($3::text[], $4::text[]) given(address, kind) where s.service_id = $1::int8
      on conflict (service_id, address) do update set address_kind = excluded.address_kind, uid = excluded.uid,
        created_at = greatest(a.created_at, excluded.created_at), last_seen = greatest(a.last_seen, excluded.last_seen),
        is_dead = false, died_at = null`,
    values: [id, report.seenAt, addresses, arrayLiteral(report.addresses.map(({ kind }) => kind))],
  })
}

function nodePortLists({ nodePorts }: SettledService): readonly [string, string] {
  return [arrayLiteral(nodePorts.map(({ protocol }) => protocol)), arrayLiteral(nodePorts.map(({ port }) => port))]
}

async function endNodePorts(session: Session, report: SettledService, id: number): Promise<void> {
  await session.query({
    text: `update node_ports n set is_dead = true, died_at = ${instantSql(2)}
      where service_id = $1::int8 and not is_dead and not exists (
        select from unnest($3::text[], $4::int4[]) given(protocol, port) where given.protocol = n.protocol and given.port = n.port)`,
    values: [id, report.seenAt, ...nodePortLists(report)],
  })
}

async function keepNodePorts(session: Session, report: SettledService, id: number): Promise<void> {
  await session.query({
    text: `insert into node_ports as n (protocol, port, service_id, namespace, name, uid, created_at, last_seen)
      select distinct given.protocol, given.port, s.service_id, s.namespace, s.name, s.uid, s.created_at, ${instantSql(2)}
      from services s, unnest($3::text[], $4::int4[]) given(protocol, port) where s.service_id = $1::int8
      on conflict (service_id, protocol, port) do update set uid = excluded.uid,
        created_at = greatest(n.created_at, excluded.created_at), last_seen = greatest(n.last_seen, excluded.last_seen),
        is_dead = false, died_at = null`,
    values: [id, report.seenAt, ...nodePortLists(report)],
  })
}

/**
 * Ends the matching Services with their addresses and node ports, at `$1` or when they lost their ClusterIPs, whichever is
 * earlier.
 */
function endText(condition: string): string {
  return `with gone as (
      update services s set deleted_at = least(${instantSql(1)}, (
        select max(a.died_at) from service_addresses a where a.service_id = s.service_id and a.address_kind = 'cluster'
        having bool_and(a.is_dead)
      )) where s.deleted_at is null and ${condition} returning s.service_id, s.deleted_at
    ), addresses as (
      update service_addresses a set is_dead = true, died_at = gone.deleted_at
      from gone where a.service_id = gone.service_id and not a.is_dead
    ), ports as (
      update node_ports n set is_dead = true, died_at = gone.deleted_at
      from gone where n.service_id = gone.service_id and not n.is_dead
    ) select count(*) as ended from gone`
}
