/** Agent reports on both databases: exactly-once storage, and the right owner whatever order nodes report in. */
import { expect, test } from 'vitest'
import { emptyCluster } from '../../src/objects/model/cluster'
import type { ObjectFeed } from '../../src/sources/object-feed'
import type { AgentRecord } from '../../src/wire/agent-report'
import type { FlowRecord } from '../../src/wire/flow-record'
import { describeBroker } from './engines'
import { instantOf } from './manual-clock'

const at = (seconds: number) => instantOf('2026-09-10T11:00:00') + Math.round(seconds * 1e6)
const state = {
  version: '1',
  source: 'bpf',
  mode: 'disabled',
  pods: 1,
  interfaces: 1,
  queuedReports: 0,
  lost: {},
  problems: [],
}
const pod = (name: string, address: string, started: number, ended?: number) => ({
  namespace: 'shop',
  name,
  uid: `uid-${name}`,
  addresses: [address],
  hostNetwork: false,
  labels: { app: name },
  workload: { kind: 'Deployment', name },
  startedAt: at(started),
  ...(ended !== undefined && { endedAt: at(ended) }),
})
const flow = (port: number, peer: string, time: number, more = {}) => ({
  pod: { namespace: 'shop', name: 'db', uid: 'uid-db', address: '10.1.0.1' },
  direction: 'INGRESS',
  protocol: 'TCP',
  decision: 'ALLOW',
  port,
  peer,
  time: at(time),
  starts: [0],
  packets: 9,
  bytes: 900,
  ...more,
})

/** Undefined while the Nodes are not listed. */
let nodes: readonly string[] | undefined
const objects: ObjectFeed = {
  name: 'cluster',
  read: () => ({ cluster: emptyCluster, findings: [], input: { objects: [], gaps: [], isLive: false } }),
  warning: () => undefined,
  hasNode: (name) => nodes?.includes(name),
  close: () => undefined,
}

