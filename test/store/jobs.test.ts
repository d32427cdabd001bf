import { expect, test } from 'vitest'
import { describeStores } from './describe-stores'
import { allFlows, at, day, egress, ingest, noon, peerOf, putPod, second } from './fixtures'

const window = { windowSeconds: 600 }

describeStores('deduplication', (opened) => {
  test('100 rows with 90 repeats store 10 new flows', async () => {
    const { store } = opened()
    const rows = Array.from({ length: 100 }, (_, index) => egress(`10.0.1.${index % 10}`, noon + index))
    expect(await ingest(store, rows)).toEqual({ stored: 10, merged: 90, bad: [], isReplay: false })
    expect(await ingest(store, rows)).toEqual({ stored: 0, merged: 100, bad: [], isReplay: false })
    expect((await allFlows(store)).map(({ hits }) => hits)).toEqual(Array(10).fill(20))
  })

  test('rows that differ only in ID and time merge, keeping the first and last times', async () => {
    const { store } = opened()
    const ids = ['00000000-0000-4000-8000-000000000001', '00000000-0000-4000-8000-000000000002']
    const rows = [
      egress('10.0.1.1', noon + second, { id: ids[1] ?? '' }),
      egress('10.0.1.1', noon, { id: ids[0] ?? '', hits: 5 }),
    ]
    await ingest(store, rows)
    const [row, ...others] = await allFlows(store)
    expect(others).toEqual([])
    expect(row).toMatchObject({ id: ids[0], hits: 6, firstSeen: noon, lastSeen: noon + second })
  })

  test('rows with another protocol or day are separate flows, but rows with another client port are merged', async () => {
    const { store } = opened()
    const udp = { protocol: 'UDP', peerPort: 53 }
    await ingest(store, [
      egress('10.0.1.1', noon, { ...udp, ownPort: 40_001 }),
      egress('10.0.1.1', noon, { ...udp, ownPort: 40_002 }),
      egress('10.0.1.1', noon, { protocol: 'TCP', peerPort: 53 }),
      egress('10.0.1.1', noon + day, { ...udp, ownPort: 40_003 }),
    ])
    const rows = await allFlows(store)
    expect(rows.map(({ protocol, ownPort, hits, day }) => [protocol, ownPort, hits, day]).sort()).toEqual([
      ['TCP', 0, 1, '2026-07-23'],
      ['UDP', 40_001, 2, '2026-07-23'],
      ['UDP', 40_003, 1, '2026-07-24'],
    ])
  })

  test('invalid rows are reported by index and field, the rest are stored, and a replay gets the same response', async () => {
    const { store } = opened()
    const good = egress('10.0.1.1', noon)
    const rows = [
      good,
      { ...good, pod: { ...good.pod, name: 'a\u0000b' } },
      egress('10.0.1.2', noon + day),
      egress('10.0.1.3', noon),
    ]
    const batch = { limits: {}, idempotencyKey: 'once' }
    const answer = await ingest(store, rows, batch)
    expect(answer).toMatchObject({ stored: 2, merged: 0, isReplay: false })
    expect(answer.bad.map(({ index, field }) => [index, field])).toEqual([
      [1, 'pod_name'],
      [2, 'time_stamp'],
    ])
    expect(await ingest(store, rows, batch)).toEqual({ ...answer, isReplay: true })
    expect(await allFlows(store)).toHaveLength(2)
  })

  test('a batch resent with its idempotency key is a replay, and a different batch with that key is rejected', async () => {
    const { store } = opened()
    const batch = { idempotencyKey: 'once', limits: { futureSeconds: 0 } }
    const rows = [egress('10.0.1.1', noon), egress('10.0.1.2', noon + second)]
    const answer = await ingest(store, rows, batch)
    expect(answer).toMatchObject({ stored: 1, bad: [{ index: 1 }] })
    const again = rows.map((row) => ({ ...row, id: '00000000-0000-4000-8000-000000000001' }))
    expect(await ingest(store, again, { ...batch, now: noon + day })).toEqual({ ...answer, isReplay: true })
    await expect(ingest(store, [egress('10.0.1.9', noon)], batch)).rejects.toThrow(
      /Idempotency-Key once was used for another batch, and nothing was stored/,
    )
    expect(await allFlows(store)).toHaveLength(1)
  })

  test('a value that exceeds the length limit only after uppercasing is rejected', async () => {
    const { store } = opened()
    const [short, long] = ['\u0390'.repeat(100), '\u0390'.repeat(500)]
    const rows = [egress('10.0.1.1', noon, { decision: long }), egress('10.0.1.1', noon, { protocol: short })]
    expect(await ingest(store, rows)).toMatchObject({ stored: 1, bad: [{ index: 0, field: 'decision' }] })
    expect((await allFlows(store))[0]?.protocol).toBe(short.toUpperCase())
  })

  test('a value that only the database rejects affects only its own row', async () => {
    const { engine, store } = opened()
    await engine.query({ text: `alter table flows add constraint no_port_666 check (peer_port <> 666)` })
    const rows = [1, 2, 3, 4, 5].map((index) => egress(`10.0.1.${index}`, noon, index === 4 ? { peerPort: 666 } : {}))
    const answer = await ingest(store, rows, { idempotencyKey: 'halves' })
    expect(answer).toMatchObject({ stored: 4, bad: [{ index: 3 }] })
    expect(await ingest(store, rows, { idempotencyKey: 'halves' })).toEqual({ ...answer, isReplay: true })
    await engine.query({ text: 'alter table flows drop constraint no_port_666' })
  })
})

