/** 10,000 pods in 1,000 workloads and 50 namespaces, with realistic names and UIDs, and flows that recur every day. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Engine } from '#broker/store/engines/engine'
import { edgeBatchSql } from '#broker/store/ingest/edge-batch-sql'
import { aggregateEdges } from '#broker/store/reads/edges'
import { rollUpTraffic } from '#broker/store/reads/traffic-rollup'
import { daysFrom, ensurePartitions, microsPerDay } from '#broker/store/schema/partitions'
import { type BenchDatabase, onDatabase } from '../bench-postgres'

export const podCount = 10_000
export const workloadOf = (index: number): string => `checkout-api-${index}`
export const namespaceOf = (index: number): string => `team-payments-${index % 50}`

/** Returns the URL of a database with `perDay` flows per pod and day. Reuses one only if it was completed today (UTC). */
export async function seededDatabase(server: BenchDatabase, days: number, perDay: number): Promise<string> {
  const name = `flows_${days * perDay * podCount}`
  const [url, today] = [new URL(name, server.url).href, new Date().toISOString().slice(0, 10)]
  const { rows } = await server.engine.query({
    text: `select 1 from pg_database where datname = $1 and shobj_description(oid, 'pg_database') = $2`,
    values: [name, today],
  })
  if (rows.length > 0) return url
  await server.engine.query({ text: `drop database if exists ${name}` })
  await server.engine.query({ text: `create database ${name}` })
  await onDatabase(url, 2, async ({ engine }) => {
    await seedPods(engine)
    await withoutIndexes(engine, () => seedFlows(engine, days, perDay))
    await engine.query({ text: 'vacuum analyze' })
    await rollUp(engine)
    await engine.query({ text: 'vacuum analyze edges, edge_batches, traffic_days, traffic_sums, connection_sums' })
  })
  await server.engine.query({ text: `comment on database ${name} is '${today}'` })
  return url
}

/** Builds the secondary indexes after loading. They come out more compact than after ingest, so do not measure size here. */
export async function withoutIndexes(engine: Engine, load: () => Promise<void>): Promise<void> {
  const { rows } = await engine.query<{ name: string; definition: string }>({
    text: `select indexrelid::regclass::text as name, pg_get_indexdef(indexrelid) as definition
      from pg_index where indrelid = 'flows'::regclass and not indisunique`,
  })
  for (const { name } of rows) await engine.query({ text: `drop index ${name}` })
  await load()
  for (const { definition } of rows) await engine.query({ text: definition.replace(' ON ONLY ', ' ON ') })
}

export async function rollUp(engine: Engine): Promise<void> {
  while ((await aggregateEdges(engine)).kind !== 'done') await sleep(50)
  await engine.query({ text: `update traffic_days set due_at = '-infinity'` })
  while ((await rollUpTraffic(engine, Date.now() * 1000)).kind !== 'done') await sleep(50)
}

export async function seedPods(engine: Engine): Promise<void> {
  const copied =
    'pod_id, namespace, name, uid, workload_kind, workload_name, labels_id, end_id, is_host_network, started_at, last_seen'
  for (const text of [
    `insert into edge_ends (end_hash, kind, namespace, workload_kind, workload_name)
      select gen_random_uuid(), 'pod', 'team-payments-' || w % 50, 'Deployment', 'checkout-api-' || w from generate_series(0, 999) w`,
    `insert into label_sets (labels_hash, labels)
      select gen_random_uuid(), jsonb_build_object('app.kubernetes.io/name', 'checkout-api-' || w) from generate_series(0, 999) w`,
    `insert into pods (pod_key, namespace, name, uid, addresses, started_at, is_host_network, workload_kind, workload_name, labels_id,
        end_id, content_hash, first_seen, last_seen)
      select i, namespace, workload_name || '-84b6cd5f79-' || left(md5(i::text), 5), gen_random_uuid(), array[host(inet '10.244.0.0' + i)],
        now() - interval '30 days', false, workload_kind, workload_name, end_id - 3, end_id, '', now(), now()
      from generate_series(0, ${podCount - 1}) i join edge_ends on end_id = 4 + i / 10 order by i`,
    `insert into pod_addresses (address, ${copied}) select addresses[1], ${copied} from pods`,
    'analyze',
  ])
    await engine.query({ text })
}

/** Ten consecutive flows go to the pods of one workload. */
async function seedFlows(engine: Engine, days: number, perDay: number): Promise<void> {
  const all = daysFrom(Date.now() * 1000 - (days - 1) * microsPerDay, days)
  await ensurePartitions(engine, all)
  const end = (pod: string): string =>
    ['namespace', 'name', 'uid', 'addresses[1]', 'workload_kind', 'workload_name', 'labels_id', 'end_id']
      .map((column) => `${pod}.${column}`)
      .join()
  const columns = (side: string): string =>
    ['namespace', 'name', 'uid', 'ip', 'workload_kind', 'workload_name', 'labels_id', 'end']
      .map((column) => `${side}_${column}`)
      .join()
  for (const day of all) {
    for (let number = 0; number < perDay; number++) {
      await engine.query({
        text: `with added as (
            insert into flows (day, flow_key, flow_id, first_seen, last_seen, hits, direction, protocol, peer_port, decision, peer_range,
              peer_kind, peer_outcome, peer_resolved_at, packets, bytes, detail, ${columns('pod')}, ${columns('peer')})
            select $1::date, md5(a.uid || b.uid)::uuid, gen_random_uuid(), $1::date + span * random() * 0.5, $1::date + span * (0.5 + random() * 0.49),
              40, 'EGRESS', 'TCP', 8080, case when a.pod_id % 500 = 0 then 'DROP' else 'ALLOW' end, 'private', 'pod', 'resolved', now(), 400, 90000,
              jsonb_build_object('node', 'worker-pool-a-' || a.pod_id % 300), ${end('a')}, ${end('b')}
            from least(now() - $1::date, interval '1 day') span, pods a
              join pods b on b.pod_id = 1 + ((a.pod_id - 1) / 10 + 25 * (1 + $2::int / 10)) % 1000 * 10 + (a.pod_id + $2::int) % 10
            order by 4 returning *, last_seen as seen
          ) ${edgeBatchSql('added')}`,
        values: [day, number],
      })
    }
  }
}
