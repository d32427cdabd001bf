/** Sends requests to an API server, with time and size limits and retries for transient errors. */
import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import type { Readable } from 'node:stream'
import { TLSSocket } from 'node:tls'
import { createGunzip } from 'node:zlib'
import { Failure } from '#base/failure'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import { escapeControlCharacters } from '#base/text'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { type ApiProblem, explainHttpStatus, explainNetworkError } from './api-errors'
import type { AuthorizedRequest, ClusterSession } from './login'

export type RequestLimits = {
  /** The connection timeout, including TLS. */
  readonly connectMilliseconds: number
  /** The longest wait between bytes. */
  readonly idleMilliseconds: number
  readonly totalMilliseconds: number
  readonly maxBytes: number
}

/** client-go allows 30 s to connect, and kube-apiserver times out a list after 60 s. A page of the largest kind is about 50 MB. */
export const defaultLimits: RequestLimits = {
  connectMilliseconds: 30_000,
  idleMilliseconds: 60_000,
  totalMilliseconds: 300_000,
  maxBytes: 256 * 1024 * 1024,
}

export type ApiClient = {
  readonly context: string
  readonly server: URL
  /** Returns the body of a 200 response, and throws `ApiRequestError` otherwise. */
  readonly get: (path: string) => Promise<RawRecord>
  /** Describes the pending requests or the current backoff, for progress messages. */
  readonly waiting: () => PendingRequests
}

/** `pause` describes the backoff, and is empty when there is none. */
export type PendingRequests = { readonly questions: number; readonly pause: string }

export type ApiRequest = {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: { readonly type: string; readonly text: string }
  readonly signal?: AbortSignal
  /** Consumes a successful response as a stream, for watches. The result is then an empty object. */
  readonly stream?: (body: Readable) => Promise<void>
}

/** An API error that is caught within this module. `problem` has the details for the message. */
export class ApiRequestError extends Error {
  readonly problem: ApiProblem

  constructor(problem: ApiProblem) {
    super(problem.fact)
    this.problem = problem
  }
}

export type ApiClientOptions = {
  readonly limits: RequestLimits
  /** Rejects when `signal` is aborted. */
  readonly sleep: (milliseconds: number, signal: AbortSignal) => Promise<void>
}

const maxTries = 4
/** The longest backoff, which keeps the command interactive. */
const maxPause = 30_000

export function openApiClient(login: ClusterSession, options: ApiClientOptions): ApiClient {
  const state: State = { questions: 0, pauses: new Set() }
  return {
    context: login.context,
    server: login.server,
    get: (path) => sendWithRetries(login, { method: 'GET', path }, { ...options, state }),
    waiting: () => ({ questions: state.questions, pause: [...state.pauses][0] ?? '' }),
  }
}

/** Returns the body of a successful response, and throws `ApiRequestError` otherwise. */
export function sendRequest(login: ClusterSession, request: ApiRequest, options: ApiClientOptions): Promise<RawRecord> {
  return sendWithRetries(login, request, { ...options, state: { questions: 0, pauses: new Set() } })
}

type State = { questions: number; readonly pauses: Set<string> }
type Timeouts = ApiClientOptions & { readonly state: State }

async function sendWithRetries(login: ClusterSession, request: ApiRequest, options: Timeouts): Promise<RawRecord> {
  // Retry only plain GET requests. A write or a watch is out of date after a pause, so its caller builds a new one.
  const tries = request.method === 'GET' && request.stream === undefined ? maxTries : 1
  let isRenewed = false
  for (let attempt = 1; ;) {
    const authorised = await login.authorise()
    try {
      return await sendOnce(login, request, { ...options, authorised })
    } catch (error) {
      if (!(error instanceof ApiRequestError)) throw error
      const { problem } = error
      if (problem.status === 401 && !isRenewed && login.renew(authorised)) isRenewed = true
      else if (!problem.isPassing || attempt === tries) throw error
      else await pauseFor(problem, attempt++, { login, options, error })
    }
  }
}

type Pausing = { readonly login: ClusterSession; readonly options: Timeouts; readonly error: ApiRequestError }

async function pauseFor(problem: ApiProblem, attempt: number, { login, options, error }: Pausing): Promise<void> {
  const milliseconds = problem.pauseMilliseconds ?? 500 * 2 ** (attempt - 1)
  if (milliseconds > maxPause) throw error
  const { pauses } = options.state
  const clause = `${problem.fact}; retrying in ${milliseconds / 1000} s`
  pauses.add(clause)
  try {
    await options.sleep(milliseconds, login.signal)
  } finally {
    pauses.delete(clause)
  }
}

type QueryScope = {
  readonly authorised: AuthorizedRequest
  readonly limits: RequestLimits
  readonly state: State
}

async function sendOnce(login: ClusterSession, request: ApiRequest, queryScope: QueryScope): Promise<RawRecord> {
  const { authorised, state } = queryScope
  state.questions++
  const answer = await ask(login, request, queryScope).finally(() => {
    state.questions--
  })
  const value = parseJsonOrUndefined(answer.text)
  const isWritten = (answer.status === 201 || answer.status === 202) && request.method !== 'GET'
  if (answer.status !== 200 && !isWritten) throw new ApiRequestError(explainHttpStatus(answer, value, authorised))
  if (isRecord(value)) return value
  const isJson = answer.type.includes('json')
  const type = escapeControlCharacters(answer.type.slice(0, 60))
  throw new ApiRequestError({
    kind: isJson ? 'cut' : 'foreign',
    fact: isJson ? 'the response is incomplete JSON' : `the response is ${type || 'of no type'}, not JSON`,
    isPassing: isJson,
  })
}

