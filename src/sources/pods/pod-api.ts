/** The subresources of pods that do not return objects: logs and the proxy as text, exec and port-forward as channels. */
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import type { WebSocket } from 'ws'
import { isRecord, parseJsonOrUndefined } from '#base/json'
import type { ServiceName } from '#objects/model/cause'
import { cleanServerMessage } from '../cluster/api-errors'
import type { ClusterSession } from '../cluster/login'
import { urlOf } from '../cluster/request'

export type TextResponse = {
  /** 0 if no response came in time. */
  readonly status: number
  readonly text: string
  /** The clock of the API server, which the times of logs and Events are nearer to than this machine's. */
  readonly date?: number
  /** The body arrived to its end. */
  readonly isComplete?: boolean
}

type TextRequest = { readonly method?: string; readonly timeoutMs: number; readonly maxBytes: number }

export function podPath({ namespace, name }: ServiceName): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`
}

/** Never retries and never rejects, because logs and probes are optional evidence. A long body keeps its end. */
export async function requestText(
  session: ClusterSession,
  path: string,
  { method = 'GET', timeoutMs, maxBytes }: TextRequest,
): Promise<TextResponse> {
  const { agent, headers } = await session.authorise()
  const send = session.server.protocol === 'https:' ? httpsRequest : httpRequest
  return new Promise((resolve) => {
    const options = { method, agent, signal: session.signal, headers: { ...headers, 'User-Agent': 'portolan' } }
    const request = send(urlOf(session, path), options)
    let timer: NodeJS.Timeout | undefined
    let isLate = false
    let partial: TextResponse = { status: 0, text: '' }
    const finish = (): void => {
      clearTimeout(timer)
      resolve({ ...partial, text: partial.text.slice(-maxBytes) })
    }
    // The request can wait for a socket of the pool.
    request.once('socket', () => {
      timer = setTimeout(() => {
        isLate = true
        request.destroy()
      }, timeoutMs)
    })
    request.on('error', finish).on('response', (response) => {
      const date = Date.parse(response.headers.date ?? '')
      partial = { status: response.statusCode ?? 0, text: '', ...(date > 0 && { date }) }
      response.setEncoding('utf8').on('error', finish).on('close', finish)
      response.on('data', (chunk: string) => {
        const text = partial.text + chunk
        partial = { ...partial, text: text.length > 2 * maxBytes ? text.slice(-maxBytes) : text }
      })
      response.on('end', () => {
        partial = { ...partial, isComplete: !isLate }
      })
    })
    request.end()
  })
}

/** The message of a Status object, with which the API server reports its own failures. */
export function statusMessageOf(text: string): string | undefined {
  const value = parseJsonOrUndefined(text)
  return isRecord(value) && value.kind === 'Status' && value.apiVersion === 'v1' ? String(value.message) : undefined
}

export type Channels = {
  readonly send: (channel: number, data: Buffer) => void
  readonly close: () => void
}

export type ChannelListener = {
  readonly data: (channel: number, data: Buffer) => void
  /** The code is 1006 if the connection was cut. */
  readonly closed: (code: number) => void
  /** Receives the API server's own message if it responds with an error and opens no channel. */
  readonly refused?: (message: string) => void
}

const handshakeTimeoutMs = 15_000
const maxErrorLength = 100_000

/** Opens a WebSocket whose messages start with a channel number. Returns the reason if the API server refuses it. */
export async function openChannels(
  session: ClusterSession,
  path: string,
  listener: ChannelListener,
): Promise<Channels | string> {
  const [{ WebSocket }, { agent, headers, secrets }] = await Promise.all([import('ws'), session.authorise()])
  const socket: WebSocket = new WebSocket(urlOf(session, path), ['v4.channel.k8s.io'], {
    agent,
    headers: { ...headers, 'User-Agent': 'portolan' },
    handshakeTimeout: handshakeTimeoutMs,
    perMessageDeflate: false,
    maxPayload: 1 << 20,
  })
  return new Promise((resolve) => {
    socket.on('error', (error) => resolve(error.message))
    socket.on('message', (data: Buffer) => listener.data(data[0] ?? 0, data.subarray(1)))
    socket.on('unexpected-response', (request, response: IncomingMessage) => {
      // The connection is closed below, so it must not return to the pool at the end of the body.
      request.shouldKeepAlive = false
      const resource = /\/(\w+)\?/.exec(path)?.[1]
      let body = ''
      const finish = (): void => {
        clearTimeout(timer)
        const given = statusMessageOf(body)
        const message = given === undefined ? undefined : cleanServerMessage(given, secrets)
        if (message !== undefined) listener.refused?.(message)
        resolve(`HTTP ${response.statusCode} from pods/${resource}${message === undefined ? '' : `: ${message}`}`)
        socket.terminate()
      }
      const timer = setTimeout(() => response.destroy(), handshakeTimeoutMs)
      response.setEncoding('utf8').on('data', (chunk: string) => {
        body += chunk
        if (body.length > maxErrorLength) response.destroy()
      })
      response.on('error', () => undefined).once('close', finish)
    })
    socket.on('open', () => {
      socket.on('close', listener.closed)
      resolve({
        send: (channel, data) => socket.send(Buffer.concat([Buffer.of(channel), data]), () => {}),
        close: () => socket.terminate(),
      })
    })
  })
}