describeStores('late peer resolution', (opened) => {
  test('a pod reported later becomes the peer only if it started before the flow', async () => {
    const { store } = opened()
    await ingest(store, [egress('10.0.1.1', noon), egress('10.0.1.2', noon)])
    await putPod(store, 'shop/early', '10.0.1.1', { startedAt: noon, now: noon + 30 * second })
    await putPod(store, 'shop/late', '10.0.1.2', { startedAt: noon + 1, now: noon + 30 * second })
    const pass = noon + 60 * second
    expect(await store.passes.lateResolve(pass, window)).toEqual({
      kind: 'done',
      done: { examined: 2, resolved: 1, merged: 0 },
    })
    const rows = await allFlows(store)
    const [early, late] = ['10.0.1.1', '10.0.1.2'].map((ip) => rows.find((row) => row.peerAddress === ip))
    expect([peerOf(early), early?.peer?.resolvedAt, early?.outcome]).toEqual([
      'pod shop/early',
      pass,
      { kind: 'resolved' },
    ])
    expect([peerOf(late), late?.outcome]).toMatchObject([null, { kind: 'rejected', reason: 'started-after' }])
  })

  test('a flow exactly as old as the late resolution window is retried, and an older one is not', async () => {
    const { store } = opened()
    await ingest(store, [egress('10.0.1.1', noon - 600 * second), egress('10.0.1.2', noon - 601 * second)])
    await putPod(store, 'shop/a', '10.0.1.1')
    await putPod(store, 'shop/b', '10.0.1.2')
    await store.passes.lateResolve(noon, window)
    expect((await allFlows(store)).map(peerOf)).toEqual(['pod shop/a', null])
  })

  test('a resolvable flow is resolved even if 20,010 newer flows are unresolvable', async () => {
    const { store } = opened()
    await ingest(store, [egress('10.0.1.1', noon - 100 * second)])
    for (let batch = 0; batch < 21; batch++) {
      const rows = Array.from({ length: batch === 20 ? 10 : 1000 }, (_, index) =>
        egress(`198.51.${batch}.${index % 250}`, noon - index, { peerPort: 1000 + Math.floor(index / 250) }),
      )
      await ingest(store, rows)
    }
    await putPod(store, 'shop/a', '10.0.1.1')
    expect(await store.passes.lateResolve(noon, window)).toMatchObject({ done: { examined: 20_011, resolved: 1 } })
    expect(peerOf((await allFlows(store)).at(-1))).toBe('pod shop/a')
  })

  test('a flow with a resolved peer is not changed by later pod reports', async () => {
    const { store } = opened()
    await putPod(store, 'shop/a', '10.0.1.1')
    await ingest(store, [egress('10.0.1.1', noon)])
    const before = await allFlows(store)
    await store.markDead({ name: 'a' }, noon - day)
    await putPod(store, 'shop/b', '10.0.1.1', { startedAt: noon - second })
    expect(await store.passes.lateResolve(noon, window)).toMatchObject({ done: { examined: 0 } })
    expect(await allFlows(store)).toEqual(before)
  })

  test('a late resolution window of 0 disables the job', async () => {
    const { store } = opened()
    await ingest(store, [egress('10.0.1.1', noon)])
    await putPod(store, 'shop/a', '10.0.1.1')
    expect(await store.passes.lateResolve(noon, { windowSeconds: 0 })).toMatchObject({ done: { examined: 0 } })
  })

  test('a row that resolves to an existing flow is merged into it', async () => {
    const { store } = opened()
    await ingest(store, [egress('10.0.1.1', noon, { hits: 3 })])
    await putPod(store, 'shop/a', '10.0.1.1')
    await ingest(store, [egress('10.0.1.1', noon + second, { hits: 4 })])
    expect(await store.passes.lateResolve(noon + 2 * second, window)).toMatchObject({
      done: { resolved: 1, merged: 1 },
    })
    const rows = await allFlows(store)
    expect(rows.map(({ hits, firstSeen, lastSeen }) => [hits, firstSeen, lastSeen])).toEqual([[7, noon, noon + second]])
  })
})

