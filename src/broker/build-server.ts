/** Builds the HTTP server: limits, authorization, error responses, API documentation and routes. */

import type { Socket } from 'node:net'
import { Server as TlsServer } from 'node:tls'
import compress from '@fastify/compress'
import helmet from '@fastify/helmet'
import rateLimit, { normalizeIP } from '@fastify/rate-limit'
import swagger from '@fastify/swagger'
import swaggerUi from '@fastify/swagger-ui'
import type { TypeBoxTypeProvider } from '@fastify/type-provider-typebox'
import Fastify, { type FastifyBaseLogger, type FastifySchemaCompiler, LogController } from 'fastify'
import type { TSchema } from 'typebox'
import { Compile } from 'typebox/compile'
import { buildProblem, problemMediaType } from '#wire/problem'
import type { App } from './app'
import { type AccessGuard, isAuthorized, recheckWhileOpen } from './auth/access'
import { addAllowedOrigins } from './auth/allow-origins'
import { type Certificate, watchCertificate } from './auth/certificate'
import { sendMissingPage } from './http/send-missing-page'
import { sendError, sendProblem } from './http/send-problem'
import type { Logger } from './log'
import type { Metrics } from './metrics'
import { openApiRouteTransform } from './routes/open-api-route-transform'
import type { Settings } from './settings'

export type ServerDependencies = {
  readonly settings: Settings
  readonly guard: AccessGuard
  readonly log: Logger
  readonly metrics?: Metrics
  readonly version: string
  /** CORS origins that may read responses. Empty by default. */
  readonly allowedOrigins: readonly string[]
  readonly certificate?: Certificate | undefined
  /** IPs and CIDRs whose X-Forwarded-For header names the client. */
  readonly trustedProxies?: readonly string[] | undefined
}

export async function buildServer(parts: ServerDependencies, addRoutes: (app: App) => void): Promise<App> {
  const { settings, log, certificate, trustedProxies } = parts
  const http = {
    headersTimeout: settings.headerTimeoutSeconds * 1000,
    connectionsCheckingInterval: 1000,
    maxHeaderSize: 16_384,
  }
  const tls: object = certificate ? { https: { ...http, ...certificate, handshakeTimeout: http.headersTimeout } } : {}
  const app: App = Fastify({
    loggerInstance: log as FastifyBaseLogger,
    logController: new LogController({ disableRequestLogging: true }),
    bodyLimit: settings.bodyLimitBytes,
    requestTimeout: settings.requestTimeoutSeconds * 1000,
    handlerTimeout: settings.requestTimeoutSeconds * 1000,
    // Close idle connections. Live streams stay open because they send heartbeats.
    connectionTimeout: Math.max(2 * settings.requestTimeoutSeconds, 4 * settings.heartbeatSeconds) * 1000,
    forceCloseConnections: 'idle',
    onProtoPoisoning: 'remove',
    onConstructorPoisoning: 'ignore',
    http,
    ...tls,
    trustProxy: trustedProxies?.join() ?? false,
    routerOptions: { maxParamLength: 1024 },
    frameworkErrors: (error, request, reply) => {
      sendError(error, request, reply)
    },
    clientErrorHandler: (error, socket) => refuseOnSocket(error, socket),
  }).withTypeProvider<TypeBoxTypeProvider>()
  app.server.maxConnections = settings.maxConnections
  if (certificate && app.server instanceof TlsServer) watchCertificate(app.server, certificate, log)
  app.setValidatorCompiler(compileValidator as FastifySchemaCompiler<TSchema>)
  // Skip schema serialization: responses come from our own types, and tests check them against the schemas.
  app.setSerializerCompiler(() => (value) => JSON.stringify(value))
  app.setErrorHandler((error, request, reply) => sendError(error, request, reply))
  takeJsonAlone(app)
  if (parts.metrics !== undefined) countRequests(app, parts.metrics)
  // The UI's pages set their own policy. HSTS would also apply to other ports of the host, such as port-forwards.
  await app.register(helmet, {
    contentSecurityPolicy: false,
    strictTransportSecurity: false,
    crossOriginOpenerPolicy: false,
  })
  await app.register(compress, { globalDecompression: false, encodings: ['gzip'], zlibOptions: { level: 1 } })
  await addAllowedOrigins(app, parts.allowedOrigins)
  await limitRate(app, settings)
  app.addHook('preParsing', async (request, reply, payload) => {
    if (!(await isAuthorized(parts.guard, request, reply))) return reply as never
    recheckWhileOpen(parts.guard, request, reply)
    return payload
  })
  refuseUnreadable(app)
  await addDocumentation(app, parts.version)
  addRoutes(app)
  return app
}

