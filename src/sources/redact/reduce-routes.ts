/** Reduces the annotations and match values of routes to what Portolan evaluates. */

import { isRecord } from '#base/json'
import { controllers, roleOfAnnotation } from '#network/routes/controllers'
import { reduceAlbConditions } from '#network/routes/entries/alb-rules'
import { certificateAnnotation, protocolAnnotation } from '#network/routes/tls-offload'
import { reduceTraefikMatch } from '#objects/manifests/kinds/traefik-match'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import { hashOfValue } from '#objects/model/route'

/** The values of these are names, numbers or addresses. */
const plainSettings =
  /^(?:server-alias|default-backend|canary-by-cookie|\w+-redirect-code|router\.(?:entrypoints|middlewares|priority|pathmatcher|tls)|listen-ports|target-type|inbound-cidrs|\w+list-source-range|(?:force-)?ssl-redirect|from-to-www-redirect)$/

/** Undefined if no controller reads the annotation. `true` stands for a value that is not evaluated. */
export function reduceRouteAnnotation(key: string, value: string, kind: string): string | undefined {
  if (kind === 'Service' && protocolAnnotation.test(key)) return /^[a-z\d-]{1,12}$/i.test(value) ? value : 'true'
  if (kind === 'Service') return certificateAnnotation.test(key) ? 'true' : undefined
  const name = key.slice(key.indexOf('/') + 1)
  const { nginx, traefik, alb, other } = controllers
  if (![nginx, traefik, alb].some(({ annotations }) => annotations.test(key)))
    return roleOfAnnotation(other, key) === 'decisive' ? 'true' : undefined
  if (value === '' || plainSettings.test(name)) return /^[\w\s.,:@*/"{}[\]-]*$/.test(value) ? value : 'true'
  if (name.startsWith('conditions.')) return reduceAlbConditions(value)
  if (name.startsWith('canary-by-header-')) return hashOfValue(value)
  if (name === 'auth-signin') return /^[$\w]+:\/\/[$\w.:-]+(?:\/[\w./-]*)?(?=\?|$)/.exec(value)?.[0] ?? 'true'
  return name === 'auth-url' || name === 'mirror-target' ? originOf(value) : 'true'
}

/** A path or a query can have a token. */
function originOf(url: string): string {
  return /^https?:\/\/[a-z\d.-]+(?::\d{1,5})?(?=[/?$]|$)/.exec(url)?.[0] ?? 'true'
}

/** `key` is the field that has `fields`. The values of headers and query parameters become hashes. */
export function reduceRouteFields(fields: RawRecord, kind: string, key: string): RawRecord {
  const { value, match, priority, address, regex, path } = fields
  // Cilium's HTTP rule for a query is then unknown for a URL with one.
  if (kind.startsWith('Cilium') && key === 'http' && typeof path === 'string')
    return { ...fields, path: path.replace(/(\\\?|\[\?[^\]]*\]).+$/s, (_, mark) => `${mark}redacted`) }
  if (kind === 'VirtualService' && /^(?:headers|withoutHeaders|queryParams)$/.test(key)) {
    const hashed = (tests: unknown): unknown =>
      isRecord(tests)
        ? Object.fromEntries(
            Object.entries(tests).map(([test, text]) => [test, text ? hashOfValue(String(text)) : text]),
          )
        : tests
    return Object.fromEntries(Object.entries(fields).map(([name, tests]) => [name, hashed(tests)]))
  }
  if (/^(?:headers|queryParams)$/.test(key) && kind.endsWith('Route') && typeof value === 'string')
    return { ...fields, value: hashOfValue(value) }
  // The length of the text is the default priority.
  if (kind.startsWith('IngressRoute') && typeof match === 'string')
    return { ...fields, match: reduceTraefikMatch(match), priority: priority || match.length }
  if (key === 'redirectRegex' && typeof regex === 'string' && regex.includes('='))
    return { ...fields, regex: hashOfValue(regex) }
  return key === 'forwardAuth' && typeof address === 'string' ? { ...fields, address: originOf(address) } : fields
}
