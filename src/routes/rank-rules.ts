/** Orders the rules of an entry point as its controller tries them. */
import type { RouteRule } from '#model/route'
import { coversHost } from './attach-route'
import { nginxPrefix } from './controllers'
import { type Candidate, candidatesForHost, type EntryPoint } from './entry-points'
import type { HttpRequest } from './http-request'
import type { PathMode } from './match-rule'

/** A lower `rank` wins, compared from its first element. Equal ranks are a tie. */
export type Ranked = Candidate & { readonly mode: PathMode; readonly rank: readonly (number | string)[] }

export function rankRules(entry: EntryPoint, request: HttpRequest): readonly Ranked[] {
  const levels = candidatesForHost(entry, request.host)
  if (entry.routes[0]?.ingress === undefined) return rankGatewayRules(entry, levels, request)
  switch (entry.controller.order) {
    case 'nginx':
      return rankAsNginx(levels)
    case 'traefik':
      return rankAsTraefik(levels.flat(), traefikFlag(entry, 'strictPrefixMatching') === true)
    case 'as-written':
      return levels.flat().map(rankAsAlb)
    default:
      return levels.flatMap((own, level) =>
        own.map((one) => ({
          ...one,
          mode: modeOf(one.rule),
          rank: [isDefault(one), level, -one.rule.value.replace(/\/$/, '').length, isInexact(one)],
        })),
      )
  }
}

const isDefault = ({ rule }: Candidate): number => Number(rule.type === 'Default')
const isInexact = ({ rule }: Candidate): number => Number(rule.type !== 'Exact')
const ageOf = ({ route: { meta } }: Candidate): string => meta.creationTimestamp ?? ''
const indexOf = ({ route, rule }: Candidate): number => route.rules?.indexOf(rule) ?? 0

function modeOf({ type, value }: RouteRule): PathMode {
  if (type === 'ImplementationSpecific' && value.includes('*')) return 'glob'
  return type === 'Exact' ? 'exact' : type === 'RegularExpression' ? 'whole-regex' : 'elements'
}

export function isCanary({ route }: Pick<Candidate, 'route'>): boolean {
  return route.meta.annotations[`${nginxPrefix}canary`] === 'true'
}

/** One server block takes the request. A regular expression in any of its Ingresses makes all of its paths one. */
function rankAsNginx([server = [], ...others]: readonly (readonly Candidate[])[]): readonly Ranked[] {
  const own = server.filter((one) => !isCanary(one))
  const usesRegex = own.some(({ route: { meta }, rule }) => {
    const target = meta.annotations[`${nginxPrefix}rewrite-target`]
    return meta.annotations[`${nginxPrefix}use-regex`] === 'true' || (target !== undefined && target !== rule.value)
  })
  // The default backend of an Ingress takes the other paths of its own hosts.
  const defaults = others.flat().filter((one) => isDefault(one) && own.some(({ route }) => route === one.route))
  return [...own, ...defaults].map((one) => {
    const { type, value } = one.rule
    const mode = usesRegex
      ? 'start'
      : type === 'Exact'
        ? 'exact'
        : type === 'Prefix' && !value.endsWith('/')
          ? 'elements'
          : 'string-prefix'
    return {
      ...one,
      mode,
      rank: [isDefault(one), -value.length, isInexact(one), ageOf(one), ageOf(one) === '' ? 0 : indexOf(one)],
    }
  })
}

/** The longest text of a router's rule wins. */
function rankAsTraefik(candidates: readonly Candidate[], isStrict: boolean): readonly Ranked[] {
  return candidates
    .filter((one) => !isDefault(one) || one.route.rules?.length === 1)
    .map((one) => {
      const { host, rule } = one
      const mode = rule.type === 'Exact' ? 'exact' : isStrict && rule.value !== '/' ? 'elements' : 'string-prefix'
      const value = rule.value.replace(/\/$/, '')
      const path =
        mode === 'elements'
          ? `(Path("${value}") || PathPrefix("${value}/"))`
          : `Path${mode === 'exact' ? '' : 'Prefix'}("${rule.value}")`
      return { ...one, mode, rank: [isDefault(one), -`${host === '' ? '' : `Host("${host}") && `}${path}`.length] }
    })
}