describeStores('stale and terminated pods', (opened) => {
  test('a pod is stale after 901 s but not 899 s, keeps its last-seen time, and is revived by a report', async () => {
    const { store } = opened()
    await putPod(store, 'shop/silent', '10.0.1.1', { now: noon - 901 * second })
    await putPod(store, 'shop/quiet', '10.0.1.2', { now: noon - 899 * second })
    expect(await store.passes.sweepStale(noon, { staleSeconds: 900 })).toMatchObject({ done: { died: 1 } })
    expect(await store.podByName('silent')).toMatchObject({
      isDead: true,
      deathReason: 'stale',
      lastSeen: noon - 901 * second,
      diedAt: noon,
    })
    expect((await store.podByName('quiet'))?.isDead).toBe(false)
    expect(await putPod(store, 'shop/silent', '10.0.1.1')).toMatchObject({ isDead: false, diedAt: null })
    expect((await store.podAt('10.0.1.1', noon))?.name).toBe('silent')
  })

  test('markDead changes nothing if the IP is not the pod’s or the name is blank', async () => {
    const { store } = opened()
    await putPod(store, 'shop/a', '10.0.1.1')
    expect(await store.markDead({ name: 'a', address: '10.0.1.9' }, noon)).toBe(0)
    expect(await store.markDead({ name: ' ' }, noon)).toBe(0)
    expect((await store.podByName('a'))?.isDead).toBe(false)
    expect(await store.markDead({ name: 'a', address: '::ffff:10.0.1.1' }, noon)).toBe(1)
  })

  test('a Service without an address is not stored', async () => {
    const { store } = opened()
    const post = { namespace: 'shop', name: 'headless', isComplete: true }
    for (const address of ['None', '', ' ']) {
      expect(await store.putService({ ...post, addresses: [{ address, kind: 'cluster' }] }, noon)).toBeUndefined()
    }
    expect((await store.services({}, { limit: 10 })).rows).toEqual([])
  })

  test('a new pod with the same name ends the previous instance, and both are kept', async () => {
    const { store } = opened()
    await putPod(store, 'shop/db-0', '10.0.1.1', { uid: 'one', now: noon - 30 * second })
    await putPod(store, 'shop/db-0', '10.0.1.2', { uid: 'two', startedAt: noon })
    const rows = (await store.pods({ name: 'db-0' }, { limit: 10 })).rows
    expect(rows.map(({ uid, isDead, deathReason, diedAt }) => [uid, isDead, deathReason, diedAt])).toEqual([
      ['two', false, null, null],
      ['one', true, 'replaced', noon],
    ])
    expect((await store.podAt('10.0.1.1', noon))?.uid).toBe('one')
  })

  test('pods without a UID are distinguished by their start time, which a later report never erases', async () => {
    const { store } = opened()
    await putPod(store, 'shop/db-0', '10.0.1.1', { startedAt: noon - day })
    await putPod(store, 'shop/db-0', '10.0.1.1', { startedAt: null })
    expect((await store.podByName('db-0'))?.startedAt).toBe(noon - day)
    await putPod(store, 'shop/db-0', '10.0.1.2', { startedAt: noon })
    expect((await store.pods({ name: 'db-0' }, { limit: 10 })).rows.map(({ startedAt }) => startedAt)).toEqual([
      noon,
      noon - day,
    ])
  })
})

