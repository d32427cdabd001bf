/** The parts of an HTTP request that routes match. */
import { hostHeaderOf } from '#base/host-header'
import type { Labels } from '#objects/model/meta'

export type HttpRequest = {
  readonly isTls: boolean
  readonly host: string
  readonly port: number
  readonly path: string
  readonly query: ReadonlyMap<string, string>
  readonly method: string
  /** By lowercase name. */
  readonly headers: ReadonlyMap<string, string>
  /** The proxy changes the path, so `path` is not what the backend gets. */
  readonly isRewritten?: boolean
  /** Portolan made the request up for a route, so no client is known to send it. */
  readonly isSample?: boolean
  /** The pod whose proxy routes the request. */
  readonly client?: { readonly namespace: string; readonly labels: Labels } | undefined
}

export type RequestOptions = {
  readonly method?: string | undefined
  /** Each is `NAME: VALUE`. */
  readonly headers?: readonly string[] | undefined
}

export function isUrl(text: string): boolean {
  return text.includes('://')
}

/** Returns a message if the text is not a request. A `Host` header replaces the host, as it does in curl. */
export function parseRequest(url: string, { method = 'GET', headers = [] }: RequestOptions = {}): HttpRequest | string {
  const [, scheme = '', host, port, path, query = ''] =
    /^(\w+):\/\/(?:[^/?#]*@)?([a-z\d_.-]+|\[[a-f\d:.]+\])(?::(\d{1,5}))?(\/[^?#\s]*)?(?:\?([^#\s]*))?(?:#.*)?$/i.exec(
      url,
    ) ?? []
  if (host === undefined || Number(port ?? 80) > 65535) return 'the URL is not of the form http[s]://HOST[:PORT][/PATH]'
  if (!/^(?:https?|wss?)$/i.test(scheme))
    return `the scheme ${scheme} is not http or https; write HOST:PORT for another protocol`
  if (!/^[a-z]+$/i.test(method)) return `"${method}" is not an HTTP method`
  const pairs = headers.map((header) => /^([\w!#$%&'*+.^`|~-]+):[ \t]*(.*?)\s*$/.exec(header))
  if (pairs.includes(null)) return "a header is not of the form 'NAME: VALUE'"
  const own = new Map(pairs.map((pair) => [pair?.[1]?.toLowerCase() ?? '', pair?.[2] ?? '']))
  const isTls = /^(?:https|wss)$/i.test(scheme)
  return {
    isTls,
    host: (own.get('host')?.replace(/:\d+$/, '') ?? host).toLowerCase().replace(/\.$/, ''),
    port: Number(port ?? (isTls ? 443 : 80)),
    path: path ?? '/',
    // The first value of a repeated parameter counts.
    query: new Map(
      query
        .split('&')
        .reverse()
        .map((pair) => [pair.split('=')[0] ?? '', pair.split('=').slice(1).join('=')]),
    ),
    method: method.toUpperCase(),
    headers: own,
  }
}

/** Leaves out the query, which can have a token. */
export function printRequest(request: Pick<HttpRequest, 'isTls' | 'host' | 'port' | 'path'>): string {
  return `http${request.isTls ? 's' : ''}://${hostHeaderOf(request)}${request.path}`
}
