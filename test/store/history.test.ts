/** Late reports, retries, rollups and pruning. */
import { expect, test } from 'vitest'
import { toKnownPod } from '#broker/directory-records'
import { emptyDirectory } from '#flows/directory'
import { printPodOwner } from '#wire/owner-record'
import { readPostedPod } from '#wire/pod-record'
import { generate as generateFrom } from '../support/observed'
import { describeStores } from './describe-stores'
import { allFlows, day, egress, ingest, noon, peerOf, putPod, second } from './fixtures'

const page = { limit: 100 }
const lastDay = { since: noon - day, until: noon + second, terms: [] }

describeStores('IP ownership history', (opened) => {
  const pod = (name: string, address: string, more = {}) =>
    putPod(opened().store, `shop/${name}`, address, {
      uid: name,
      labels: { app: name },
      workload: { kind: 'Deployment', name },
      ...more,
    })
  const ofWorkload = async (name: string) =>
    (await opened().store.flows({ terms: [{ anyOf: [{ field: 'workload', side: 'either', name }] }] }, page)).rows
  async function edges(since = lastDay.since) {
    await opened().store.passes.foldEdges(noon)
    const { rows } = await opened().store.edges({ ...lastDay, since }, page)
    return rows.map(({ from, to, hits }) => `${from.workload?.name} > ${to.workload?.name ?? to.kind} ${hits}`)
  }
  async function generate() {
    const { store } = opened()
    const known = {
      ...emptyDirectory,
      pods: (await store.pods({}, page)).rows.map((one) => toKnownPod(printPodOwner(one))),
    }
    const flows = []
    for await (const rows of store.streamConnections({ terms: [] })) flows.push(...rows)
    const { policies, findings } = generateFrom(flows, { known })
    return { text: policies.map(({ text }) => text).join(), codes: findings.map(({ code }) => code) }
  }

  test('a pod reported after the late resolution window still appears as the peer in policies, filters and the map', async () => {
    const { store } = opened()
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('10.0.0.8', noon - 700 * second), egress('10.0.0.9', noon - 800 * second)])
    await pod('db', '10.0.0.8')
    await pod('younger', '10.0.0.9', { startedAt: noon })
    const { text } = await generate()
    expect(text).toContain('app: db')
    expect(text).not.toMatch(/10\.0\.0\.8|app: younger/)
    await store.passes.reviewOwners()
    expect(await ofWorkload('db')).toMatchObject([{ peer: null, inferredPeer: { name: 'db' } }])
    expect(await ofWorkload('younger')).toEqual([])
    expect(await edges()).toEqual(['web > private-network 1', 'web > db 1'])
    expect((await store.traffic.sums(lastDay, 10)).sums.map(({ peer }) => peer.workload?.name)).toContain('db')
  })

  test('a peer that was reported late keeps its own flows when its IP is reused', async () => {
    const { store } = opened()
    const peers = async () => (await allFlows(store)).map(({ inferredPeer, hits }) => `${inferredPeer?.name} ${hits}`)
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('10.0.0.8', noon - 900 * second)])
    await pod('db', '10.0.0.8', { finishedAt: noon - 850 * second })
    await store.passes.reviewOwners()
    await ingest(store, [egress('10.0.0.8', noon - 700 * second)])
    expect(await peers()).toEqual(['undefined 1', 'db 1'])
    await pod('cache', '10.0.0.8', { startedAt: noon - 800 * second })
    await store.passes.reviewOwners()
    expect(await peers()).toEqual(['cache 1', 'db 1'])
    expect(await edges()).toEqual(['web > db 1', 'web > cache 1'])
  })

  test('late resolution merges a flow whose peer was inferred earlier with a later flow to the same peer', async () => {
    const { store } = opened()
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('10.0.0.8', noon - 90 * second)])
    await pod('db', '10.0.0.8', { finishedAt: noon - 80 * second })
    await store.passes.reviewOwners()
    await ingest(store, [egress('10.0.0.8', noon - 70 * second)])
    await pod('db', '10.0.0.8')
    for (const now of [noon, noon + second]) await store.passes.lateResolve(now, { windowSeconds: 600 })
    expect(await allFlows(store)).toMatchObject([{ peer: { name: 'db' }, hits: 2 }])
    expect(await edges()).toEqual(['web > db 2'])
  })

  test('flows stored before their own pod was reported are merged with that pod’s later flows', async () => {
    const { store } = opened()
    const own = { namespace: 'shop', name: 'web', address: null }
    await ingest(store, [
      egress('8.8.8.8', noon),
      egress('8.8.8.8', noon, { pod: own }),
      egress('8.8.4.4', noon - 1, { pod: { ...own, uid: 'web' } }),
    ])
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('8.8.8.8', noon)])
    await store.passes.reviewOwners()
    expect(await ofWorkload('web')).toMatchObject([{ hits: 3 }, { hits: 1 }])
    expect(await allFlows(store)).toHaveLength(2)
    expect(await edges()).toEqual(['web > internet 4'])
  })

  test('a finished pod owns its IP only until its containers exited', async () => {
    const { store } = opened()
    const containerStatuses = [{ state: { terminated: { finishedAt: '2026-07-23T11:10:00Z' } } }]
    const status = { phase: 'Succeeded', startTime: '2026-07-23T11:00:00Z', containerStatuses }
    const job = readPostedPod({ pod_name: 'job', pod_namespace: 'shop', pod_ip: '10.0.0.9', pod_obj: { status } })
    for (const now of [noon, noon + second]) await store.putPod(job, now)
    await ingest(store, [egress('10.0.0.9', noon), egress('10.0.0.9', '2026-07-23T11:05:00')])
    expect((await allFlows(store)).map(peerOf)).toEqual([null, 'pod shop/job'])
  })

  test('a stored peer that the IP history contradicts is kept, and a finding reports it', async () => {
    await pod('web', '10.0.0.1')
    await pod('old', '10.0.0.7')
    await ingest(opened().store, [egress('10.0.0.7', noon)])
    await pod('next', '10.0.0.7', { startedAt: noon + second })
    expect((await generate()).codes).not.toContain('generate.peer-contradicted')
    await pod('new', '10.0.0.7', { startedAt: noon - second })
    expect(await generate()).toEqual({
      text: expect.stringContaining('app: old'),
      codes: expect.arrayContaining(['generate.peer-contradicted']),
    })
  })

  test('an old flow that was reported only once is still audited, and its edge survives retention', async () => {
    const { store } = opened()
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('8.8.8.8', noon - 3 * day)])
    expect([await edges(), await store.olderEdges(lastDay)]).toEqual([[], 1])
    await store.audit.put(
      [{ kind: 'NetworkPolicy', namespace: 'shop', name: 'deny', uid: 'u', semantics: 'k8s', manifest: {} }],
      { isWhole: true, now: noon },
    )
    const prepare = async () => () => ({ verdicts: [], sets: [], policies: [], offenders: [] })
    expect(await store.passes.audit(noon, { windowSeconds: 0, prepare })).toMatchObject({ done: { judged: 1 } })
    await store.passes.retain(noon, { flowDays: 1, podDays: 1 })
    expect(await edges(noon - 30 * day)).toEqual(['web > internet 1'])
  })

  test('a row that is sent again with its ID is counted once', async () => {
    const { store } = opened()
    const [first, other] = [egress('8.8.8.8', noon, { id: 'a' }), egress('8.8.8.8', noon, { id: 'b' })]
    await Promise.all([ingest(store, [first, first]), ingest(store, [first, other])])
    expect(await ingest(store, [other])).toMatchObject({ stored: 0, merged: 1 })
    expect(await allFlows(store)).toMatchObject([{ hits: 2 }])
  })

  test('the rollup tables give the same map as the raw flows, and report when they lag', async () => {
    const { store } = opened()
    await pod('web', '10.0.0.1')
    await ingest(store, [egress('8.8.8.8', noon, { hits: 5, bytes: 9 }), egress('10.9.9.9', noon - day, { hits: 2 })])
    await edges()
    const read = (namespace: string) =>
      store.traffic.sums({ ...lastDay, terms: [{ anyOf: [{ field: 'namespace', side: 'either', namespace }] }] }, 10)
    const before = await read('shop')
    expect(await store.passes.sumTraffic(noon, 0)).toMatchObject({ done: { days: 2 } })
    expect([await read('shop'), (await read('other')).sums]).toEqual([before, []])
    expect(await store.traffic.hours(lastDay)).toContainEqual({ hour: noon, connections: 5, dropped: 0 })
    await ingest(store, [egress('8.8.8.8', noon)])
    await edges()
    expect(await read('shop')).toEqual({ ...before, asOf: noon })
    await store.passes.sumTraffic(noon + day, 0)
    expect(await read('shop')).toMatchObject({ sums: [{ connections: 6 }, { connections: 2 }], asOf: undefined })
  })

  test('connection counts from the rollup tables are exact for any time range, even right after a late flow', async () => {
    const { store, engine } = opened()
    await pod('web', '10.0.0.1')
    for (const replica of [2, 3])
      await putPod(store, `shop/db-${replica}`, `10.0.0.${replica}`, {
        labels: { app: 'db' },
        workload: { kind: 'StatefulSet', name: 'db' },
      })
    const yesterday = noon - day
    await ingest(store, [
      egress('10.0.0.2', yesterday),
      egress('10.0.0.3', yesterday + second, { hits: 2 }),
      egress('10.0.0.2', noon, { hits: 4 }),
    ])
    await edges()
    await store.passes.sumTraffic(noon, 0)
    expect((await engine.query({ text: 'select hits from connection_sums where hits > 0' })).rows).toEqual([
      { hits: 3 },
    ])
    async function hits(range = {}, namespace = 'shop') {
      let total = 0
      for await (const flows of store.streamConnections({
        ...range,
        terms: [{ anyOf: [{ field: 'namespace', side: 'either', namespace }] }],
      }))
        for (const flow of flows) total += flow.hits
      return total
    }
    expect([
      await hits(),
      await hits({}, 'other'),
      await hits({ since: yesterday + 1 }),
      await hits({ until: yesterday + 1 }),
    ]).toEqual([7, 0, 6, 1])
    await ingest(store, [egress('8.8.8.8', yesterday)])
    expect(await hits()).toBe(8)
    await edges()
    expect(await hits()).toBe(8)
  })

  test('label sets and edge endpoints are deleted once no pod or flow uses them', async () => {
    const { store, engine } = opened()
    for (const [index, name] of ['web', 'idle', 'back'].entries()) {
      await pod(name, `10.0.0.${index + 1}`)
      await store.markDead({ name }, noon)
    }
    await ingest(store, [egress('8.8.8.8', noon)])
    await edges()
    async function namesAfter(days: number) {
      await store.passes.retain(noon + days * day, { flowDays: 5, podDays: 1, memoryDays: 5 })
      const text = `select labels ->> 'app' as name from label_sets union all select workload_name from edge_ends where end_id > 3 order by 1`
      return (await engine.query({ text })).rows.map(({ name }) => name)
    }
    expect(await namesAfter(2)).toHaveLength(6)
    await pod('back', '10.0.0.3')
    expect(await namesAfter(4)).toEqual(['back', 'back', 'web', 'web'])
    expect(await namesAfter(6)).toEqual(['back', 'back'])
  })
})
