/** Compares the review of a broker's sums with the review of its single flows. */

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { buildTokenRegistry } from '#broker/auth/tokens'
import { openLog } from '#broker/log'
import { readSettings } from '#broker/settings'
import { startBroker } from '#broker/start-broker'
import { streamSums } from '#broker/store/reads/connections'
import type { Store } from '#broker/store/store'
import { manualClock } from '../broker/manual-clock'
import { runWords } from '../support/run-words'
import type { OpenStore } from './describe-stores'
import { noon } from './fixtures'
import { storeRandomHistory } from './random-history'

async function serve(store: Store): Promise<string> {
  const broker = await startBroker({
    listen: { address: '127.0.0.1', port: 0 },
    store: { ...store, close: async () => undefined },
    settings: readSettings({}).settings,
    tokens: buildTokenRegistry([]),
    isInsecure: false,
    allowedOrigins: [],
    version: '0.0.0-test',
    clock: manualClock('2026-07-23T12:00:00'),
    log: openLog(() => undefined, 'error'),
  })
  onTestFinished(broker.stop)
  return broker.url
}

/** Returns a proxy that lists the requests. With `mode.isSingle`, it answers a request for connections with the single flows. */
async function proxyTo(broker: string, mode: { isSingle: boolean; readonly requests: string[] }): Promise<string> {
  const server = createServer((request, response) => {
    const url = new URL(request.url ?? '', broker)
    if (mode.isSingle && url.pathname === '/api/v1/connections') {
      url.pathname = '/api/v1/flows'
      for (const name of ['remembered', 'sums']) url.searchParams.delete(name)
    }
    mode.requests.push(url.search)
    get(url, { headers: request.headers, agent: false }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    )
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export async function expectEqualReviews({ store, engine }: OpenStore, seed: number): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-sums-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const objects = join(directory, 'objects.json')
  const items = await storeRandomHistory(store, seed)
  writeFileSync(objects, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  // The seeds take turns: with the rollup of past days, with more sums than a read keeps, and with neither.
  await store.passes.foldEdges(noon)
  if (seed % 3 === 0) await store.passes.sumTraffic(noon, 0)
  const limits = { sliceRows: 30, maxSums: seed % 3 === 1 ? 60 : 1000, pageRows: 40 }
  const mode = { isSingle: false, requests: [] }
  const broker = await serve({ ...store, streamSums: (filter) => streamSums(engine, filter, limits) })
  const url = await proxyTo(broker, mode)
  const scope = seed % 2 === 0 ? ['-A'] : ['-n', seed % 4 === 1 ? 'shop' : 'data']
  const words = ['policy', 'review', ...scope, '--broker', url, '--from', objects, '-o', 'json']
  const ofSums = await runWords(words)
  expect(mode.requests.join()).toContain('&sum=')
  mode.isSingle = true
  const ofFlows = await runWords(words)
  expect(JSON.parse(ofSums.out)).toEqual(JSON.parse(ofFlows.out))
  expect(ofSums.err).toBe(ofFlows.err)
}
