/** The agent's HTTP server for metrics and health checks. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { errorMessageOf } from '#base/failure'
import { printEndpoint } from '#base/ip'
import { listenFailure } from '#sources/listen-failure'
import { buildMetricsRegistry, type MetricsRegistry, type ReadNodeView } from './metrics-registry'

export const metricsPort = 9179

export type MetricsOptions = {
  readonly view: ReadNodeView
  readonly version: string
  /** Returns additional metrics, in the Prometheus text format. */
  readonly extra?: () => string
  /** Defaults to 127.0.0.1:9179. Port 0 selects a free port. */
  readonly listen?: { readonly address: string; readonly port: number }
  /** Why the agent is unhealthy, or undefined if it is healthy. */
  readonly problem?: () => string | undefined
}

export type RunningMetrics = {
  readonly url: string
  readonly port: number
  readonly stop: () => Promise<void>
}

export async function startMetrics(options: MetricsOptions): Promise<RunningMetrics> {
  const { view, version, listen = { address: '127.0.0.1', port: metricsPort }, problem = () => undefined } = options
  return serveMetricsRegistry({ registry: buildMetricsRegistry(view, version, options.extra), problem }, listen)
}

export async function serveMetricsRegistry(
  served: Served,
  listen: NonNullable<MetricsOptions['listen']>,
): Promise<RunningMetrics> {
  const server = createServer((request, response) => {
    void answer(request, served).then((reported) => send(request, response, reported))
  })
  const port = await openPort(server, listen)
  return {
    url: `http://${printEndpoint(listen.address, port)}`,
    port,
    stop: () =>
      new Promise((done) => {
        server.close(() => done())
        server.closeAllConnections()
      }),
  }
}

type Served = { readonly registry: Omit<MetricsRegistry, 'names'>; readonly problem: () => string | undefined }
type Answer = { readonly status: number; readonly type: string; readonly body: string }

async function answer({ method = '', url = '' }: IncomingMessage, { registry, problem }: Served): Promise<Answer> {
  if (method !== 'GET' && method !== 'HEAD') return say(405, `${method} is not allowed; use GET`)
  const [path] = url.split('?')
  // Liveness ignores the conditions behind /healthz, because a restart fixes none of them.
  if (path === '/livez') return say(200, 'ok')
  if (path === '/healthz') {
    const why = problem()
    return why === undefined ? say(200, 'ok') : say(503, why)
  }
  if (path !== '/metrics') return say(404, 'not found; use /metrics or /healthz')
  try {
    return { status: 200, type: registry.contentType, body: await registry.scrape() }
  } catch (error) {
    return say(500, `the metrics cannot be read: ${errorMessageOf(error)}`)
  }
}

function say(status: number, sentence: string): Answer {
  return { status, type: 'text/plain; charset=utf-8', body: `${sentence}\n` }
}

const compress = promisify(gzip)
/** Use the lowest gzip level, which gives most of the savings because thousands of series repeat the same labels. */
const effort = { level: 1 }

async function send(request: IncomingMessage, response: ServerResponse, reported: Answer): Promise<void> {
  const takesGzip = /\bgzip\b/.test(String(request.headers['accept-encoding'] ?? ''))
  const isLong = reported.body.length > 10_000
  const bytes = takesGzip && isLong ? await compress(reported.body, effort) : Buffer.from(reported.body)
  response.writeHead(reported.status, {
    'content-type': reported.type,
    'content-length': bytes.length,
    ...(takesGzip && isLong && { 'content-encoding': 'gzip' }),
    ...(reported.status === 405 && { allow: 'GET, HEAD' }),
  })
  response.end(request.method === 'HEAD' ? undefined : bytes)
}

async function openPort(server: Server, { address, port }: { address: string; port: number }): Promise<number> {
  try {
    await new Promise<void>((done, fail) => {
      server.once('error', fail)
      server.listen(port, address, done)
    })
  } catch (error) {
    throw listenFailure(`cannot serve metrics on ${printEndpoint(address, port)}`, '--metrics-listen', error)
  }
  return (server.address() as AddressInfo).port
}
