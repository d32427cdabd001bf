/** The listeners and rules of an AWS load balancer, which come from the annotations of its Ingresses. */
import { getOrAdd } from '#base/get-or-add'
import { parseJsonOrUndefined, recordOf, recordsIn } from '#base/json'
import type { Condition, GatewayListener, Route, RouteRule } from '#objects/model/route'
import { albPrefix } from '../controllers'
import type { Candidate } from '../entry-point'

/** `hasParameters` means that IngressClassParams can supply a certificate, and so change the default port. */
export function albRules(
  routes: readonly Route[],
  hasParameters: boolean,
): { readonly listeners: readonly GatewayListener[] | undefined; readonly candidates: readonly Candidate[] } {
  const [upgrade] = routes.flatMap(({ meta }) => meta.annotations[`${albPrefix}ssl-redirect`] ?? [])
  const known = new Map<string, GatewayListener>()
  const listenerOf = (protocol: string, port: number): GatewayListener => {
    const name = `${protocol}:${port}`
    const redirect = upgrade !== undefined &&
      protocol === 'HTTP' && { redirect: 301, redirectPort: Number(upgrade) || undefined }
    return getOrAdd(known, name, () => ({
      name,
      protocol,
      port,
      hostnames: [],
      isSameNamespaceOnly: false,
      ...redirect,
    }))
  }
  const ports = routes.map((route) => ({ route, own: portsOf(route, hasParameters) }))
  const candidates = ports.flatMap(({ route, own }) => {
    const rules = (route.rules ?? []).flatMap((rule) => withConditions(route, rule))
    const plain = rules.map((rule) => ({ route, rule, host: rule.host ?? '' }))
    return own?.flatMap((pair) => plain.map((one) => ({ ...one, listener: listenerOf(...pair) }))) ?? plain
  })
  return { listeners: ports.every(({ own }) => own) ? [...known.values()] : undefined, candidates }
}

function portsOf(
  { meta: { annotations } }: Route,
  hasParameters: boolean,
): readonly (readonly [string, number])[] | undefined {
  const text = annotations[`${albPrefix}listen-ports`]
  if (text === undefined) {
    if (`${albPrefix}certificate-arn` in annotations) return [['HTTPS', 443]]
    return hasParameters ? undefined : [['HTTP', 80]]
  }
  const ports = recordsIn(parseJsonOrUndefined(text)).flatMap((one) =>
    Object.entries(one).map(([protocol, port]) => [protocol, Number(port)] as const),
  )
  return ports.length === 0 ? undefined : ports
}

const configs: Readonly<Record<string, string>> = {
  'host-header': 'hostHeaderConfig',
  'path-pattern': 'pathPatternConfig',
}

/** The hosts and paths in a `conditions` annotation. Other conditions have only their field. */
export function parseAlbConditions(
  text: string,
): readonly { readonly field: string; readonly values: readonly string[] }[] {
  const entries = recordsIn(parseJsonOrUndefined(text)).map((one) => {
    const given = Object.fromEntries(Object.entries(one).map(([key, value]) => [key.toLowerCase(), value]))
    const field = String(given.field)
    const config = recordOf(Object.hasOwn(configs, field) ? given[configs[field]?.toLowerCase() ?? ''] : undefined)
    const values = [config.values ?? config.Values ?? []].flat().map(String)
    return { field: values.length === 0 ? 'other' : field, values }
  })
  return entries.length === 0 ? [{ field: 'other', values: [] }] : entries
}

/** The form that an archive keeps, because the other conditions can have secrets. */
export function reduceAlbConditions(text: string): string {
  return JSON.stringify(
    parseAlbConditions(text).map(({ field, values }) => ({ field, [configs[field] ?? field]: { values } })),
  )
}

/** The hosts and paths of the annotation are alternatives to those of the rule. */
function withConditions({ meta }: Route, rule: RouteRule): readonly RouteRule[] {
  const text = meta.annotations[`${albPrefix}conditions.${rule.backends[0]?.name}`]
  if (text === undefined) return [rule]
  const given = parseAlbConditions(text)
  const valuesOf = (name: string): readonly string[] =>
    given.flatMap(({ field, values }) => (field === name ? values : []))
  const conditions: readonly Condition[] = given.some(({ field }) => field === 'other')
    ? [{ on: 'other', name: 'its conditions annotation', test: 'exact', value: '' }]
    : []
  const hosts = [...(rule.host === undefined ? [] : [rule.host]), ...valuesOf('host-header')]
  const paths = [rule, ...valuesOf('path-pattern').map((value) => ({ type: 'ImplementationSpecific', value }) as const)]
  return (hosts.length === 0 ? [undefined] : hosts).flatMap((host) =>
    paths.map(({ type, value }) => ({ ...rule, host, type, value, conditions })),
  )
}
