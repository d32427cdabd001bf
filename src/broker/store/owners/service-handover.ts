/** Keeps apart the periods in which two Services owned one ClusterIP or NodePort. */

import { type Instant, microsPerSecond } from '#flows/instant'
import type { NodePort } from '#flows/stored-owner'
import { arrayLiteral, type Session } from '../engines/engine'
import { instantSql } from './pod-rows'

export type AddressClaim = {
  readonly id: number
  /** Whether this is the first report of the Service. */
  readonly isNew: boolean
  readonly createdAt: Instant | null
  readonly seenAt: Instant
  readonly clusterIps: readonly string[]
  readonly nodePorts: readonly NodePort[]
}

/** An earlier owner. `key` is its ClusterIP, or its NodePort as `TCP/30080`. */
export type PreviousAddressOwner = {
  readonly is_port: boolean
  readonly key: string
  readonly service_id: number
  readonly created_at: Instant | null
  readonly last_seen: Instant
  readonly died_at: Instant | null
}

type Handover = { readonly until: Instant; readonly from: Instant; readonly isAtCreation: boolean }

/** If a deletion is reported within this time, it is assumed to have been observed live, so its time is exact. */
const reportDelay = microsPerSecond
/** A controller that reports a deletion also reports every other existing Service within this period. */
const resyncPeriod = 60 * microsPerSecond
const portKey = `protocol || '/' || port`

/** Returns the latest possible creation time, because the API server truncates `creationTimestamp` to the second. */
export function latestCreation(createdAt: Instant): Instant {
  return createdAt % microsPerSecond === 0 ? createdAt + microsPerSecond - 1 : createdAt
}

/** The earlier owners of the ClusterIPs and NodePorts that are not stored for this Service yet. */
export async function readPreviousOwners(
  session: Session,
  claim: AddressClaim,
): Promise<readonly PreviousAddressOwner[]> {
  const { id, createdAt, clusterIps, nodePorts } = claim
  const overlaps = `coalesce(died_at > ${instantSql(2)}, true)`
  const { rows } = await session.query<PreviousAddressOwner>({
    text: `select false as is_port, address as key, service_id, created_at, last_seen, died_at from service_addresses
      where address = any($3::text[]) and address_kind = 'cluster' and ${overlaps}
        and address not in (select address from service_addresses where service_id = $1::int8)
      union all
      select true, ${portKey}, service_id, created_at, last_seen, died_at from node_ports
      where (protocol, port) in (select * from unnest($4::text[], $5::int4[])) and ${overlaps}
        and (protocol, port) not in (select protocol, port from node_ports where service_id = $1::int8)
      order by service_id, key`,
    values: [
      id,
      createdAt,
      arrayLiteral(clusterIps),
      arrayLiteral(nodePorts.map(({ protocol }) => protocol)),
      arrayLiteral(nodePorts.map(({ port }) => port)),
    ],
  })
  return rows
}

/** Ends the earlier Services' ownership of the ClusterIPs and node ports, and starts this Service's ownership after it. */
export async function transferAddresses(
  session: Session,
  claim: AddressClaim,
  predecessors: readonly PreviousAddressOwner[],
): Promise<void> {
  for (const predecessor of predecessors) {
    const { is_port, key, service_id } = predecessor
    const { until, from, isAtCreation } = handoverOf(predecessor, claim)
    const [table, column] = is_port ? ['node_ports', portKey] : ['service_addresses', 'address']
    const row = `service_id = $1::int8 and ${column} = $3`
    const start = (name: string): string => `${name} = greatest(${name}, ${instantSql(2)})`
    await session.query({
      text: `update ${table} set is_dead = true, died_at = ${instantSql(2)} where ${row}`,
      values: [service_id, until, key],
    })
    await session.query({
      text: `update ${table} set ${start('created_at')}${is_port ? '' : `, ${start('held_from')}`} where ${row}`,
      values: [claim.id, from, key],
    })
    if (is_port || !isAtCreation) continue
    // Update the Service's own times too, because policy generation and audit use them to look up IP owners.
    await session.query({
      text: `update services set deleted_at = ${instantSql(2)} where service_id = $1::int8 and deleted_at > ${instantSql(2)}`,
      values: [service_id, until],
    })
    await session.query({
      text: `update services set ${start('created_at')} where service_id = $1::int8`,
      values: [claim.id, from],
    })
  }
}

function handoverOf(
  { created_at, last_seen, died_at }: PreviousAddressOwner,
  { isNew, createdAt, seenAt }: AddressClaim,
): Handover {
  const end = died_at ?? Math.max(seenAt, last_seen)
  const whenReported: Handover = { until: end, from: end, isAtCreation: false }
  if (!isNew || createdAt === null) return whenReported
  const latest = latestCreation(createdAt)
  const lastOwned = Math.max(created_at ?? 0, last_seen - reportDelay)
  // The two Services existed together, so this one got the IP or port later, by a change of its type.
  if (lastOwned > latest || seenAt - end > resyncPeriod) return whenReported
  if (end <= latest + reportDelay)
    return { until: Math.min(end, latest), from: Math.min(end, latest), isAtCreation: true }
  // The old Service's deletion was not observed, so the IP's owner is unknown in the second when the new one was created.
  const until = Math.min(Math.max(createdAt, created_at ?? 0, last_seen), latest)
  return { until, from: latest, isAtCreation: true }
}