function compileValidator({ schema }: { readonly schema: TSchema }) {
  const validator = Compile(schema)
  return (value: unknown) => (validator.Check(value) ? { value } : { error: validator.Errors(value) })
}

/** Rejects text/plain, which a page of another origin can send without a CORS preflight. */
function takeJsonAlone(app: App): void {
  app.removeContentTypeParser('text/plain')
}

/** Rejects compressed bodies, which would look like invalid JSON, and NUL in the URL, which PostgreSQL cannot store. */
function refuseUnreadable(app: App): void {
  app.addHook('preParsing', async (request, reply, payload) => {
    const encoding = request.headers['content-encoding']?.trim().toLowerCase() ?? ''
    if (encoding === '' || encoding === 'identity') return payload
    sendProblem(reply, 'not-json', `the encoding ${encoding} is not supported; send the body without Content-Encoding`)
    return reply as never
  })
  app.addHook('preValidation', async (request, reply) => {
    for (const [part, values] of Object.entries({ path: request.params ?? {}, query: request.query ?? {} })) {
      for (const [name, value] of Object.entries(values)) {
        if (![value].flat().some((text) => String(text).includes('\0'))) continue
        const error = { field: `${part}.${name}`, message: 'contains a NUL character' }
        return sendProblem(reply, 'bad-request', `${error.field} ${error.message}`, [error])
      }
    }
    return undefined
  })
}

function countRequests(app: App, metrics: Metrics): void {
  app.addHook('onResponse', async (request, reply) => {
    const labels = { method: request.method, route: request.routeOptions.url ?? 'unknown', status: reply.statusCode }
    metrics.requestSeconds.observe(labels, reply.elapsedTime / 1000)
    if (reply.statusCode >= 400) metrics.refusals.inc({ code: reply.statusCode })
  })
}

async function limitRate(app: App, { requestsPerMinute }: Settings): Promise<void> {
  if (requestsPerMinute > 0) {
    await app.register(rateLimit, {
      global: true,
      max: requestsPerMinute,
      timeWindow: 60_000,
      cache: 10_000,
      // A request has no address once its client has disconnected, as happens under overload.
      keyGenerator: ({ ip }) => normalizeIP(ip ?? ''),
      errorResponseBuilder: (_request, { after }) =>
        buildProblem('too-many-requests', `too many requests from this address; try again in ${after}`),
    })
  }
  app.setNotFoundHandler(requestsPerMinute > 0 ? { preHandler: app.rateLimit() } : {}, (request, reply) => {
    const [path = ''] = request.url.split('?')
    if (request.method === 'GET' && request.headers.accept?.startsWith('text/html')) return sendMissingPage(reply, path)
    return sendProblem(reply, 'not-found', `${request.method} ${path} is not a route; see /docs`)
  })
}

async function addDocumentation(app: App, version: string): Promise<void> {
  app.addHook('onRoute', (route) => {
    if (/^\/docs(\/|$)/.test(route.url)) route.config = { ...route.config, access: 'open' }
  })
  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: {
        title: 'Portolan broker',
        version,
        description: 'Network flows of a Kubernetes cluster, with the peer that owned each IP at the time.',
      },
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
    },
    transform: openApiRouteTransform,
  })
  await app.register(swaggerUi, { routePrefix: '/docs' })
  app.get('/openapi.json', { config: { access: 'open' }, schema: { hide: true } }, () => app.swagger())
}

/** Handles errors raised before a request is parsed: writes a complete response and closes the socket. */
function refuseOnSocket(error: NodeJS.ErrnoException, socket: Socket): void {
  if (error.code === 'ECONNRESET' || !socket.writable) return void socket.destroy()
  const problem =
    error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
      ? buildProblem('timed-out', 'timed out while receiving the request')
      : error.code === 'HPE_HEADER_OVERFLOW'
        ? buildProblem('header-too-large', 'the request’s header is too long; send less than 16 KiB')
        : buildProblem('bad-request', 'this is not an HTTP request')
  const body = JSON.stringify(problem)
  socket.end(
    `HTTP/1.1 ${problem.status} ${problem.title}\r\nContent-Type: ${problemMediaType}\r\n` +
      `Content-Length: ${new TextEncoder().encode(body).length}\r\nConnection: close\r\n\r\n${body}`,
  )
}
