import { createServer as createHttpServer, type RequestListener } from 'node:http'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import Type from 'typebox'
import { afterEach, describe, expect, test } from 'vitest'
import { printEndLine } from '#wire/stream-end'
import { openBrokerClient } from '../../src/cli/broker/broker-client'
import { readBrokerDirectory } from '../../src/cli/broker/broker-directory'
import { brokerErrorOf, withOtherScheme } from '../../src/cli/broker/broker-errors'

const servers: Server[] = []
afterEach(() => {
  for (const server of servers.splice(0)) server.close()
})

async function listening(server: Server): Promise<string> {
  servers.push(server)
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

const speaking = (onSocket: (socket: Socket) => void): Promise<string> =>
  listening(
    createServer((socket) => {
      socket.on('error', () => {})
      onSocket(socket)
    }),
  )
const answering = (listener: RequestListener): Promise<string> => listening(createHttpServer(listener))

async function askFor(broker: string): Promise<string> {
  const error: unknown = await openBrokerClient({ broker })
    .getJson('/api/v1/x', Type.Object({ items: Type.Array(Type.String()) }))
    .catch((thrown: unknown) => thrown)
  const { message } = error as Error
  expect(message).not.toMatch(/\n|OpenSSL|undici/)
  return message
}

test('reports a refused connection and an unknown host name', async () => {
  const start = 'start one with portolan broker, or specify another with --broker'
  const gone = await speaking(() => {})
  await new Promise((done) => servers.pop()?.close(done))
  expect(await askFor(gone)).toBe(`cannot reach the broker at ${gone}: connection refused; ${start}`)
  expect(await askFor('http://127.0.0.1:9')).toBe(
    `cannot reach the broker at http://127.0.0.1:9: HTTP clients block this port; ${start}`,
  )
  expect(await askFor('http://no-such-name.invalid')).toMatch(
    /^cannot reach the broker at http:\/\/no-such-name\.invalid: DNS (name not found|lookup failed); /,
  )
})

test('reports a TLS mismatch in either direction', async () => {
  const plain = await answering((_, response) => response.end('{}'))
  expect(await askFor(withOtherScheme(plain))).toBe(
    `cannot reach the broker at ${withOtherScheme(plain)}: the server does not use TLS; use ${plain}`,
  )
  const closing = await speaking((socket) => void socket.once('data', () => socket.destroy()))
  expect(await askFor(closing)).toMatch(/the connection was (closed|reset); retry, or use https:\S+ if it uses TLS$/)
  const alert = Buffer.from('15030100020246', 'hex')
  const tls = await speaking((socket) => void socket.once('data', () => socket.end(alert)))
  expect(await askFor(tls)).toMatch(/does not use HTTP; check the port, or use https:/)
  const go = await answering((_, response) =>
    response.writeHead(400).end('Client sent an HTTP request to an HTTPS server.'),
  )
  expect(await askFor(go)).toBe(`${go} requires TLS; use ${withOtherScheme(go)}`)
})

test('reports a response that is interrupted', async () => {
  const head = 'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n'
  for (const rest of ['Content-Length: 100\r\n\r\n{"items":', 'Transfer-Encoding: chunked\r\n\r\n64\r\n{"items":']) {
    const cut = await speaking((socket) => void socket.once('data', () => socket.end(`${head}${rest}`)))
    expect(await askFor(cut)).toMatch(/^http:\S+ interrupted its response: the connection was closed; retry$/)
  }
})

test.each([
  [503, {}, '; try again later'],
  [503, { 'Retry-After': '7' }, '; try again in 7 s'],
  [429, { 'Retry-After': 'Tue, 01 Dec 2026 12:00:00 GMT' }, '; try again after Tue, 01 Dec 2026 12:00:00 GMT'],
  [404, {}, ''],
])('reports an error response with status %i and headers %j', async (status, headers, advice) => {
  const broker = await answering((_, response) => response.writeHead(status, headers).end('{"detail":"the reason"}'))
  expect(await askFor(broker)).toBe(`${broker} refused (${status}): the reason${advice}`)
})

test.each([
  ['', 'it is empty'],
  ['<html>', 'it is not JSON'],
  ['null', 'it must be object'],
  ['{}', 'items is missing'],
  ['{"items":[7]}', 'items.0 must be string'],
])('reports a response from another kind of server: %s', async (body, reason) => {
  const broker = await answering((_, response) => response.end(body))
  expect(await askFor(broker)).toBe(
    `the response from ${broker}/api/v1/x is not from a Portolan broker: ${reason}; check --broker`,
  )
})

test('validates each directory line against its schema', async () => {
  const broker = await answering(({ url }, response) =>
    response
      .writeHead(url === '/api/v1/server' ? 404 : 200)
      .end(url === '/api/v1/pods' ? '{"namespace":"a"}\n' : printEndLine(0)),
  )
  await expect(readBrokerDirectory(openBrokerClient({ broker }))).rejects.toThrow(
    `the response from ${broker}/api/v1/pods is not from a Portolan broker: name is missing; check --broker`,
  )
})

describe('simulated transport errors', () => {
  const coded = (code: string, message = 'raw'): Error =>
    Object.assign(new TypeError('fetch failed'), { cause: Object.assign(new Error(message), { code }) })

  test.each([
    ['UND_ERR_HEADERS_TIMEOUT', 'no response in time'],
    ['UND_ERR_BODY_TIMEOUT', 'the response stalled'],
    ['UND_ERR_CONNECT_TIMEOUT', 'the connection timed out'],
    ['ENETUNREACH', 'the network is unreachable'],
    ['DEPTH_ZERO_SELF_SIGNED_CERT', 'its certificate is not signed by a trusted CA'],
    ['ERR_TLS_CERT_ALTNAME_INVALID', 'its certificate does not match the host name'],
    ['ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR', 'TLS failed (ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR)'],
  ])('the error code %s is explained as "%s"', (code, why) => {
    expect(brokerErrorOf('https://broker', coded(code), 1000).why).toBe(why)
  })

  test('a timeout reports its duration, and an unknown error is one line', () => {
    const aborted = Object.assign(new Error('aborted'), { name: 'AbortError' })
    expect(brokerErrorOf('http://broker', aborted, 35_000).why).toBe('no response within 35 s')
    expect(brokerErrorOf('http://broker', coded('EWHAT', 'one\n  two\n'), 1).why).toBe('one two')
  })
})
