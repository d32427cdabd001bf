/** The compression of streamed responses, and the progress of a long read. */
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { gunzipSync } from 'node:zlib'
import Fastify from 'fastify'
import { expect, onTestFinished, test, vi } from 'vitest'
import { streamResponse } from '#broker/http/stream-response'
import { openLog } from '#broker/log'
import { openBrokerClient } from '#cli/broker/broker-client'
import { readBrokerFindings } from '#cli/input/broker-flows'
import { quietIo } from '../support/run-words'

async function serve(pages: () => AsyncIterable<readonly object[]>): Promise<string> {
  const app = Fastify({ forceCloseConnections: true })
  const log = openLog(() => undefined, 'error')
  app.get('/api/v1/connections', (_, reply) =>
    streamResponse(reply, { pages: pages(), print: (row) => row, as: 'lines', log, keepsAlive: true }),
  )
  onTestFinished(() => app.close())
  return app.listen({ host: '127.0.0.1', port: 0 })
}

function read(broker: string, err: (text: string) => void = () => undefined): Promise<unknown> {
  const scope = { path: 'connections', query: new URLSearchParams(), take: () => undefined } as const
  return readBrokerFindings({ ...quietIo, err }, openBrokerClient({ broker }), scope)
}

test.each([
  ['gzip, deflate', true],
  ['br, GZIP; q=0.5', true],
  ['*', true],
  ['*, gzip;q=0', false],
  ['identity', false],
  ['', false],
])('with Accept-Encoding "%s", compression is %s', async (accepted, isZipped) => {
  const url = await serve(async function* () {
    yield [{ row: 1 }]
    yield [{ row: 2 }]
  })
  const request = get(`${url}/api/v1/connections`, { headers: { 'accept-encoding': accepted }, agent: false })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  const body = Buffer.concat(await response.toArray())
  expect(response.headers['content-encoding']).toBe(isZipped ? 'gzip' : undefined)
  expect(response.headers.vary).toBe('accept-encoding')
  expect(String(isZipped ? gunzipSync(body) : body)).toBe('{"row":1}\n{"row":2}\n')
})

test('a compressed response that ends between two pages is reported as interrupted', async () => {
  const url = await serve(async function* () {
    yield [{ row: 1 }]
    await sleep(50)
    throw new Error('the database is gone')
  })
  await expect(read(url)).rejects.toThrow('interrupted its response')
})

test('a terminal shows for how long the broker has been adding up, before the first row', async () => {
  vi.stubEnv('PORTOLAN_PROGRESS', '1')
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.unstubAllEnvs().useRealTimers())
  const printed: string[] = []
  const url = await serve(async function* () {
    vi.advanceTimersByTime(3000)
    yield []
    while (printed.length === 0) await sleep(10)
  })
  expect(await read(url, (text) => printed.push(text))).toEqual([])
  expect(printed).toEqual([`${url} has been adding up its flows for 3 s\n`])
})