describeStores('retention', (opened) => {
  const old = noon - 60 * day
  const keep = { flowDays: 14, podDays: 30 }

  test('retention keeps a running pod’s expired flow unless a newer flow has the same peer workload', async () => {
    const { store } = opened()
    const workload = { kind: 'StatefulSet', name: 'db' }
    await putPod(store, 'shop/web', '10.0.0.1', { startedAt: old - day })
    await putPod(store, 'shop/db-0', '10.0.1.1', { startedAt: old - day, workload })
    await putPod(store, 'kube-system/proxy', '192.168.0.5', { startedAt: old - day, isHostNetwork: true })
    await ingest(store, [egress('10.0.1.1', old), egress('192.168.0.5', old), egress('8.8.8.8', old, { hits: 2 })])
    expect(await store.passes.retain(noon, keep)).toMatchObject({
      done: { droppedDays: ['2026-05-24'], carriedFlows: 3 },
    })
    expect((await allFlows(store)).map(({ firstSeen, day }) => [firstSeen, day])).toEqual(
      Array(3).fill([old, '2026-07-23']),
    )

    // A recent flow to another pod of the workload supersedes the old one. A node or one of a few addresses stays.
    await putPod(store, 'shop/db-1', '10.0.1.2', { startedAt: old - day, workload })
    await ingest(store, [
      egress('10.0.1.2', noon + day),
      egress('192.168.0.5', noon + day),
      egress('8.8.8.8', noon + day),
    ])
    const later = noon + 15 * day
    await putPod(store, 'shop/web', '10.0.0.1', { startedAt: old - day, now: later })
    expect(await store.passes.retain(later, keep)).toMatchObject({
      done: { droppedDays: ['2026-07-23'], carriedFlows: 2 },
    })
    const rows = await allFlows(store)
    expect(rows.map((row) => [row.peerAddress, row.firstSeen, row.hits]).sort()).toEqual([
      ['10.0.1.2', noon + day, 1],
      ['192.168.0.5', old, 2],
      ['8.8.8.8', old, 3],
    ])
  })

  test('past internet clients expire, and a few partners and the last clients of a public port stay', async () => {
    const { store } = opened()
    await putPod(store, 'shop/web', '10.0.0.1', { startedAt: old - day })
    const clients = (network: string, ownPort: number, count: number, time: number) =>
      Array.from({ length: count }, (_, index) =>
        egress(`${network}.${index}`, time + index, { direction: 'INGRESS', ownPort, peerPort: null }),
      )
    await ingest(store, [...clients('11.0.0', 443, 200, old), ...clients('11.0.1', 443, 20, noon)])
    await ingest(store, [...clients('11.0.2', 80, 200, old), ...clients('11.0.3', 22, 3, old)])
    await store.passes.retain(noon, keep)
    const addresses = (await allFlows(store)).map(({ peerAddress }) => peerAddress ?? '')
    const count = (network: string) => addresses.filter((one) => one.startsWith(`${network}.`)).length
    expect(['11.0.0', '11.0.1', '11.0.2', '11.0.3'].map(count)).toEqual([0, 20, 16, 3])
    expect(addresses).toContain('11.0.2.199')
  })

  test('an expired flow to a one-off pod goes when that pod is forgotten, and one to a CronJob stays', async () => {
    const { store } = opened()
    const times = { startedAt: old - day, now: old }
    await putPod(store, 'shop/web', '10.0.0.1', { startedAt: old - day })
    await putPod(store, 'shop/ci-1', '10.0.1.1', times)
    await putPod(store, 'shop/yearly-1', '10.0.1.2', { ...times, workload: { kind: 'CronJob', name: 'yearly' } })
    await ingest(store, [egress('10.0.1.1', old), egress('10.0.1.2', old)])
    for (const name of ['ci-1', 'yearly-1']) await store.markDead({ name }, old)
    await store.passes.retain(noon, keep)
    await store.passes.retain(noon + 15 * day, keep)
    expect((await allFlows(store)).map(({ peerAddress }) => peerAddress)).toEqual(['10.0.1.2'])
  })

  test('expired flows of a terminated, deleted or replaced pod are deleted', async () => {
    const { store } = opened()
    await putPod(store, 'shop/web', '10.0.0.1', { startedAt: noon - day })
    await ingest(store, [
      egress('8.8.8.8', old),
      egress('8.8.8.8', old, { pod: { namespace: 'x', name: 'gone', address: null } }),
    ])
    expect(await store.passes.retain(noon, keep)).toMatchObject({ done: { carriedFlows: 0 } })
    expect(await allFlows(store)).toEqual([])
  })

  test('a terminated pod is deleted after the 30-day retention period, and never if retention is 0', async () => {
    const { store } = opened()
    for (const days of [31, 29]) {
      await putPod(store, `shop/dead-${days}`, `10.0.2.${days}`, { startedAt: noon - 40 * day, now: noon - days * day })
    }
    await store.passes.sweepStale(noon, { staleSeconds: 900 })
    expect(await store.passes.retain(noon, { ...keep, podDays: 0 })).toMatchObject({ done: { deletedPods: 0 } })
    expect(await store.passes.retain(noon, keep)).toMatchObject({ done: { deletedPods: 1 } })
    expect((await store.pods({}, { limit: 10 })).rows.map(({ name }) => name)).toEqual(['dead-29'])
    expect((await store.ownershipHistory('10.0.2.31', { limit: 10 })).rows).toEqual([])
  })

  test('a flow keeps its peer’s name and labels after retention deletes that pod', async () => {
    const { store } = opened()
    await putPod(store, 'shop/db-0', '10.0.1.1', { labels: { app: 'db' }, now: noon })
    await ingest(store, [egress('10.0.1.1', noon)])
    await store.markDead({ name: 'db-0' }, noon)
    expect(await store.passes.retain(noon + 31 * day, { flowDays: 0, podDays: 30 })).toMatchObject({
      done: { deletedPods: 1 },
    })
    expect((await allFlows(store))[0]?.peer).toMatchObject({ name: 'db-0', labels: { app: 'db' } })
  })
})

