/** Builds a request that a rule is meant for. */
import type { Candidate } from './entry-points'
import type { HttpRequest } from './http-request'

/** Undefined for a regular expression. A prefix gets `suffix`, so that an exact rule for the same path does not take the request. */
export function sampleRequest({ route, rule, host, listener }: Candidate, suffix: string): HttpRequest | undefined {
  const { type, value, method = 'GET', headers = [], query = [] } = rule
  // The literal start of a pattern such as `/api(/|$)(.*)` or `/api/*` is a path that it matches.
  const [, path] =
    (type === 'ImplementationSpecific' || type === 'Prefix'
      ? /^([\w./~%-]*?)(?:\(\/\|\$\)\(\.\*\)|\/?\(?\.?\*\)?)?$/
      : /^([\w./~%-]*)$/
    ).exec(value) ?? []
  if (path === undefined || type === 'RegularExpression' || [...headers, ...query].some(({ isRegex }) => isRegex))
    return undefined
  const own =
    [host, listener?.hostnames[0] ?? ''].sort((a, b) => b.replace('*', '').length - a.replace('*', '').length)[0] ?? ''
  const isTls = listener === undefined ? route.ingress?.tlsHosts.includes(host) === true : listener.protocol === 'HTTPS'
  return {
    isTls,
    host: own.replace('*', 'any') || 'any-host',
    port: listener?.port ?? (isTls ? 443 : 80),
    path: type === 'Exact' ? path : `${suffix.startsWith('/') ? path.replace(/\/$/, '') : path}${suffix}` || '/',
    method,
    headers: new Map(headers.map((one) => [one.name.toLowerCase(), one.value])),
    query: new Map(query.map((one) => [one.name, one.value])),
  }
}