export type ApiResponse = {
  readonly status: number
  readonly type: string
  readonly retryAfter: string
  readonly text: string
}

/** Concatenates instead of resolving, because a path that starts with `//` would change the host. */
export function urlOf({ server }: ClusterSession, path: string): URL {
  return new URL(`${server.origin}${server.pathname.replace(/\/+$/, '')}${path}`)
}

function ask(login: ClusterSession, request: ApiRequest, { authorised, limits }: QueryScope): Promise<ApiResponse> {
  const { server } = login
  const { method, path, body, stream, signal = login.signal } = request
  const send = server.protocol === 'https:' ? httpsRequest : httpRequest
  return new Promise((resolve, reject) => {
    const { agent, headers, isUnpacked, proxy } = authorised
    const requested = send(urlOf(login, path), {
      method,
      agent,
      signal,
      headers: {
        ...headers,
        Accept: 'application/json',
        ...(body !== undefined && { 'Content-Type': body.type, 'Content-Length': Buffer.byteLength(body.text) }),
        ...(!isUnpacked && stream === undefined && { 'Accept-Encoding': 'gzip' }),
        ...(stream !== undefined && { Connection: 'close' }),
        'User-Agent': 'portolan',
      },
    })
    const give = (problem: ApiProblem): void => {
      forget()
      requested.destroy()
      reject(new ApiRequestError(problem))
    }
    const forget = limitTime(requested, { limits, isProxied: proxy !== '', late: (fact) => give(timedOut(fact)) })
    requested.on('error', (error) => give(explainNetworkError(error, server, authorised)))
    requested.on('response', (message) => {
      const isStream = stream !== undefined && message.statusCode === 200
      const reading = isStream ? streamBody(message, stream) : readBody(message, limits.maxBytes)
      reading.then(
        (text) => {
          forget()
          resolve({
            status: message.statusCode ?? 0,
            type: message.headers['content-type'] ?? '',
            retryAfter: message.headers['retry-after'] ?? '',
            text,
          })
        },
        (error) => give(error instanceof ApiRequestError ? error.problem : cut),
      )
    })
    requested.end(body?.text)
  })
}

function timedOut(fact: string): ApiProblem {
  return { kind: 'timeout', fact, isPassing: false }
}

type TimeLimits = {
  readonly limits: RequestLimits
  /** A proxy agent supplies its socket only after connecting. */
  readonly isProxied: boolean
  readonly late: (fact: string) => void
}

/** Timeouts start when the request gets a socket, because it may be queued. Returns a function that cancels them. */
function limitTime(request: ClientRequest, { limits, isProxied, late }: TimeLimits): () => void {
  const timers: NodeJS.Timeout[] = []
  const start = (milliseconds: number, what: string): NodeJS.Timeout => {
    const timer = setTimeout(() => late(`${what} in ${milliseconds / 1000} s`), milliseconds)
    timers.push(timer)
    return timer
  }
  const connect = (): NodeJS.Timeout => start(limits.connectMilliseconds, 'the connection was not established')
  const proxied = isProxied ? connect() : undefined
  request.once('socket', (socket) => {
    start(limits.totalMilliseconds, 'the response did not finish')
    clearTimeout(proxied)
    const isSecure = socket instanceof TLSSocket
    const isGreeting = isSecure && socket.getFinished() === undefined
    if (!socket.connecting && !isGreeting) return
    const connecting = connect()
    socket.once(isSecure ? 'secureConnect' : 'connect', () => clearTimeout(connecting))
  })
  request.setTimeout(limits.idleMilliseconds, () => late(`no data arrived for ${limits.idleMilliseconds / 1000} s`))
  return () => timers.forEach(clearTimeout)
}

const cut: ApiProblem = { kind: 'cut', fact: 'the response was interrupted', isPassing: true }

const keepAliveMilliseconds = 15_000

/** Streams a response body. The socket is removed from the connection pool, which a few watches would otherwise exhaust. */
async function streamBody(message: IncomingMessage, consume: (body: Readable) => Promise<void>): Promise<string> {
  message.socket.setKeepAlive(true, keepAliveMilliseconds).emit('agentRemove')
  await consume(message)
  return '{}'
}

async function readBody(message: IncomingMessage, maxBytes: number): Promise<string> {
  const isPacked = message.headers['content-encoding'] === 'gzip'
  const body: Readable = isPacked ? message.pipe(createGunzip()) : message
  if (isPacked) message.on('error', () => body.destroy(new Failure('cluster.unreachable', cut.fact)))
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of body as AsyncIterable<Buffer>) {
    size += chunk.length
    if (size > maxBytes) {
      const fact = `the response is larger than ${Math.floor(maxBytes / 1024 / 1024)} MB`
      throw new ApiRequestError({ kind: 'too-large', fact, isPassing: false })
    }
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}
