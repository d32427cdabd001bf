/** Read latency over HTTP at two database sizes, and sustained ingest with the rollups running. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { foldEdges } from '#store/edges'
import type { Engine } from '#store/engine'
import { sumTraffic } from '#store/traffic-rollup'
import { bodyOf, ingest, startBroker } from '../bench-broker'
import { type BenchDatabase, type BenchRows, onPostgres } from '../bench-postgres'
import { copyBack, median, rate } from '../bench-store'
import type { Row } from '../print-rows'
import { namespaceOf, podCount, seedFlows, seedPods, workloadOf } from './seed-cluster'

const filters: Readonly<Record<string, (round: number) => string>> = {
  namespace: (round) => `namespace=${namespaceOf(round)}`,
  workload: (round) => `workload=${namespaceOf(round)}/Deployment/${workloadOf(round)}`,
  IP: (round) => `ip=10.244.${round % 39}.7`,
  verdict: (round) => `verdict=${round % 2 === 0 ? 'DROP' : 'ALLOW'}`,
  'a filter without a match': (round) =>
    ['namespace=none', 'workload=none', 'ip=10.9.9.9', 'verdict=AUDIT'][round % 4] ?? '',
}

export function benchReads(isQuick: boolean, folder: string, say: (text: string) => void): Promise<BenchRows> {
  const [days, few, many] = isQuick ? [2, 2, 20] : [14, 7, 72]
  const [small, large] = [few * days * podCount, many * days * podCount]
  return onPostgres({ subject: 'reads are', connections: 2, say }, async (database) => {
    const { engine } = database
    await seedPods(engine)
    const grow = async (first: number, last: number): Promise<void> => {
      say(`writing ${(last + 1) * days * podCount} flows …`)
      await seedFlows(engine, days, first, last)
      await rollUp(engine)
      await engine.query({ text: 'vacuum analyze' })
    }
    await grow(0, few - 1)
    const before = await withBroker(database, measurePages)
    await grow(few, many - 1)
    const { rows } = await engine.query<{ bytes: number }>({
      text: `select sum(pg_total_relation_size(relid))::int8 as bytes from pg_partition_tree('flows')`,
    })
    return withBroker(database, async (url) => {
      const after = await measurePages(url)
      const generate = [
        'bin/portolan.js',
        'generate',
        'networkpolicy',
        `${namespaceOf(7)}/${workloadOf(7)}`,
        '--broker',
        url,
      ]
      return [
        ...Object.keys(filters).map((name, index) =>
          compare(
            `first page by ${name}, p95 at ${large} flows against ${small}`,
            after[index],
            before[index],
            '2, and 200 ms',
          ),
        ),
        compare('map of 24 hours', median(await timeEach(5, () => get(`${url}/api/v1/map`))), 1000, '1'),
        compare(
          'generate for one workload, whole command',
          median(await timeEach(3, () => promisify(execFile)(process.execPath, generate))),
          1000,
          '1',
        ),
        ['a flow with its indexes', `${Math.round((rows[0]?.bytes ?? 0) / large)} bytes`],
        await measureIngest(database, url, isQuick ? 60 : 800, join(folder, 'sustained')),
      ]
    })
  })
}

async function withBroker<Result>({ url }: BenchDatabase, work: (url: string) => Promise<Result>): Promise<Result> {
  const broker = await startBroker(['--database', url])
  return work(`http://127.0.0.1:${broker.port}`).finally(broker.end)
}

async function rollUp(engine: Engine): Promise<void> {
  while ((await foldEdges(engine)).kind !== 'done') await sleep(50)
  await engine.query({ text: `update traffic_days set due_at = '-infinity'` })
  while ((await sumTraffic(engine, Date.now() * 1000)).kind !== 'done') await sleep(50)
}

async function measurePages(url: string): Promise<readonly (number | undefined)[]> {
  const p95 = []
  for (const query of Object.values(filters))
    p95.push((await timeEach(40, (round) => get(`${url}/api/v1/flows?${query(round)}`)))[37])
  return p95
}

/** A quarter of the rows repeat an earlier flow. The time includes bringing both rollups up to date. */
async function measureIngest(
  { engine, url }: BenchDatabase,
  broker: string,
  batches: number,
  file: string,
): Promise<Row> {
  await engine.query({ text: 'truncate flows, edges, traffic_days, traffic_sums, connection_sums' })
  const { rows: pods } = await engine.query<{ namespace: string; name: string; address: string }>({
    text: 'select namespace, name, addresses[1] as address from pods order by pod_id',
  })
  const distinct = batches * 0.75
  const bodies = Array.from({ length: batches }, (_, batch) => {
    const start = ((batch % distinct) * 1000) % podCount
    const shift = 250 + Math.floor((batch % distinct) / 10)
    const fields = {
      direction: 'EGRESS',
      protocol: 'TCP',
      ownPort: 0,
      peerPort: 8080,
      decision: 'ALLOW',
      time: Date.now() * 1000,
    } as const
    return bodyOf(
      pods.slice(start, start + 1000).map((pod, index) => ({
        ...fields,
        pod,
        peerAddress: pods[(start + index + shift) % podCount]?.address ?? null,
      })),
    )
  })
  const [elapsed = 0] = await timeEach(1, () =>
    ingest(Number(new URL(broker).port), bodies, batches * 1000).then(() => rollUp(engine)),
  )
  const [own, copy] = [(batches * 1e6) / elapsed, (distinct * 1e6) / copyBack(url, file)]
  return [
    'sustained ingest with rollups, against \\copy into the same table',
    rate(own),
    rate(copy),
    (own / copy).toFixed(2),
    '0.5',
  ]
}

/** Milliseconds, ascending. */
async function timeEach(rounds: number, work: (round: number) => Promise<unknown>): Promise<readonly number[]> {
  const times = []
  for (let round = 0; round < rounds; round++) {
    const start = performance.now()
    await work(round)
    times.push(performance.now() - start)
  }
  return times.sort((left, right) => left - right)
}

async function get(url: string): Promise<void> {
  const response = await fetch(url)
  const body = await response.text()
  if (!response.ok) throw new Error(`${url}: ${body}`)
}

function compare(title: string, own = Number.NaN, baseline = Number.NaN, target = ''): Row {
  return [title, `${own.toFixed(0)} ms`, `${baseline.toFixed(0)} ms`, (own / baseline).toFixed(2), target]
}
