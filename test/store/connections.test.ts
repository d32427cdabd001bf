import { expect, test } from 'vitest'
import { exactDays } from '#broker/store/reads/connection-rollup'
import { listPartitionDays } from '#broker/store/schema/partitions'
import type { Store } from '#broker/store/store'

import { type FlowFilter, matchAllFlowsFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import { generate } from '../support/observed'
import { expectEqualReviews } from './compare-sums'
import { describePostgres, describeStores } from './describe-stores'
import { day, egress, ingest, noon, putPod, second } from './fixtures'

const web = { labels: { app: 'web' }, workload: { kind: 'Deployment', name: 'web' } }
const db = { labels: { app: 'db' }, workload: { kind: 'StatefulSet', name: 'db' } }

async function postStory(store: Store): Promise<void> {
  await putPod(store, 'shop/web-1', '10.0.0.1', { uid: 'web-1', ...web })
  await putPod(store, 'shop/web-2', '10.0.0.2', { uid: 'web-2', ...web })
  await putPod(store, 'shop/db-0', '10.0.0.9', { uid: 'db-0', ...db })
  await putPod(store, 'shop/bare', '10.0.0.7', { uid: 'bare', labels: {} })
  await putPod(store, 'infra/exporter-1', '10.9.0.1', { uid: 'exporter-1', isHostNetwork: true, ...web })
  const from = (name: string, address: string, peer: string, more: object = {}) =>
    egress(peer, noon, { pod: { namespace: 'shop', name, address }, ...more })
  const toWeb = (peer: string, time: number) =>
    egress(peer, time, {
      pod: { namespace: 'shop', name: 'db-0', address: '10.0.0.9' },
      direction: 'INGRESS',
      ownPort: 5432,
      peerPort: 40_000,
    })
  await ingest(store, [
    from('web-1', '10.0.0.1', '10.0.0.9', { hits: 3 }),
    from('web-2', '10.0.0.2', '10.0.0.9', { hits: 4, time: noon + second }),
    from('web-2', '10.0.0.2', '10.0.0.9', { decision: 'DROP' }),
    from('web-1', '10.0.0.1', '10.0.0.2', { peerPort: 80 }),
    from('web-2', '10.0.0.2', '10.0.0.1', { peerPort: 80 }),
    from('web-1', '10.0.0.1', '10.0.0.1', { peerPort: 80 }),
    from('web-1', '10.0.0.1', '203.0.113.1'),
    from('web-2', '10.0.0.2', '203.0.113.1'),
    from('web-2', '10.0.0.2', '203.0.113.2'),
    from('bare', '10.0.0.7', '10.0.0.9'),
    from('web-1', '10.0.0.1', '10.0.0.7'),
    from('web-2', '10.0.0.2', '10.0.0.7'),
    from('web-1', '10.0.0.1', '10.9.0.1'),
    egress('10.0.0.9', noon, { pod: { namespace: 'infra', name: 'exporter-1', address: '10.9.0.1' } }),
    toWeb('10.0.0.1', noon),
    toWeb('10.0.0.2', noon + 2 * second),
  ])
}

async function rowsOf(pages: AsyncIterable<readonly StoredFlow[]>): Promise<readonly StoredFlow[]> {
  const rows: StoredFlow[] = []
  for await (const page of pages) rows.push(...page)
  return rows
}

function policiesOf(rows: readonly StoredFlow[]): readonly string[] {
  return generate(rows).policies.map(({ text }) => text)
}

const hitsOf = (rows: readonly StoredFlow[]): number => rows.reduce((sum, { hits }) => sum + hits, 0)

describeStores('connections', (opened) => {
  test.each<[string, FlowFilter]>([
    ['of all flows', matchAllFlowsFilter],
    [
      'of one namespace and time range',
      { since: noon, terms: [{ anyOf: [{ field: 'namespace', side: 'either', namespace: 'shop' }] }] },
    ],
  ])('aggregated connections %s give the same policies and hit counts as the raw flows', async (_title, filter) => {
    const { store, engine } = opened()
    await postStory(store)
    const rows = await rowsOf(store.streamFlows(filter))
    const connections = await rowsOf(store.streamSums(filter))
    expect(policiesOf(connections)).toEqual(policiesOf(rows))
    expect(policiesOf(connections).length).toBeGreaterThan(2)
    expect(hitsOf(connections)).toBe(hitsOf(rows))
    expect(connections).toHaveLength(11)
    const forReleasedClients = await rowsOf(store.streamConnections(filter))
    expect(forReleasedClients).toHaveLength(engine.kind === 'embedded' ? 16 : 11)
    expect(hitsOf(forReleasedClients)).toBe(hitsOf(rows))
  })

  test('the sums list each pod once with its own times, and their ids lead to their flows', async () => {
    const { store } = opened()
    await postStory(store)
    const sums = await rowsOf(store.streamSums(matchAllFlowsFilter))
    const pods = sums.flatMap(({ sum }) => sum?.pods ?? []).filter(({ name }) => name.startsWith('web'))
    expect(pods.map(({ name, lastSeen }) => `${name} ${lastSeen - noon}`).sort()).toEqual([
      'web-1 0',
      `web-2 ${second}`,
    ])
    const id = sums.find(({ hits }) => hits === 7)?.sum?.id ?? ''
    const flows = await rowsOf(store.streamFlowsOfSums(matchAllFlowsFilter, [id]))
    expect(flows.map(({ pod, hits }) => `${pod.name} ${hits}`)).toEqual(['web-2 4', 'web-1 3'])
    const elsewhere: FlowFilter = { terms: [{ anyOf: [{ field: 'namespace', side: 'either', namespace: 'infra' }] }] }
    expect(await rowsOf(store.streamFlowsOfSums(elsewhere, [id]))).toEqual([])
  })

  test.each(['web', '1/', `${2n ** 63n}/web`])('the id %s is rejected', (id) => {
    expect(() => opened().store.streamFlowsOfSums(matchAllFlowsFilter, [id])).toThrow('invalid sum')
  })

  test('a sum is not lost if the peer of its latest flow is resolved during the read', async () => {
    const { store, engine } = opened()
    await postStory(store)
    const before = hitsOf(await rowsOf(store.streamFlows(matchAllFlowsFilter)))
    const pod = (name: string, address: string) => ({ pod: { namespace: 'shop', name, address } })
    await ingest(store, [
      egress('10.0.0.50', noon - 90 * second, pod('web-1', '10.0.0.1')),
      egress('10.0.0.50', noon - 5 * second, pod('web-2', '10.0.0.2')),
    ])
    const pages = store.streamSums(matchAllFlowsFilter)[Symbol.asyncIterator]()
    // Each day that has a partition gives one empty page. The later days have no flows.
    const days = await listPartitionDays(engine)
    for (const _ of days.filter((one) => one <= '2026-07-23')) expect((await pages.next()).value).toEqual([])
    await putPod(store, 'shop/late', '10.0.0.50', { uid: 'late', startedAt: noon - 30 * second })
    await store.passes.lateResolve(noon, { windowSeconds: 600 })
    const sums = await rowsOf({ [Symbol.asyncIterator]: () => pages })
    expect(sums.filter(({ peer }) => peer?.name === 'late')).toHaveLength(1)
    expect(hitsOf(sums)).toBe(before + 2)
  })

  test('the review of the sums equals that of the flows', () => expectEqualReviews(opened(), 6), 60_000)
})

describePostgres('aggregated connections', (opened) => {
  test('the daily sums of release 0.11.0 are not used, and are replaced', async () => {
    const { store, engine } = opened()
    await postStory(store)
    const expected = await rowsOf(store.streamSums(matchAllFlowsFilter))
    await store.passes.foldEdges(noon)
    await store.passes.sumTraffic(noon + day, 0)
    await engine.query({ text: 'delete from connection_sums where hits = 0' })
    await engine.query({ text: `update connection_sums set group_key = '(4,1,,,,"10.0.0.9",f,,EGRESS,TCP)'` })
    const hitsAndPods = (rows: readonly StoredFlow[]) => [
      rows.length,
      hitsOf(rows),
      rows.flatMap(({ sum }) => sum?.pods ?? []).length,
    ]
    expect(hitsAndPods(await rowsOf(store.streamSums(matchAllFlowsFilter)))).toEqual(hitsAndPods(expected))
    expect(await store.passes.sumTraffic(noon + 2 * day, 0)).toMatchObject({ done: { days: 1 } })
    expect(await exactDays(engine, matchAllFlowsFilter)).toEqual(['2026-07-23'])
    expect(hitsAndPods(await rowsOf(store.streamSums(matchAllFlowsFilter)))).toEqual(hitsAndPods(expected))
  })

  test('a connection has the first and last times of its rows', async () => {
    const { store } = opened()
    await postStory(store)
    const connections = await rowsOf(store.streamConnections(matchAllFlowsFilter))
    const toDb = connections.find(({ decision, hits }) => decision === 'ALLOW' && hits === 7)
    expect(toDb).toMatchObject({ firstSeen: noon, lastSeen: noon + second, peer: { name: 'db-0' } })
  })
})