/** Ingresses follow `group.order` and their names, and their hosts keep their order. */
function rankAsAlb(one: Candidate): Ranked {
  const {
    route: { meta },
    rule,
  } = one
  const order = Number(meta.annotations['alb.ingress.kubernetes.io/group.order'] ?? 0)
  const hostIndex = Number(/rules\[(\d+)\]/.exec(rule.path)?.[1] ?? 0)
  const byType = rule.type === 'Exact' ? [0, 0] : rule.type === 'Prefix' ? [1, -rule.value.length] : [2, 0]
  const mode = rule.type === 'ImplementationSpecific' ? 'glob' : modeOf(rule)
  return {
    ...one,
    mode,
    rank: [isDefault(one), order, `${meta.namespace}/${meta.name}`, hostIndex, ...byType, indexOf(one)],
  }
}

/** The listeners for the port and protocol of a request. Traefik's have the port of its entry point, and not of its Service. */
export function listenersFor(
  { gateway, controller }: EntryPoint,
  { port, isTls }: HttpRequest,
): NonNullable<EntryPoint['gateway']>['listeners'] {
  const own = (gateway?.listeners ?? []).filter(
    ({ protocol = isTls ? 'HTTPS' : 'HTTP' }) => protocol === (isTls ? 'HTTPS' : 'HTTP'),
  )
  const exact = own.filter((one) => (one.port ?? port) === port)
  return exact.length === 0 && controller.order === 'traefik' && port === (isTls ? 443 : 80) ? own : exact
}

function rankGatewayRules(
  entry: EntryPoint,
  levels: readonly (readonly Candidate[])[],
  request: HttpRequest,
): readonly Ranked[] {
  const isTraefik = entry.controller.order === 'traefik'
  const listeners = listenersFor(entry, request).filter(
    ({ hostnames: [name] }) => name === undefined || coversHost(name, request.host),
  )
  const specificity = ({ hostnames: [name = ''] }: (typeof listeners)[number]): number =>
    name.length + (name === request.host ? 1000 : 0)
  const best = Math.max(...listeners.map(specificity))
  // The most specific listener owns a host name, but Traefik does not isolate its listeners.
  const owners = listeners.filter((one) => isTraefik || specificity(one) === best)
  return levels.flat().flatMap((one): readonly Ranked[] => {
    const { listener, rule, route, host: own } = one
    if (entry.gateway !== undefined && (listener === undefined || !owners.includes(listener))) return []
    const protocol = request.isTls ? 'HTTPS' : 'HTTP'
    if (entry.gateway === undefined && (listener?.protocol ?? protocol) !== protocol) return []
    const { type, value, method, headers = [], query = [] } = rule
    // A route's wildcard is narrowed to the listener's name.
    const host =
      [listener?.hostnames[0] ?? '', own].find((name) => name === request.host) ??
      [listener?.hostnames[0] ?? '', own].sort((a, b) => b.length - a.length)[0] ??
      ''
    if (isTraefik) {
      const byPath = type === 'Exact' ? 100_000 : value === '/' && type === 'Prefix' ? 1 : 10_000 + value.length * 100
      const longest = Math.max(
        host.length,
        ...(route.hostnames ?? [])
          .filter((name) => listener?.hostnames.every((other) => coversHost(other, name)))
          .map(({ length }) => length),
      )
      const position = (route.rules?.at(-1)?.index ?? 0) - (rule.index ?? 0) + 1
      const priority = byPath + (method ? 1000 : 0) + headers.length * 100 + query.length * 10 + longest + position
      return [{ ...one, mode: type === 'RegularExpression' ? 'any-regex' : modeOf(rule), rank: [-priority] }]
    }
    const byMatch = [isInexact(one), -value.replace(/\/$/, '').length, method ? 0 : 1, -headers.length, -query.length]
    const rank = [
      host === request.host ? 0 : 1,
      -host.length,
      ...byMatch,
      ageOf(one),
      `${route.meta.namespace}/${route.meta.name}`,
      indexOf(one),
    ]
    return [{ ...one, mode: modeOf(rule), rank }]
  })
}

/** Undefined if the input does not show the arguments of Traefik. */
export function traefikFlag({ pods }: EntryPoint, name: string): boolean | undefined {
  const args = pods.flatMap(({ containers }) => containers.flatMap(({ component }) => component?.args ?? []))
  const flag = new RegExp(`^--providers\\.kubernetesingress\\.${name}(?:=true)?$`, 'i')
  return args.some((word) => /^--providers\./i.test(word)) ? args.some((word) => flag.test(word)) : undefined
}
