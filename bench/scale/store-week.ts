/** Stores the week of `weekly-cluster.ts` in both databases. It writes the rows that ingest would write, which takes a tenth of the time. */

import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Engine } from '#broker/store/engines/engine'
import { openEngine } from '#broker/store/open-store'
import { ensurePartitions } from '#broker/store/schema/partitions'
import type { TestPostgres } from '../../test/store/postgres'
import { onDatabase } from '../bench-postgres'
import { withoutIndexes } from './seed-cluster'
import { drawWeeklyCluster, type WeeklyCluster, writeWeeklyFiles } from './weekly-cluster'

/** `flags` name the database. `serverPid` is set for PostgreSQL, whose CPU time counts as the broker's. */
export type Week = { readonly directory: string; readonly flags: readonly string[]; readonly serverPid?: number }

/** Reuses a week that was completed today (UTC). */
export async function storeWeek(
  server: TestPostgres,
  workloads: number,
  parent: string,
  say: (text: string) => void,
): Promise<Readonly<Record<'embedded' | 'postgres', Week>>> {
  const name = `week_${workloads}`
  const directory = join(parent, name)
  const data = join(directory, 'data')
  const mark = join(directory, new Date().toISOString().slice(0, 10))
  if (!existsSync(mark)) {
    say(`storing a week of ${workloads} workloads …`)
    rmSync(directory, { recursive: true, force: true })
    const cluster = drawWeeklyCluster(workloads)
    writeWeeklyFiles(cluster, directory)
    await onDatabase(server.url(), 1, async ({ engine }) => {
      await engine.query({ text: `drop database if exists ${name}` })
      await engine.query({ text: `create database ${name}` })
    })
    const { engine } = await openEngine({ data })
    await Promise.all([
      onDatabase(server.url(name), 1, (database) => seed(database.engine, cluster)),
      seed(engine, cluster).finally(engine.close),
    ])
    writeFileSync(mark, '')
  }
  return {
    embedded: { directory, flags: ['--data', data] },
    postgres: { directory, flags: ['--database', server.url(name)], serverPid: server.pid() },
  }
}

async function seed(engine: Engine, cluster: WeeklyCluster): Promise<void> {
  await seedOwners(engine, cluster)
  await ensurePartitions(engine, [...cluster.callsByDay.keys()])
  await withoutIndexes(engine, async () => {
    for (const [day, calls] of cluster.callsByDay)
      await engine.query({ text: flowsSql, values: [day, JSON.stringify(calls)], isLong: true })
  })
  await engine.query({ text: 'vacuum analyze', isLong: true })
}

const time = (micros: string): string => `timestamptz 'epoch' + ${micros} * interval '1 microsecond'`

