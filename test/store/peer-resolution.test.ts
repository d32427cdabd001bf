import { expect, test } from 'vitest'
import { matchAllFlowsFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import { describeStores } from './describe-stores'
import { allFlows, at, day, egress, ingest, noon, peerOf, putPod, putService, second, stamped } from './fixtures'

describeStores('peer resolution at ingest', (opened) => {
  test('a pod that started after the flow is never the peer, but one that started at that instant can be', async () => {
    const { store } = opened()
    await putPod(store, 'media/autobrr', '10.0.0.9', { startedAt: at('2026-08-04T09:12:41'), now: at('2026-08-05') })
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T10:00:00'))).toBeNull()
    expect(await stamped(store, egress('10.0.0.9', '2026-08-04T09:12:40'))).toBeNull()
    expect(await stamped(store, egress('10.0.0.9', '2026-08-04T09:12:41'))).toBe('pod media/autobrr')
  })

  test('traffic after a label or selector change is a new flow with the new labels', async () => {
    const { store } = opened()
    const label = (path: string, address: string, role: string) =>
      putPod(store, path, address, { uid: path, labels: { role } })
    const send = async (address: string, time: number) => void (await ingest(store, [egress(address, noon + time)]))
    await label('shop/web', '10.0.0.1', 'blue')
    await label('shop/db', '10.0.0.9', 'replica')
    await send('10.0.0.9', 1)
    await label('shop/db', '10.0.0.9', 'primary')
    await send('10.0.0.9', 2)
    await label('shop/web', '10.0.0.1', 'green')
    await send('10.0.0.9', 3)
    await send('10.0.0.9', 4)
    for (const [index, role] of ['old', 'new'].entries()) {
      await putService(store, 'shop/api', '10.96.0.5', { uid: 'api', selector: { role } })
      await send('10.96.0.5', 5 + index)
    }
    expect(
      (await allFlows(store)).map(({ pod, peer, hits }) => `${pod.labels?.role} ${peer?.labels?.role} ${hits}`).sort(),
    ).toEqual(['blue primary 1', 'blue replica 1', 'green new 1', 'green old 1', 'green primary 2'])
  })

  test('a running pod with an unknown start time is never the peer', async () => {
    const { store } = opened()
    await putPod(store, 'shop/ghost', '10.0.0.9', { startedAt: null })
    expect(await stamped(store, egress('10.0.0.9', noon))).toBeNull()
  })

  test('a running pod wins over a terminated one that started later', async () => {
    const { store } = opened()
    await putPod(store, 'shop/old', '10.0.0.9', { startedAt: at('2026-09-02'), now: at('2026-09-10') })
    await store.markDead({ name: 'old' }, at('2026-09-10'))
    await putPod(store, 'shop/new', '10.0.0.9', { startedAt: at('2026-08-01'), now: at('2026-09-10') })
    expect(await stamped(store, egress('10.0.0.9', '2026-09-03T00:00:00'))).toBe('pod shop/new')
  })

  test('among terminated pods, the latest start before the flow wins', async () => {
    const { store } = opened()
    const starts = { first: '2026-07-01', second: '2026-07-23T09:00:00', third: '2026-07-30' }
    for (const [name, start] of Object.entries(starts)) {
      await putPod(store, `shop/${name}`, '10.0.0.9', { startedAt: at(start), now: at('2026-08-02') })
      await store.markDead({ name }, at('2026-08-02'))
    }
    await putPod(store, 'shop/today', '10.0.0.9', { startedAt: at('2026-08-03'), now: at('2026-08-04') })
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T10:00:00'))).toBe('pod shop/second')
  })

  test('a terminated pod must have been seen, or have ended, at or after the time of the flow', async () => {
    const { store } = opened()
    await putPod(store, 'shop/gone', '10.0.0.9', { now: at('2026-07-23T09:59:59') })
    await store.passes.sweepStale(at('2026-07-23T11:00:00'), { staleSeconds: 900 })
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T10:00:00'))).toBeNull()
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T09:59:59'))).toBe('pod shop/gone')
  })

  test('flows between a pod’s last report and its reported termination keep their peer', async () => {
    const { store } = opened()
    await putPod(store, 'shop/gone', '10.0.0.9', { now: at('2026-07-23T09:59:20') })
    await store.markDead({ name: 'gone' }, at('2026-07-23T10:00:00'))
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T10:00:00'))).toBe('pod shop/gone')
    expect(await stamped(store, egress('10.0.0.9', '2026-07-23T10:00:01'))).toBeNull()
    const gone = await store.podByName('gone')
    expect([gone?.lastSeen, gone?.diedAt]).toEqual([at('2026-07-23T09:59:20'), at('2026-07-23T10:00:00')])
  })

  test('among pods with one IP, the latest start wins, and namespace and name break ties', async () => {
    const { store } = opened()
    for (const path of ['shop/b', 'cache/z', 'shop/a']) await putPod(store, path, '10.0.0.9')
    expect(await stamped(store, egress('10.0.0.9', noon))).toBe('pod cache/z')
    const starts = { a: '2026-07-01', c: '2026-07-02', b: '2026-07-02' }
    for (const [name, start] of Object.entries(starts)) {
      await putPod(store, `kube-system/${name}`, '192.168.0.5', { startedAt: at(start), isHostNetwork: true })
    }
    expect(await stamped(store, egress('192.168.0.5', noon))).toBe('node kube-system/b')
  })

  test('a Service is the peer if no pod owned the IP at that time, and it has a UID but no workload', async () => {
    const { store } = opened()
    await putPod(store, 'shop/late', '10.96.0.9', { startedAt: at('2026-08-04'), now: at('2026-08-04') })
    await putService(store, 'shop/db', '10.96.0.9', { uid: 's1', selector: { app: 'db' } })
    await ingest(store, [egress('10.96.0.9', noon)])
    expect((await allFlows(store))[0]?.peer).toEqual({
      kind: 'service',
      namespace: 'shop',
      name: 'db',
      uid: 's1',
      workload: null,
      labels: { app: 'db' },
      resolvedAt: noon,
    })
  })

  test('a terminated pod that owned the IP at that time takes precedence over a Service', async () => {
    const { store } = opened()
    await putPod(store, 'shop/gone', '10.96.0.9')
    await store.markDead({ name: 'gone' }, noon)
    await putService(store, 'shop/db', '10.96.0.9')
    expect(await stamped(store, egress('10.96.0.9', noon))).toBe('pod shop/gone')
  })

  test('a flow with an unresolved peer stores no peer, and its outcome gives the reason', async () => {
    const { store } = opened()
    await putPod(store, 'shop/late', '10.0.0.9', { startedAt: at('2026-08-04'), now: at('2026-08-04') })
    await ingest(store, [egress('10.0.0.8', noon), egress('10.0.0.9', noon - second)])
    const [never, rejected] = await allFlows(store)
    expect([never?.peer, never?.outcome]).toEqual([null, { kind: 'never-held' }])
    expect([rejected?.peer, rejected?.outcome]).toEqual([
      null,
      { kind: 'rejected', reason: 'started-after', nearest: { kind: 'pod', namespace: 'shop', name: 'late' } },
    ])
  })

  test('a host-network peer has kind node and the pod’s name', async () => {
    const { store } = opened()
    const workload = { kind: 'DaemonSet', name: 'proxy' }
    await putPod(store, 'kube-system/proxy-x', '192.168.0.5', { isHostNetwork: true, workload, uid: 'u5' })
    await ingest(store, [egress('192.168.0.5', noon)])
    expect((await allFlows(store))[0]?.peer).toMatchObject({ kind: 'node', name: 'proxy-x', uid: 'u5', workload })
  })

  test('an IP matches its owner in any notation, and a value that is not an IP is stored unchanged', async () => {
    const { store } = opened()
    await putPod(store, 'shop/dual', '10.0.0.9', { addresses: ['10.0.0.9', 'FD00::9'] })
    await putPod(store, 'shop/one', '10.0.0.10')
    await ingest(store, [egress('FD00:0:0:0:0:0:0:9', noon)])
    await ingest(store, [egress('::ffff:10.0.0.10', noon), egress('::1', noon), egress('fe80::1%eth0', noon)])
    const found = Object.fromEntries((await allFlows(store)).map((flow) => [flow.peerAddress, peerOf(flow)]))
    expect(found).toEqual({
      'fd00::9': 'pod shop/dual',
      '10.0.0.10': 'pod shop/one',
      '::1': null,
      'fe80::1%eth0': null,
    })
  })

  test('an empty UID is treated as absent', async () => {
    const { store } = opened()
    await putPod(store, 'shop/db-0', '10.0.0.9', { uid: '' })
    await ingest(store, [egress('10.0.0.9', noon)])
    expect((await allFlows(store))[0]?.peer?.uid).toBeNull()
  })

  test('a new pod with the same name does not change a stored peer’s UID or labels', async () => {
    const { store } = opened()
    await putPod(store, 'shop/db-0', '10.0.0.9', { uid: 'old', labels: { app: 'db', 'pod-template-hash': 'x' } })
    await ingest(store, [egress('10.0.0.9', noon)])
    await putPod(store, 'shop/db-0', '10.0.0.9', {
      uid: 'new',
      labels: { app: 'other' },
      startedAt: noon + second,
      now: noon + 2 * second,
    })
    await store.passes.lateResolve(noon + 10 * second, { windowSeconds: 600 })
    expect((await allFlows(store))[0]?.peer).toMatchObject({ uid: 'old', labels: { app: 'db' } })
    expect(await stamped(store, egress('10.0.0.9', noon + 3 * second))).toBe('pod shop/db-0')
    expect((await allFlows(store))[0]?.peer).toMatchObject({ uid: 'new', labels: { app: 'other' } })
  })

  test('pods with the same name in two namespaces are distinct peers', async () => {
    const { store } = opened()
    await putPod(store, 'shop/web-0', '10.0.0.8')
    await putPod(store, 'cache/web-0', '10.0.0.9')
    expect(await stamped(store, egress('10.0.0.8', noon))).toBe('pod shop/web-0')
    expect(await stamped(store, egress('10.0.0.9', noon))).toBe('pod cache/web-0')
  })

  test('traffic to a reused IP with a new owner is stored as a new flow', async () => {
    const { store } = opened()
    await putPod(store, 'shop/a', '10.0.0.9', { now: at('2026-07-23T09:00:00') })
    await ingest(store, [egress('10.0.0.9', '2026-07-23T08:00:00')])
    await store.markDead({ name: 'a' }, at('2026-07-23T09:00:00'))
    await putPod(store, 'shop/b', '10.0.0.9', { startedAt: at('2026-07-23T10:00:00') })
    const answer = await ingest(store, [egress('10.0.0.9', '2026-07-23T11:00:00')])
    expect(answer.stored).toBe(1)
    expect((await allFlows(store)).map(peerOf)).toEqual(['pod shop/b', 'pod shop/a'])
  })

  test('a connection to a node port resolves to the Service that has it', async () => {
    const { store } = opened()
    await putPod(store, 'kube-system/proxy-x', '192.168.0.5', { isHostNetwork: true })
    await putService(store, 'shop/web', '10.96.0.9', { nodePorts: [{ protocol: 'TCP', port: 30_080 }] })
    expect(await stamped(store, egress('192.168.0.5', noon, { peerPort: 30_080 }))).toBe('service shop/web')
    expect(await stamped(store, egress('192.168.0.5', noon - second, { peerPort: 30_080, protocol: 'UDP' }))).toBe(
      'node kube-system/proxy-x',
    )
    const incoming = egress('192.168.0.5', noon - 2 * second, { direction: 'INGRESS', ownPort: 80, peerPort: 30_080 })
    expect(await stamped(store, incoming)).toBe('node kube-system/proxy-x')
  })

  test('an external IP or load balancer IP resolves to its Service until the Service is deleted', async () => {
    const { store } = opened()
    const addresses = [
      { address: '10.96.0.9', kind: 'cluster' },
      { address: '203.0.113.7', kind: 'load-balancer' },
      { address: '203.0.113.8', kind: 'external' },
    ] as const
    await putService(store, 'shop/web', '', { addresses })
    expect(await stamped(store, egress('203.0.113.7', noon))).toBe('service shop/web')
    expect(await stamped(store, egress('203.0.113.8', noon))).toBe('service shop/web')
    expect(await store.deleteService({ namespace: 'shop', name: 'web' }, noon + second)).toBe(1)
    expect(await stamped(store, egress('203.0.113.7', noon + 2 * second))).toBeNull()
    expect(await store.holderAt('203.0.113.7', noon + second)).toMatchObject({ kind: 'resolved', peerKind: 'service' })
    expect(await store.holderAt('203.0.113.7', noon + 2 * second)).toMatchObject({
      kind: 'rejected',
      reason: 'ended-before',
      nearest: { name: 'web', addressKind: 'load-balancer' },
    })
    expect((await store.services({}, { limit: 10 })).rows).toEqual([])
    expect((await store.services({ withDeleted: true }, { limit: 10 })).rows[0]?.addresses).toHaveLength(3)
  })

  test('a ClusterIP belongs to the Service that was most recently reported with it', async () => {
    const { store } = opened()
    await store.putService(
      { namespace: 'shop', name: 'old', addresses: [{ address: '10.96.0.9', kind: 'cluster' }], isComplete: true },
      noon - day,
    )
    await putService(store, 'shop/new', '10.96.0.9')
    expect(await stamped(store, egress('10.96.0.9', noon + second))).toBe('service shop/new')
    expect((await store.serviceByAddress('10.96.0.9'))?.name).toBe('new')
    const history = await store.ownershipHistory('10.96.0.9', { limit: 10 })
    expect(history.rows.map(({ holder, heldUntil }) => [holder.name, heldUntil])).toEqual([
      ['new', null],
      ['old', noon],
    ])
  })

  test('flows with the same ID and time are not skipped by paging or by late resolution', async () => {
    const { store } = opened()
    const id = '00000000-0000-0000-0000-000000000000'
    const addresses = [1, 2, 3, 4, 5].map((index) => `10.0.1.${index}`)
    await ingest(
      store,
      addresses.map((address) => egress(address, noon, { id })),
    )
    const read: StoredFlow[] = []
    for (let page = await store.flows(matchAllFlowsFilter, { limit: 2 }); ;) {
      read.push(...page.rows)
      if (page.next === undefined) break
      page = await store.flows(matchAllFlowsFilter, { limit: 2, cursor: page.next })
    }
    expect(read.map(({ peerAddress }) => peerAddress).sort()).toEqual(addresses)
    await putPod(store, 'shop/db', '', { addresses })
    expect(await store.passes.lateResolve(noon, { windowSeconds: 600, chunkRows: 2 })).toMatchObject({
      done: { examined: 5, resolved: 5 },
    })
  })

  test('a flow stores its own pod’s UID, workload and labels', async () => {
    const { store } = opened()
    const workload = { kind: 'Deployment', name: 'web' }
    await putPod(store, 'shop/web', '10.0.0.1', { uid: 'w1', workload, labels: { app: 'web' } })
    await ingest(store, [egress('8.8.8.8', noon)])
    expect((await allFlows(store))[0]?.pod).toMatchObject({ uid: 'w1', workload, labels: { app: 'web' } })
  })
})
