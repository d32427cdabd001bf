/** Simulated agents report to two brokers, and one broker is killed halfway. Every connection must be stored once. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { startBroker } from '../bench-broker'
import { type BenchRows, onPostgres } from '../bench-postgres'
import type { Row } from '../print-rows'
import { namespaceOf, workloadOf } from './seed-cluster'

const podsPerNode = 10
const state = {
  version: '0',
  source: 'bpf',
  mode: 'disabled',
  pods: podsPerNode,
  interfaces: podsPerNode,
  queuedReports: 0,
  lost: {},
  problems: [],
}

type Fleet = { readonly agents: number; readonly ports: readonly number[]; readonly until: number }

export function benchFleet(isQuick: boolean, say: (text: string) => void): Promise<BenchRows> {
  const [agents, seconds] = isQuick ? [50, 20] : [1000, Number(process.env.PORTOLAN_BENCH_FLEET_SECONDS ?? 600)]
  return onPostgres({ subject: 'the fleet is', connections: 2, say }, async ({ engine, url }) => {
    const [killed, survivor] = [await startBroker(['--database', url]), await startBroker(['--database', url])]
    say(`${agents} agents report for ${seconds} s …`)
    const fleet = { agents, ports: [killed.port, survivor.port], until: Date.now() + seconds * 1000 }
    const kill = sleep(seconds * 500).then(async () => {
      const peak = killed.peakMegabytes()
      await killed.end('SIGKILL')
      return peak
    })
    try {
      const sent = await Promise.all(Array.from({ length: agents }, (_, node) => runAgent(node, fleet)))
      // Flows that wait for their peer's node are stored too, in held_flows.
      const { rows } = await engine.query<{ node: string; hits: number }>({
        text: `select node, sum(hits)::int8 as hits from (select detail ->> 'node' as node, hits from flows
          union all select flow ->> 'node', jsonb_array_length(flow -> 'starts')
          from held_flows, jsonb_array_elements(flows::jsonb) flow) stored group by node`,
      })
      const stored = new Map(rows.map(({ node, hits }) => [node, hits]))
      const wrong = sent.reduce((sum, { count }, node) => sum + Math.abs(count - (stored.get(`node-${node}`) ?? 0)), 0)
      const total = sent.reduce((sum, { count }) => sum + count, 0)
      const reports = sent.reduce((sum, agent) => sum + agent.reports, 0)
      const result = `${wrong} of ${total} connections lost or doubled, at ${Math.round(reports / seconds)} reports/s`
      return [
        [
          `${agents} agents for ${seconds} s, two brokers, one killed`,
          result,
          '',
          '',
          '0',
          `${Math.max(await kill, survivor.peakMegabytes())} MB (300)`,
        ],
      ]
    } finally {
      await Promise.all([kill, survivor.end()])
    }
  })
}

/** More agents than the embedded database can serve every second, so the rate is its limit. */
export async function benchEmbeddedFleet(isQuick: boolean, data: string): Promise<Row> {
  const [agents, seconds] = [200, isQuick ? 30 : 180]
  const broker = await startBroker(['--data', data])
  try {
    const fleet = { agents, ports: [broker.port, broker.port], until: Date.now() + seconds * 1000 }
    const start = performance.now()
    const sent = await Promise.all(Array.from({ length: agents }, (_, node) => runAgent(node, fleet)))
    const rate = (sent.reduce((sum, { reports }) => sum + reports, 0) * 1000) / (performance.now() - start)
    return [
      `embedded: ${agents} agents for ${seconds} s`,
      `${Math.round(rate)} reports/s`,
      '',
      '',
      '',
      `${broker.peakMegabytes()} MB`,
    ]
  } finally {
    await broker.end()
  }
}

/** Each pod opens one connection per second. Those that open while a report is unacknowledged go into the next one. */
async function runAgent(node: number, { agents, ports, until }: Fleet): Promise<{ count: number; reports: number }> {
  const addressOf = (owner: number, pod: number): string => `10.${100 + (owner >> 8)}.${owner & 255}.${pod + 1}`
  const own = Array.from({ length: podsPerNode }, (_, pod) => ({
    namespace: namespaceOf(node),
    name: `${workloadOf(node)}-84b6cd5f79-r7xq${pod}`,
    uid: randomUUID(),
    address: addressOf(node, pod),
  }))
  const shared = {
    hostNetwork: false,
    labels: { app: workloadOf(node) },
    workload: { kind: 'Deployment', name: workloadOf(node) },
    startedAt: Date.now() * 1000,
  }
  const pods = own.map(({ address, ...pod }) => ({ ...pod, ...shared, addresses: [address] }))
  let [sequence, broker] = [0, node]
  await sleep((node / agents) * 1000)
  const start = Date.now()
  let [sentSeconds, podsDue] = [0, 0]
  for (; Date.now() < until; sequence++) {
    const [now, tick] = [Date.now(), sleep(1001)]
    const [time, hasAllPods] = [(start + sentSeconds * 1000) * 1000, now >= podsDue]
    const starts = Array.from({ length: Math.floor((now - start) / 1000) + 1 - sentSeconds }, (_, index) => index * 1e6)
    sentSeconds += starts.length
    if (hasAllPods) podsDue = now + 60_000
    const peer = addressOf((node + 1 + (sequence % 7)) % agents, sequence % podsPerNode)
    const flows = own.map((pod) => ({
      pod,
      peer,
      time,
      direction: 'EGRESS',
      protocol: 'TCP',
      port: 8080,
      decision: 'ALLOW',
      starts,
      packets: 9,
      bytes: 900,
    }))
    const report = {
      stream: 'bench',
      sequence,
      through: now * 1000,
      pendingAddresses: [],
      hasAllPods,
      pods: hasAllPods ? pods : [],
      flows,
    }
    const body = JSON.stringify({ clockOffset: 0, state, report })
    for (; !(await post(`http://127.0.0.1:${ports[broker % 2]}/api/v1/agents/node-${node}/reports`, body)); broker++) {
      if (Date.now() > until + 120_000) throw new Error(`no broker accepts the reports of node-${node}`)
      await sleep(500)
    }
    await tick
  }
  return { count: sentSeconds * podsPerNode, reports: sequence }
}

function post(url: string, body: string): Promise<boolean> {
  return fetch(url, { method: 'POST', body, headers: { 'Content-Type': 'application/json' } })
    .then((response) => response.text().then(() => response.ok))
    .catch(() => false)
}
