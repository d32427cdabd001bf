/** Work that would otherwise never end. These tests wait for the end, and assert no duration. */
import { once } from 'node:events'
import { request } from 'node:http'
import { expect, test, vi } from 'vitest'
import type { ClusterClient } from '#sources/cluster/client'
import { flowPost } from './messages'
import { openBroker, openHttpBroker } from './running-broker'

test('a live stream closes when its token or its permission is revoked', async ({ onTestFinished }) => {
  const names = ['deleted', 'demoted', 'unchanged']
  const [valid, readers] = [new Set(names), new Set(names)]
  type Review = { spec: { token: string; user: string; resourceAttributes?: { verb: string } } }
  const create = async (_: string, { spec }: Review) => ({
    status: {
      authenticated: valid.has(spec.token),
      user: { username: spec.token },
      allowed: readers.has(spec.user) && spec.resourceAttributes?.verb === 'list',
    },
  })
  const broker = await openHttpBroker({
    authCluster: { create, signal: AbortSignal.abort() } as unknown as ClusterClient,
    tokens: [{ source: 'test', value: 'a-static-ingest-token', scopes: ['ingest'] }],
  })
  onTestFinished(broker.stop)
  const open = (token: string) => broker.get('/api/v1/flows/stream', { Authorization: `Bearer ${token}` })
  const [unchanged, deleted, demoted] = [await open('unchanged'), await open('deleted'), await open('demoted')]
  expect([deleted.status, demoted.status]).toEqual([200, 200])

  valid.delete('deleted')
  readers.delete('demoted')
  broker.clock.set('2026-09-10T12:01:01')
  await Promise.all([deleted, demoted].map((response) => expect(response.text()).rejects.toThrow()))
  expect([(await open('deleted')).status, (await open('demoted')).status]).toEqual([401, 403])

  const flow = flowPost({
    pod: 'web',
    namespace: 'shop',
    ip: '10.1.0.1',
    peer: '203.0.113.9',
    time: '2026-09-10T12:01:00',
  })
  await broker.send('/api/v1/flows', [flow], { Authorization: 'Bearer a-static-ingest-token' })
  let text = ''
  for await (const chunk of unchanged.body ?? []) {
    text += Buffer.from(chunk)
    if (text.includes('203.0.113.9')) break
  }
  expect(text).toContain('203.0.113.9')
})

test('shutdown completes despite a stuck background job and an unfinished upload', async () => {
  const broker = await openBroker({ settings: { requestTimeoutSeconds: 3600, foldIntervalSeconds: 1 } })
  const job = vi.spyOn(broker.store.passes, 'foldEdges').mockReturnValue(new Promise(() => {}))
  await broker.clock.advance(1)
  expect(job).toHaveBeenCalled()
  const upload = request(`${broker.url}/api/v1/flows`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Content-Length': 100, Expect: '100-continue' },
  })
  await once(upload, 'continue')
  const failed = once(upload, 'error')
  const close = vi.spyOn(broker.store, 'close')
  await broker.stop()
  expect(await failed).toMatchObject([{ code: 'ECONNRESET' }])
  expect(close).toHaveResolved()
})
