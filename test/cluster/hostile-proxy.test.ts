import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { afterAll, describe, expect, test } from 'vitest'
import { readSamples, startApiServer } from './api-server'
import { read } from './serving'

const directory = mkdtempSync(join(tmpdir(), 'portolan-proxy-'))
const token = 'SECRET-token-of-jane'
afterAll(() => rmSync(directory, { recursive: true }))

type Proxy = {
  readonly url: string
  readonly asked: readonly string[]
}

async function proxying<T>(
  onConnect: (socket: Duplex, url: string) => void,
  work: (proxy: Proxy) => Promise<T>,
): Promise<T> {
  const asked: string[] = []
  const sockets: Duplex[] = []
  const proxy: Server = createServer()
  proxy.on('connect', (request, socket) => {
    asked.push(request.url ?? '')
    sockets.push(socket)
    onConnect(socket, request.url ?? '')
  })
  await new Promise<void>((ready) => proxy.listen(0, '127.0.0.1', ready))
  try {
    return await work({ url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, asked })
  } finally {
    for (const socket of sockets) socket.destroy()
    proxy.closeAllConnections()
    await new Promise((done) => proxy.close(done))
  }
}

function lead(socket: Duplex, url: string): void {
  const [host = '', port = ''] = url.split(':')
  const there = connect(Number(port), host, () => socket.write('HTTP/1.1 200 OK\r\n\r\n'))
  there.pipe(socket).pipe(there)
  const end = (): void => {
    there.destroy()
    socket.destroy()
  }
  for (const one of [there, socket]) one.on('error', end).on('close', end)
}

const kinds = ['TrafficPolicy']
const own = (proxy: string): object => ({ cluster: { 'proxy-url': proxy }, user: { token } })

describe('through a proxy', () => {
  test('an http server is queried without a token', async () => {
    const open = await startApiServer({ objects: await readSamples('samples/traffic-policy') })
    await proxying(lead, async ({ url, asked }) => {
      const { cluster } = await read(open.url, { directory, kinds, parts: own(url) })
      expect(cluster.trafficPolicies.size).toBe(3)
      expect(asked).toContain(open.url.replace('http://', ''))
    })
    await open.close()
    expect(new Set(open.tokens)).toEqual(new Set(['']))
  })

  test.each<[string, (socket: Duplex) => void, RegExp]>([
    [
      'never responds',
      () => undefined,
      /is unavailable: the connection was not established in 0\.5 s; check that it is running, and the server URL in the kubeconfig/,
    ],
    ['closes the connection', (socket) => void socket.destroy(), /, through the proxy 127\.0\.0\.1:\d+; /],
    [
      'accepts CONNECT but forwards nothing',
      (socket) => void socket.write('HTTP/1.1 200 OK\r\n\r\n'),
      /the connection was not established in 0\.5 s/,
    ],
    ['does not speak HTTP', (socket) => void socket.end('SSH-2.0-OpenSSH\r\n\r\n'), /127\.0\.0\.1:\d+; /],
  ])('with a proxy that %s, the read fails with a clear error', async (_, onConnect, sentence) => {
    await proxying(onConnect, async ({ url }) => {
      // A short limit could expire first on a busy machine, and hide the expected error.
      const limits = { connectMilliseconds: sentence.source.includes('not established') ? 500 : 30_000 }
      await expect(read('https://127.0.0.1:1', { directory, kinds, parts: own(url), limits })).rejects.toThrow(sentence)
    })
  })
})