async function seedOwners(engine: Engine, { apps, pods }: WeeklyCluster): Promise<void> {
  const givenApps = `json_to_recordset($1::json) a(namespace text, name text, "clusterIp" text)`
  const givenPods = `json_to_recordset($1::json) p(namespace text, name text, uid text, address text, "nodeName" text, labels jsonb,
    "startedAt" int8, "diedAt" int8)`
  const ofApps = [
    `insert into label_sets (labels_hash, labels) select gen_random_uuid(), jsonb_build_object('app', name) from ${givenApps}`,
    `insert into edge_ends (end_hash, kind, namespace, workload_kind, workload_name, name)
      select gen_random_uuid(), 'pod', namespace, 'Deployment', name, null from ${givenApps}
      union all select gen_random_uuid(), 'service', namespace, null, null, name from ${givenApps}`,
    `insert into services (namespace, name, uid, selector, selector_id, end_id, content_hash, created_at, first_seen, last_seen)
      select a.namespace, a.name, a.namespace || '-' || a.name, l.labels, l.labels_id, e.end_id, '', now() - interval '9 days', now(), now()
      from ${givenApps} join label_sets l on l.labels ->> 'app' = a.name join edge_ends e on e.name = a.name`,
    `insert into service_addresses (address, service_id, address_kind, namespace, name, uid, created_at, held_from, last_seen)
      select a."clusterIp", service_id, 'cluster', namespace, name, uid, created_at, created_at, last_seen
      from ${givenApps} join services using (namespace, name)`,
  ]
  const ofPods = [
    `insert into label_sets (labels_hash, labels) select gen_random_uuid(), labels from ${givenPods} group by labels`,
    `insert into pods (pod_key, namespace, name, uid, addresses, node_name, started_at, is_host_network, workload_kind, workload_name,
        labels_id, end_id, content_hash, first_seen, last_seen, is_dead, died_at, death_reason, allowed_until)
      select p.uid, p.namespace, p.name, p.uid, array[p.address], p."nodeName", ${time('p."startedAt"')}, false, 'Deployment',
        e.workload_name, l.labels_id, e.end_id, '', now(), coalesce(${time('p."diedAt"')}, now()), p."diedAt" is not null,
        ${time('p."diedAt"')}, case when p."diedAt" is not null then 'marked' end, coalesce(${time('p."diedAt"')}, 'infinity')
      from ${givenPods} join label_sets l using (labels) join edge_ends e on e.workload_name = p.labels ->> 'app'`,
  ]
  for (const text of ofApps) await engine.query({ text, values: [JSON.stringify(apps)] })
  await engine.query({ text: 'analyze label_sets, edge_ends, services' })
  for (const text of ofPods) await engine.query({ text, values: [JSON.stringify(pods)] })
  const copied = `pod_id, namespace, name, uid, workload_kind, workload_name, labels_id, end_id, is_host_network, started_at, last_seen,
    is_dead, died_at, death_reason, allowed_until`
  await engine.query({
    text: `insert into pod_addresses (address, held_from, ${copied}) select addresses[1], started_at, ${copied} from pods`,
  })
  await engine.query({ text: 'analyze pods, service_addresses' })
}

const endColumns = ['namespace', 'name', 'uid', 'ip', 'workload_kind', 'workload_name', 'labels_id', 'end']
const podEnd = (pod: string): string =>
  ['namespace', 'name', 'uid', 'addresses[1]', 'workload_kind', 'workload_name', 'labels_id', 'end_id']
    .map((column) => `${pod}.${column}`)
    .join()
const serviceEnd = 's.namespace, s.name, s.uid, a.address, null, null, s.selector_id, s.end_id'
const backend = `jsonb_build_object('address', server.addresses[1], 'port', c.port, 'namespace', server.namespace, 'name', server.name,
  'workload', jsonb_build_object('kind', server.workload_kind, 'name', server.workload_name))`

/** Both ends record each call. The rows are in the order of their first-seen times, as after ingest. */
const flowsSql = `with calls as materialized (
    select *, $1::date + interval '1 hour' + interval '11 hours' * random() as first_seen,
      $1::date + interval '12 hours' + interval '11 hours' * random() as last_seen, 1 + (500 * random())::int as hits
    from json_to_recordset($2::json) c(client text, server text, port int4, protocol text)
  )
  insert into flows (day, flow_key, flow_id, first_seen, last_seen, hits, packets, bytes, protocol, decision, peer_range, peer_outcome,
    peer_resolved_at, direction, own_port, peer_port, peer_kind, detail, ${endColumns.map((column) => `pod_${column}`)},
    ${endColumns.map((column) => `peer_${column}`)})
  select $1::date, md5(c.client || c.server || ends.direction)::uuid, md5(c.client || c.server || ends.direction || $1::date)::uuid,
    c.first_seen, c.last_seen, c.hits, c.hits * 12, c.hits * 3011, c.protocol, 'ALLOW', 'private', 'resolved', c.first_seen, ends.*
  from calls c join pods client on client.pod_key = c.client join pods server on server.pod_key = c.server
    join services s on s.name = server.workload_name join service_addresses a using (service_id)
    cross join lateral (values
      ('EGRESS', 0, c.port, 'service', jsonb_build_object('node', client.node_name, 'backend', ${backend}), ${podEnd('client')}, ${serviceEnd}),
      ('INGRESS', c.port, 0, 'pod', jsonb_build_object('node', server.node_name), ${podEnd('server')}, ${podEnd('client')})
    ) ends(direction)
  order by c.first_seen`
