/** Posts JSON to the broker with node:http, which needs much less memory and CPU than fetch in a long-running agent. */

import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { parseJsonOrUndefined } from '#base/json'

/** The status is 0 if there was no response. */
export type PostResult = { readonly body: unknown } | { readonly status: number; readonly error: string }
/** A body that is a string is JSON already. */
export type PostJson = (path: string, body: object | string, signal: AbortSignal) => Promise<PostResult>

const timeoutMs = 35_000
const idleMs = 5000
const maxResponseLength = 1 << 20

/** `token` is called for each request, so a rotated token file takes effect. */
export function createBrokerPoster(url: string, token: () => string | undefined): PostJson {
  const request = url.startsWith('https:') ? httpsRequest : httpRequest
  // All requests share one TCP connection. Its conntrack entry keeps it working even if the node's Service rules break.
  const agent = new (url.startsWith('https:') ? HttpsAgent : HttpAgent)({
    keepAlive: true,
    maxSockets: 1,
    timeout: idleMs,
  })
  return async (path, body, signal) => {
    try {
      const bearer = token()
      const headers = { 'Content-Type': 'application/json', ...(bearer && { Authorization: `Bearer ${bearer}` }) }
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const sent = request(`${url}${path}`, { method: 'POST', agent, headers, signal, timeout: timeoutMs }, resolve)
        sent.on('error', reject).on('timeout', () => sent.destroy(new Error(`no response in ${timeoutMs / 1000} s`)))
        sent.end(typeof body === 'string' ? body : JSON.stringify(body))
      })
      const [status, parsed] = [response.statusCode ?? 0, await readJson(response)]
      if (status === 200) return { body: parsed }
      const detail = (parsed as { readonly detail?: unknown } | undefined)?.detail ?? response.statusMessage
      return { status, error: `${url} returned ${status}: ${String(detail)}` }
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException
      return { status: 0, error: `cannot reach ${url}: ${message || code}` }
    }
  }
}

async function readJson(response: IncomingMessage): Promise<unknown> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk
    if (text.length > maxResponseLength) return undefined
  }
  return parseJsonOrUndefined(text)
}
