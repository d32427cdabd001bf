/** The work that each agent report causes in the database, counted rather than timed. */
import { expect, test } from 'vitest'
import type { AgentPost } from '#store/agents/agent-store'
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
function post(sequence: number, more = {}): AgentPost {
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
  const send = async (count: number) => {
    for (let sequence = 0; sequence < count; sequence++) await opened().store.agents.report(post(sequence))
  }

  test('the statements of a report are planned a bounded number of times', async () => {
    await send(40)
    const { rows } = await opened().engine.query<{ name: string }>({
      text: 'select name from pg_prepared_statements where generic_plans > custom_plans',
    })
    const statements = [
      'advance-agent',
      'release-flows',
      'address-sources',
      'hold-flows',
      'owner-changes',
      'flow-owners',
      'ingest-small',
    ]
    expect(rows.map(({ name }) => name)).toEqual(expect.arrayContaining(statements))
  })

  test('a vacuum removes the rows of released flows, and keeps the flows that still wait', async () => {
    const { engine, store } = opened()
    await send(200)
    await store.passes.vacuumQueues()
    const { rows } = await engine.query({ text: `select reltuples::int from pg_class where relname = 'held_flows'` })
    expect(rows).toEqual([{ reltuples: 1 }])
  })

  test('a flow that the database refuses is rejected alone', async () => {
    const [flow] = post(0).report.flows
    const flows = [flow, { ...flow, port: 81, packets: 2 ** 64 }, { ...flow, port: 82 }]
    expect(await opened().store.agents.report(post(0, { flows }))).toMatchObject({ stored: 2, bad: [{ index: 1 }] })
  })
})