describeStores('IP owner lookups', (opened) => {
  test('podAt returns the pod that owned an IP at a given time, or the latest owner without a time', async () => {
    const { store } = opened()
    await putPod(store, 'shop/a', '10.0.1.1', { startedAt: at('2026-07-23T10:00:00') })
    expect((await store.podAt('10.0.1.1', at('2026-07-23T12:00:00+02:00')))?.name).toBe('a')
    expect(await store.podAt('10.0.1.1', at('2026-07-23T09:59:59'))).toBeUndefined()
    expect((await store.podAt('10.0.1.1'))?.name).toBe('a')
  })

  test('ownership history is paged by time, newest first', async () => {
    const { store } = opened()
    for (let hour = 0; hour < 5; hour++) {
      const startedAt = noon - day + hour * 3_600 * second
      const workload = { kind: 'CronJob', name: 'backup' }
      await putPod(store, `shop/backup-${hour}`, '10.0.1.1', { startedAt, workload, now: startedAt + second })
      await store.markDead({ name: `backup-${hour}` }, startedAt + 60 * second)
    }
    const all = await store.ownershipHistory('10.0.1.1', { limit: 10 })
    expect(all.rows.map(({ holder }) => holder.name)).toEqual([4, 3, 2, 1, 0].map((hour) => `backup-${hour}`))
    expect(all.rows[4]).toMatchObject({
      heldFrom: noon - day,
      heldUntil: noon - day + 60 * second,
      deathReason: 'marked',
    })
    const first = await store.ownershipHistory('10.0.1.1', { limit: 2 })
    const next = await store.ownershipHistory('10.0.1.1', { limit: 3, cursor: first.next ?? '' })
    expect([...first.rows, ...next.rows]).toEqual(all.rows)
    expect(next.next).toBeUndefined()
  })
})
