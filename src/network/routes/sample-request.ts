/** Builds a request that a rule is meant for. */
import type { Condition } from '#objects/model/route'
import type { Candidate } from './entry-point'
import type { HttpRequest } from './http-request'

/** Undefined for a regular expression. A prefix gets `suffix`, so that an exact rule for the same path does not take the request. */
export function sampleRequest({ route, rule, host, listener }: Candidate, suffix: string): HttpRequest | undefined {
  const { type, value, conditions = [] } = rule
  // The literal start of a pattern such as `/api(/|$)(.*)` or `/api/*` is a path that it matches.
  const [, path] =
    (type === 'ImplementationSpecific' || (type === 'Prefix' && rule.mode === undefined)
      ? /^([\w./~%-]*?)(?:\(\/\|\$\)\(\.\*\)|\/?\(?\.?\*\)?)?$/
      : /^([\w./~%-]*)$/
    ).exec(value) ?? []
  if (path === undefined || type === 'RegularExpression' || !conditions.every(isPlain)) return undefined
  const partsOf = (part: Condition['on']): readonly Condition[] => conditions.filter(({ on }) => on === part)
  const own =
    (listener?.hostnames[0] ?? '').replace('*', '').length > host.replace('*', '').length
      ? listener?.hostnames[0]
      : host
  const protocol = listener?.protocol ?? rule.stream ?? partsOf('scheme')[0]?.value ?? ''
  const isTls =
    protocol === ''
      ? (route.traefik?.isTls ?? route.ingress?.tlsHosts.includes(host) === true)
      : /^(?:https|tls)$/i.test(protocol)
  return {
    isSample: true,
    isTls,
    host: own?.replace('*', 'any') || 'any-host',
    port: listener?.port ?? (isTls ? 443 : 80),
    path: type === 'Exact' ? path : `${suffix.startsWith('/') ? path.replace(/\/$/, '') : path}${suffix}` || '/',
    method: partsOf('method')[0]?.value ?? 'GET',
    headers: new Map(partsOf('header').map(({ name = '', value }) => [name.toLowerCase(), value])),
    query: new Map(partsOf('query').map(({ name = '', value }) => [name, value])),
  }
}

function isPlain({ on, name = '', test, isNegated }: Condition): boolean {
  return /^(?:method|scheme|header|query)$/.test(on) && test === 'exact' && !isNegated && name.toLowerCase() !== 'host'
}