describeBroker({ objects }, (broker) => {
  let sequence = 0
  const report = (node: string, through: number, more = {}, clockOffset = 0) =>
    broker().send(`/api/v1/agents/${node}/reports`, {
      clockOffset,
      state,
      report: {
        stream: 's',
        sequence: ++sequence,
        through: at(through),
        pendingAddresses: [],
        pods: [],
        hasAllPods: false,
        flows: [],
        ...more,
      },
    })
  const flows = async (port: number) =>
    (await broker().read<{ items: FlowRecord[] }>(`/api/v1/flows?port=${port}`)).items
  const peers = async (port: number) =>
    (await flows(port)).map((one) => `${one.peer.name} ${one.hits} ${one.packets}`).sort()

  test('a retried report is stored once, also when the retries overlap', async () => {
    await report('a', 0, { pods: [pod('db', '10.1.0.1', 0)] })
    const same = { sequence: sequence + 1, flows: [flow(1, '203.0.113.1', 1)] }
    await Promise.all([report('a', 2, same), report('a', 2, same)])
    await report('a', 2, same)
    expect(await flows(1)).toMatchObject([{ hits: 1, packets: 9, bytes: 900, node: 'a' }])
  })

  test('later traffic on a reported connection adds packets and bytes, but not another connection', async () => {
    await report('a', 9, { flows: [flow(1, '203.0.113.1', 8, { starts: [], openedAt: at(1) })] })
    expect(await flows(1)).toMatchObject([{ hits: 1, packets: 18, bytes: 1800 }])
  })

  test('connections from an IP that is reused within a second go to the right pods, even if the pods are reported late', async () => {
    await report('b', 9, { pods: [pod('old', '10.2.0.1', 0)] })
    await report('a', 11, { flows: [flow(2, '10.2.0.1', 10, { starts: [0, 100_000, 700_000] })] })
    expect(await peers(2)).toEqual([])
    await report('b', 11, { pods: [pod('old', '10.2.0.1', 0, 10.4)], pendingAddresses: ['10.2.0.1'] })
    expect(await peers(2)).toEqual([])
    await report('b', 12, { pods: [pod('new', '10.2.0.1', 10.5)] })
    expect(await peers(2)).toEqual(['new 1 3', 'old 2 6'])
  })

  test('retransmissions on a terminated pod’s connection are not attributed to the IP’s next owner', async () => {
    await report('a', 12, { flows: [flow(2, '10.2.0.1', 11.5, { starts: [], openedAt: at(10.1) })] })
    expect(await peers(2)).toEqual(['new 1 3', 'old 2 15'])
  })

  test('an idle connection is dropped if its peer got its address after the last packet', async () => {
    const idle = (port: number, since: number) =>
      flow(port, '10.2.0.1', 11.8, { wasOpen: true, idleSince: at(since), packets: 0, bytes: 0 })
    await report('a', 12, { flows: [idle(41, 9), idle(42, 11)] })
    expect([await peers(41), await peers(42)]).toEqual([[], ['new 1 0']])
  })

  test('an agent that restarts does not count its open connections again', async () => {
    const open = flow(43, '203.0.113.1', 12, { wasOpen: true, idleSince: at(2), starts: [0, 0], packets: 0, bytes: 0 })
    await report('restarting', 12, { flows: [open] })
    await report('restarting', 12, { stream: 'second' })
    await report('restarting', 12, { stream: 'second', flows: [open] })
    expect(await flows(43)).toMatchObject([{ hits: 2, wasOpen: true }])
  })

  test('a Service flow waits for the backend node’s report, and then names the Service and the backend pod', async () => {
    await broker().send('/svc/spec', { svc_name: 'api', svc_namespace: 'shop', svc_ip: '10.96.0.5' })
    await report('c', 12, {
      node: { uid: 'c', createdAt: at(0), addresses: ['192.168.0.3'], podCidrs: ['10.3.0.0/24'] },
    })
    const called = {
      direction: 'EGRESS',
      service: { address: '10.96.0.5', port: 3 },
      backend: { address: '10.3.0.1', port: 80 },
    }
    await report('a', 14, { flows: [flow(3, '10.96.0.5', 13, called)] })
    await report('c', 14, { pods: [pod('api', '10.3.0.1', 12.5)] })
    expect(await flows(3)).toMatchObject([
      { service: { name: 'api', port: 3 }, backend: { name: 'api', port: 80, workload: { kind: 'Deployment' } } },
    ])
  })

  test('traffic with a node IP is attributed to the node, not to a host-network pod', async () => {
    await report('c', 15, { pods: [{ ...pod('exporter', '', 14), addresses: [], hostNetwork: true }] })
    await report('a', 17, { flows: [flow(4, '192.168.0.3', 16)] })
    expect(await flows(4)).toMatchObject([{ peer: { kind: 'node', namespace: '', name: 'c' } }])
  })

  test('an agent’s clock offset is applied to its pods and flows', async () => {
    await report('d', 82, { pods: [pod('first', '10.4.0.1', 70, 80), pod('second', '10.4.0.1', 80.1)] }, -60e6)
    await report('a', -38, { flows: [flow(5, '10.4.0.1', -39)] }, 60e6)
    expect(await peers(5)).toEqual(['second 1 9'])
  })

  test('a pod that is missing from its agent’s full pod list is recorded as ended at the previous report', async () => {
    await report('d', 40, { hasAllPods: true })
    await report('a', 40, { flows: [flow(6, '10.4.0.1', 30)] })
    expect(await flows(6)).toMatchObject([{ peer: { kind: null, outcome: { reason: 'ended-before' } } }])
  })

  test('flows wait one minute for a silent agent, which is then listed as silent', async () => {
    await report('a', 51, { flows: [flow(7, '10.2.0.1', 50)] })
    expect(await peers(7)).toEqual([])
    broker().clock.set('2026-09-10T12:01:00')
    await report('a', 111)
    expect(await peers(7)).toEqual(['new 1 9'])
    const { items } = await broker().read<{ items: AgentRecord[] }>('/api/v1/agents')
    // The reports of this file are an hour old.
    expect(items.slice(0, 2).map(({ node, health }) => `${node} ${health}`)).toEqual(['a degraded', 'b silent'])
  })

  test('an invalid flow is rejected with the reason and the others are stored', async () => {
    const receipt = await report('a', 112, { flows: [flow(8, '203.0.113.1', 9000), flow(8, '203.0.113.2', 100)] })
    expect(receipt).toMatchObject({ rejected: 1, reason: expect.stringContaining('time_stamp') })
    expect(await flows(8)).toHaveLength(1)
  })

  test('a pod that claims the IP of a running pod on another node is recorded as ended before that pod started', async () => {
    const pods = [pod('claim', '10.2.0.1', 100), pod('free', '10.1.0.9', 100)]
    const sent = { stream: 's', sequence, through: at(112), pendingAddresses: [], hasAllPods: false, pods, flows: [] }
    const kept = await broker().store.agents.keepOwnPods(
      { node: 'a', report: sent, clockOffset: 5, now: at(112) },
      async ({ name }) => (name === 'new' ? { uid: 'uid-new', node: 'b', addresses: ['10.2.0.1'] } : undefined),
    )
    expect(kept.pods.map(({ endedAt }) => endedAt)).toEqual([at(10.5) - 6, undefined])
  })

  test('a pod reported with a start time in the future does not replace a running pod with the same name', async () => {
    const now = (broker().clock.now() - at(0)) / 1e6
    await report('a', now, { pods: [{ ...pod('web-0', '10.1.0.77', now + 1e6), uid: 'future' }] })
    await broker().clock.advance(2)
    await report('b', now + 2, { pods: [pod('web-0', '10.2.0.77', now + 1)] })
    expect(await broker().store.podByUid('uid-web-0')).toMatchObject({ nodeName: 'b', isDead: false })
    expect(await broker().store.podByUid('future')).toMatchObject({ isDead: true })
  })

  test('when a silent agent’s Node is deleted, its pods end and the flows that waited for it are stored', async ({
    onTestFinished,
  }) => {
    onTestFinished(() => {
      nodes = undefined
    })
    const { clock, store } = broker()
    const now = () => (clock.now() - at(0)) / 1e6
    const pass = async (seconds: number) => {
      await expect.poll(clock.isIdle).toBe(true)
      await clock.advance(seconds)
      await expect.poll(clock.isIdle).toBe(true)
    }
    const listed = async () =>
      (await broker().read<{ items: AgentRecord[] }>('/api/v1/agents')).items.map(({ node }) => node)
    const node = (uid: string, addresses: string[]) => ({ uid, createdAt: at(now()), addresses, podCidrs: [] })
    const nodePort = { protocol: 'TCP', port: 30_080 }
    await store.putService(
      { namespace: 'shop', name: 'np', addresses: [], nodePorts: [nodePort], isComplete: true },
      at(0),
    )
    const start = now()
    const last = {
      sequence: sequence + 1,
      node: node('e', ['192.168.0.5', '192.168.0.6']),
      pods: [pod('lost', '10.5.0.1', start)],
      flows: [flow(11, '203.0.113.1', start)],
    }
    await report('e', start, last)
    await report('c', start, { pods: [pod('kept', '10.3.0.9', start)] })
    await pass(35)
    expect(await listed()).toContain('e')

    await report('f', now(), { node: node('f', ['192.168.0.6']) })
    await report('a', now(), { flows: [flow(9, '10.5.0.1', now() - 1)] })
    expect(await flows(9)).toEqual([])
    nodes = ['a', 'b', 'c', 'd']
    // Node c is silent but exists, and f is not in the list but reports.
    expect(await listed()).toEqual(['a', 'b', 'c', 'd', 'f'])
    await pass(6)
    expect((await store.agents.list()).map((one) => one.node)).toEqual(['a', 'b', 'c', 'd', 'f'])
    expect(await flows(9)).toMatchObject([{ peer: { kind: null, outcome: { reason: 'ended-before' } } }])
    expect(await store.podByUid('uid-lost')).toMatchObject({ isDead: true, diedAt: at(start) })
    expect(await store.podByUid('uid-kept')).toMatchObject({ isDead: false })
    expect(await store.holderAt('192.168.0.5', clock.now())).toMatchObject({ kind: 'rejected' })
    expect(await store.holderAt('192.168.0.5', at(start), nodePort)).toMatchObject({ holder: { name: 'np' } })
    await report('e', start, last)
    expect(await flows(11)).toMatchObject([{ hits: 1 }])
    expect(await store.holderAt('192.168.0.6', clock.now(), nodePort)).toMatchObject({ holder: { name: 'np' } })
    const history = await store.ownershipHistory('192.168.0.6', { limit: 9 })
    expect(history.rows.map(({ holder, isDead }) => `${holder.name} ${isDead}`)).toEqual(['f false', 'e true'])

    // The replacement node has the same pod CIDR, so flows wait for its agent.
    await report('f', now() - 2, { node: { ...node('f', ['192.168.0.6']), podCidrs: ['10.5.0.0/24'] } })
    await report('a', now(), { flows: [flow(10, '10.5.0.1', now() - 1)] })
    await report('f', now(), { pods: [pod('next', '10.5.0.1', now() - 1.5)] })
    expect(await peers(10)).toEqual(['next 1 9'])

    await report('e', now(), { pods: [pod('lost', '10.5.0.1', start)] })
    expect(await store.podByUid('uid-lost')).toMatchObject({ isDead: false })
  })
})
