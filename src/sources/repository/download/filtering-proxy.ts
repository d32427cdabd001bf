/** A loopback HTTP proxy that keeps a child process to the allowed hosts, wherever a server redirects it. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { type Agent, type ClientRequest, createServer, type IncomingMessage, request } from 'node:http'
import { request as secureRequest } from 'node:https'
import { type AddressInfo, connect } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import type { SocksProxyAgent } from 'socks-proxy-agent'
import { errorMessageOf, Failure } from '#base/failure'
import type { EnvironmentVariables } from '../../cluster/kubeconfig'
import { proxyUrlFor } from '../../cluster/proxy'

export type FilteringProxy = {
  /** The environment that sends a Go program through the proxy. Go still connects directly to loopback addresses. */
  readonly variables: Readonly<Record<string, string>>
  /** The URLs that were refused, and the causes of failed connections. */
  readonly refused: readonly URL[]
  readonly failures: readonly string[]
  readonly close: () => void
}

/** An allowed request goes through the proxy that `environment` names for it, if any. */
export async function startFilteringProxy(
  isAllowed: (url: URL) => boolean,
  environment: EnvironmentVariables,
): Promise<FilteringProxy> {
  // Without a password, other users of this machine could use the credentials of the user's own proxy.
  const login = `portolan:${randomUUID()}`
  const refused: URL[] = []
  const failures: string[] = []
  const sockets = new Set<Duplex>()
  const track = (socket: Duplex): void => void sockets.add(socket.on('error', () => undefined))
  const serve = async (
    incoming: IncomingMessage,
    address: string,
    relay: (url: URL) => Promise<void>,
  ): Promise<void> => {
    const refuse = (status: string): void => void incoming.socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`)
    if (incoming.headers['proxy-authorization'] !== `Basic ${btoa(login)}`)
      return refuse('407 Proxy Authentication Required')
    if (!URL.canParse(address)) return refuse('400 Bad Request')
    const url = new URL(address)
    if (!isAllowed(url)) {
      refused.push(url)
      return refuse('403 Forbidden')
    }
    await relay(url).catch((error: unknown) => {
      failures.push(`cannot connect to ${url.host}: ${errorMessageOf(error)}`)
      refuse('502 Bad Gateway')
    })
  }
  const server = createServer((incoming, response) =>
    serve(incoming, incoming.url ?? '', async (url) => {
      const outgoing = (await forward(incoming, url, environment)).on('socket', track)
      const [answer] = (await once(incoming.pipe(outgoing), 'response')) as [IncomingMessage]
      outgoing.on('error', () => response.destroy())
      pipeline(answer, response.writeHead(answer.statusCode ?? 502, answer.headers), () => undefined)
    }),
  )
  server.on('connection', track).on('connect', (incoming: IncomingMessage, client: Duplex, head: Buffer) =>
    serve(incoming, `https://${incoming.url}`, async (url) => {
      const tunnel = await openTunnel(url, environment, track)
      client.write('HTTP/1.1 200 OK\r\n\r\n')
      tunnel.write(head)
      pipeline(client, tunnel, client, () => undefined)
    }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const own = `http://${login}@127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    variables: { HTTP_PROXY: own, HTTPS_PROXY: own, http_proxy: own, https_proxy: own, NO_PROXY: '', no_proxy: '' },
    refused,
    failures,
    close: () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

async function forward(incoming: IncomingMessage, url: URL, environment: EnvironmentVariables): Promise<ClientRequest> {
  const { 'proxy-authorization': _login, ...headers } = incoming.headers
  const options = { method: incoming.method, headers }
  const proxy = proxyUrlFor('', url, environment)
  if (proxy.startsWith('http')) return askProxy(proxy, { ...options, path: url.href })
  const agent: Agent | false = proxy !== '' && (await socksAgent(proxy))
  return request(url, { ...options, agent })
}

async function openTunnel(
  url: URL,
  environment: EnvironmentVariables,
  track: (socket: Duplex) => void,
): Promise<Duplex> {
  const proxy = proxyUrlFor('', url, environment)
  const target = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 443) }
  if (proxy === '') {
    const socket = connect(target)
    track(socket)
    await once(socket, 'connect')
    return socket
  }
  if (!proxy.startsWith('http')) {
    // The agent uses its first argument only for TLS and timeouts.
    const socket = await (await socksAgent(proxy)).connect({} as ClientRequest, { ...target, secureEndpoint: false })
    track(socket)
    return socket
  }
  const path = `${url.hostname}:${target.port}`
  const outgoing = askProxy(proxy, { method: 'CONNECT', path, headers: { host: path } }).on('socket', track)
  const [{ statusCode }, socket, head] = (await once(outgoing.end(), 'connect')) as [IncomingMessage, Duplex, Buffer]
  if (statusCode !== 200)
    throw new Failure('input.unreadable', `the proxy of the environment returned HTTP status ${statusCode}`)
  socket.unshift(head)
  return socket
}

function askProxy(
  proxy: string,
  options: Pick<IncomingMessage, 'method' | 'headers'> & { readonly path: string },
): ClientRequest {
  const { origin, hostname, protocol, username, password } = new URL(proxy)
  const login = Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')
  const headers = { ...options.headers, ...(username !== '' && { 'proxy-authorization': `Basic ${login}` }) }
  // Node.js would take the TLS server name from the Host header, which names the destination.
  const servername = /^[\d.]+$|:/.test(hostname) ? '' : hostname
  return (protocol === 'https:' ? secureRequest : request)(origin, { ...options, headers, servername, agent: false })
}

/** As in Go, the proxy resolves the name. */
async function socksAgent(proxy: string): Promise<SocksProxyAgent> {
  return new (await import('socks-proxy-agent')).SocksProxyAgent(proxy.replace(/^\w+/, 'socks5h'))
}
