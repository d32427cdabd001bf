/** The work that each agent report causes in the database, counted rather than timed. */
import { expect, test } from 'vitest'
import type { IncomingAgentReport } from '#broker/store/agents/agent-store'
import { listAgents, storeReport } from '#broker/store/agents/store-report'
import { type Engine, inTransaction } from '#broker/store/engines/engine'
import type { AgentRecord } from '#wire/agent-report'
import { describeStores } from './describe-stores'

const now = Date.now() * 1000
const state = {
  version: '1',
  source: 'bpf',
  mode: 'disabled',
  pods: 1,
  interfaces: 1,
  queuedReports: 0,
  lost: {},
  problems: [],
} as const
const podOf = (node: number) => ({
  namespace: 'shop',
  name: `web-${node}`,
  uid: `uid-${node}`,
  address: `10.${node}.0.1`,
})

/** The pod of each node calls the other node's pod through a Service, so its flow waits for that node's next report. */
function post(sequence: number, more = {}): IncomingAgentReport {
  const node = sequence % 2
  const [pod, time] = [podOf(node), now + sequence]
  const flow = {
    pod,
    time,
    direction: 'EGRESS' as const,
    protocol: 'TCP',
    decision: 'ALLOW' as const,
    peer: '10.96.0.5',
    port: 80,
    service: { address: '10.96.0.5', port: 80 },
    backend: { address: podOf(1 - node).address, port: 8080 },
    starts: [0],
  }
  const pods = sequence < 2 ? [{ ...pod, addresses: [pod.address], hostNetwork: false, labels: {}, startedAt: 1 }] : []
  const report = {
    stream: 's',
    sequence,
    through: time,
    pendingAddresses: [],
    hasAllPods: false,
    pods,
    flows: [flow],
    ...more,
  }
  const limits = { futureSeconds: 300, pastSeconds: 300 }
  return { node: `node-${node}`, clockOffset: 0, state: { ...state, problems: [] }, report, now: time, limits }
}

describeStores('agent reports', (opened) => {
  test('the statements that store a report use cached query plans', async () => {
    const { engine } = opened()
    // Query plans are cached per connection.
    const replanned = await engine.session(async (session) => {
      const pinned: Engine = {
        ...engine,
        query: session.query,
        transaction: (work) => inTransaction(session, work),
        session: (work) => work(session),
        bulk: { query: session.query, transaction: (work) => inTransaction(session, work) },
      }
      for (let sequence = 0; sequence < 40; sequence++) await storeReport(pinned, post(sequence), false)
      const { rows } = await session.query<{ name: string; is_cached: boolean }>({
        text: 'select name, generic_plans > custom_plans as is_cached from pg_prepared_statements where generic_plans + custom_plans > 30',
      })
      expect(rows.length).toBeGreaterThanOrEqual(7)
      return rows.filter(({ is_cached }) => !is_cached).map(({ name }) => name)
    })
    // Citus plans every statement on a distributed table.
    const { rows: citus } = await engine.query({ text: `select from pg_extension where extname = 'citus'` })
    expect(replanned).toEqual(citus.length > 0 ? ['ingest-small'] : [])
  })

  test('vacuuming held_flows removes the rows of stored flows and keeps the flows that are still held', async () => {
    const { engine, store } = opened()
    for (let sequence = 0; sequence < 50; sequence++) await store.agents.report(post(sequence))
    await store.passes.vacuumQueues()
    const { rows } = await engine.query({ text: `select reltuples::int from pg_class where relname = 'held_flows'` })
    expect(rows).toEqual([{ reltuples: 1 }])
  })

  test('a flow that the database refuses does not cause the rest of the report to be rejected', async () => {
    const [flow] = post(0).report.flows
    const flows = [flow, { ...flow, port: 81, packets: 2 ** 64 }, { ...flow, port: 82 }]
    expect(await opened().store.agents.report(post(0, { flows }))).toMatchObject({ stored: 2, bad: [{ index: 1 }] })
  })
})

describeStores('agent outages', (opened) => {
  test('a long gap before an agent’s restart is recorded as an outage, and a short one is not', async () => {
    const { engine } = opened()
    const outageAfter = async (stream: string, seconds: number) => {
      const time = now + seconds * 1e6
      const sent = post(2, { stream, through: time, flows: [] })
      await storeReport(engine, { ...sent, now: time, state: { ...sent.state, startedAt: time } }, false)
      return ((await listAgents(engine))[0]?.state as Partial<AgentRecord> | undefined)?.lastOutage
    }
    const outage = { from: now + 5e6, until: now + 100e6 }
    const seen = [
      await outageAfter('a', 0),
      await outageAfter('b', 5),
      await outageAfter('c', 100),
      await outageAfter('d', 105),
    ]
    expect(seen).toEqual([undefined, undefined, outage, outage])
  })
})

describeStores('gaps that an agent reports', (opened) => {
  test('keep their own times, also if they arrive late and in an otherwise empty report', async () => {
    const { store } = opened()
    const at = (minutes: number) => now + minutes * 60e6
    const send = (sequence: number, minutes: number, more: object) => {
      const sent = post(sequence, { through: at(minutes), flows: [], ...more })
      return store.agents.report({ ...sent, now: at(minutes), state: { ...sent.state, startedAt: now } })
    }
    const { address, ...pod } = podOf(0)
    await send(2, 0, { pods: [{ ...pod, addresses: [address], hostNetwork: false, labels: {}, startedAt: now }] })
    const gaps = [
      { from: at(10), until: at(20) },
      { from: at(40), until: at(50) },
    ]
    await send(4, 60, { gaps: gaps.slice(1) })
    await send(6, 60, { gaps: gaps.slice(0, 1) })
    expect((await store.memory.history())?.workloads).toMatchObject([{ gaps }])
  })
})
