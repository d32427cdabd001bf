/** Expands a source, target and port to connections: every pair of pods, and each backend of a Service port. */

import { type Family, printIp } from '#base/ip'
import { joinWithLimit, pluralize } from '#base/text'
import { hasMesh } from '#network/istio/membership'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { commonFamilies, familiesOf, isSamePod, namedPorts } from '#network/policy/evaluate/endpoint-facts'
import { type Backend, routesOfService, type ServiceRoute } from '#network/policy/matrix/service-rows'
import type { PolicyProtocol } from '#network/policy/rules/policy-rule'
import type { Cluster } from '#objects/model/cluster'
import { type EndpointSlice, serviceNameLabel } from '#objects/model/endpoint-slice'
import { keyOf } from '#objects/model/meta'
import { isServedByNodeProxy, nodeProxyAdvice } from '#objects/model/node-proxy'
import { isHeadless, type Service } from '#objects/model/service'
import { badRequest, QueryError, refuseEnd } from '../query-error'
import type { NamedEndpoint, PolicyTarget } from './resolve-target'

/** One connection. Its port is the target's port after DNAT. */
export type ConnectionRoute = {
  readonly source: NamedEndpoint
  readonly target: NamedEndpoint
  readonly connection: EndpointConnection
  readonly isSamePod: boolean
}

export type RouteRequest = {
  readonly source: PolicyTarget
  readonly target: PolicyTarget
  readonly protocol: PolicyProtocol
  /** A port number or name. */
  readonly port: string | undefined
}

export type ConnectionRoutes = {
  readonly routes: readonly [ConnectionRoute, ...ConnectionRoute[]]
  readonly notes: readonly string[]
}

type Input = { readonly cluster: Cluster; readonly slices: readonly EndpointSlice[] }

export function routesBetween(input: Input, request: RouteRequest): ConnectionRoutes {
  const { source, target } = request
  if (source.kind === 'service')
    throw badRequest(`--source: ${source.name} cannot be a source; specify one of its pods`)
  const notes = [source.note, target.note].filter((note) => note !== undefined)
  const reached =
    target.kind === 'service' ? throughService(input, target.service, request) : directly(target.endpoints, request)
  const pairs = source.endpoints.flatMap((from) =>
    reached.ends.flatMap(({ target: to, port }) =>
      familiesOfPair(input.cluster, { from, to, request }).map(({ target, family }): ConnectionRoute => {
        const connection = {
          source: from.endpoint,
          target: to.endpoint,
          protocol: request.protocol,
          service: request.target.kind === 'service' ? request.target.service : undefined,
          servicePort: reached.servicePort,
          ...(port !== undefined && { port }),
          ...(family !== undefined && { family }),
          ...(request.target.kind === 'service' && !isHeadless(request.target.service) && { isThroughService: true }),
        }
        return { source: from, target, connection, isSamePod: isSamePod(from.endpoint, to.endpoint) }
      }),
    ),
  )
  checkFamilies(source.endpoints, reached.ends)
  // Prefer pairs of different pods within one workload, and then pairs that share an IP family.
  const others = preferring(pairs, ({ isSamePod }) => !isSamePod)
  const [first, ...rest] = preferring(others, (route) => canBe(input.cluster, route))
  if (first === undefined) throw badRequest('there is nothing to connect')
  return { routes: [first, ...rest], notes: [...notes, ...reached.notes] }
}

type Pair = { readonly from: NamedEndpoint; readonly to: NamedEndpoint; readonly request: RouteRequest }
type OverFamily = { readonly target: NamedEndpoint; readonly family: Family | undefined }

/** CIDR rules can treat IPv4 and IPv6 differently, so each family is evaluated. ICMP and ICMPv6 each have one family. */
function familiesOfPair(cluster: Cluster, { from, to, request }: Pair): readonly OverFamily[] {
  const declared = to.family ?? from.family
  if (declared !== undefined) return [{ target: to, family: declared }]
  const common = commonFamilies(cluster, from.endpoint, to.endpoint)
  const isIcmp = request.protocol === 'ICMP' || request.protocol === 'ICMPv6'
  if (common.length < 2 || isIcmp) return [{ target: to, family: undefined }]
  return common.map((family) => ({ target: { ...to, name: `${to.name} (${familyNames[family]})` }, family }))
}

function preferring(
  routes: readonly ConnectionRoute[],
  isFine: (route: ConnectionRoute) => boolean,
): readonly ConnectionRoute[] {
  const fine = routes.filter(isFine)
  return fine.length > 0 ? fine : routes
}

function canBe(cluster: Cluster, { source, connection: { family } }: ConnectionRoute): boolean {
  const own = source.family === undefined ? familiesOf(cluster, source.endpoint) : [source.family]
  return family === undefined || own.length === 0 || own.includes(family)
}

/** A pod can have both IP families, and an explicit address selects one. */
function checkFamilies([source]: readonly NamedEndpoint[], ends: Reached['ends']): void {
  const declared = ends.flatMap(({ target }) => target.family ?? [])
  if (source?.family === undefined || declared.length === 0 || declared.includes(source.family)) return
  throw badRequest('--source and --to must use the same IP family')
}

type Reached = {
  readonly ends: readonly { readonly target: NamedEndpoint; readonly port: number | undefined }[]
  readonly servicePort?: number
  readonly notes: readonly string[]
}

function directly(endpoints: readonly NamedEndpoint[], { protocol, port }: RouteRequest): Reached {
  if (protocol === 'ICMP' || protocol === 'ICMPv6') {
    const usual = protocol === 'ICMP' ? 8 : 128
    const type = port === undefined ? usual : numberOf(port)
    if (type === undefined || type > 255) throw badRequest(`--port ${port}: for ICMP, specify the type, 0 to 255`)
    return { ends: endpoints.map((target) => ({ target, port: type })), notes: [] }
  }
  if (port === undefined) throw badRequest('a port is required; add --port with the container port')
  const number = numberOf(port)
  return { ends: endpoints.map((target) => ({ target, port: number ?? portNamed(target, port, protocol) })), notes: [] }
}

function numberOf(port: string): number | undefined {
  return /^\d+$/.test(port) ? Number(port) : undefined
}

/** A named port can have a different number in each pod. */
function portNamed({ name, endpoint }: NamedEndpoint, wanted: string, protocol: PolicyProtocol): number {
  const own = endpoint.kind === 'pod' ? namedPorts(endpoint.pod) : []
  const found = own.find((one) => one.name === wanted && one.protocol === protocol)
  if (found !== undefined) return found.port
  const known =
    own.length === 0
      ? 'it has no named ports'
      : `it has ${joinWithLimit(own.map((one) => `${one.name} (${one.protocol} ${one.port})`))}`
  throw badRequest(`--port ${wanted}: ${name} has no such port over ${protocol}: ${known}`)
}

function throughService({ cluster, slices }: Input, service: Service, request: RouteRequest): Reached {
  const key = keyOf(service.meta)
  if (service.type === 'ExternalName') {
    throw refuseEnd(
      { flag: '--to', isTarget: true },
      ` ${key}: the Service is an alias for ${service.externalName ?? 'another host'}; specify an IP address`,
    )
  }
  if (isServedByNodeProxy(cluster, service)) {
    const message = `Cilium’s proxy serves Service ${key} and chooses its backend, so the verdict is unknown; ${nodeProxyAdvice}`
    throw new QueryError('cluster.unread', message)
  }
  const own = slices.filter(
    ({ meta }) => meta.namespace === service.meta.namespace && meta.labels[serviceNameLabel] === service.meta.name,
  )
  const whole = routeOf(service, routesOfService(cluster, service, own), request)
  const family = request.target.kind === 'service' ? request.target.family : undefined
  const route = { ...whole, backends: whole.backends.filter((one) => family === undefined || one.family === family) }
  const [first, ...rest] = route.backends
  if (first === undefined) {
    throw new QueryError(
      'usage.not-found',
      `Service ${key} has no backends for port ${route.port}, so the connection is refused before any policy applies; see portolan explain ${key}`,
    )
  }
  const backends = [first, ...rest]
  const isDual = new Set(backends.map((backend) => backend.family)).size > 1
  return {
    ends: backends.map((backend) => ({ target: nameOf(backend, isDual), port: backend.port })),
    servicePort: route.port,
    notes: [noteOf(service, route, hasMesh(cluster).value), ...noteOutside(service, request)],
  }
}

/** In a dual-stack Service, each pod is a backend once per family. */
function nameOf({ endpoint, family }: Backend, isDual: boolean): NamedEndpoint {
  if (endpoint.kind === 'address') return { name: printIp(endpoint.ip), endpoint, family }
  if (endpoint.kind === 'node') return { name: `node/${endpoint.node.meta.name}`, endpoint, family }
  const name = endpoint.kind === 'pod' ? keyOf(endpoint.pod.meta) : 'backend'
  return { name: isDual ? `${name} (${familyNames[family]})` : name, endpoint, family }
}

const familyNames: Readonly<Record<Family, string>> = { ipv4: 'IPv4', ipv6: 'IPv6' }

function routeOf(service: Service, routes: readonly ServiceRoute[], { port, protocol }: RouteRequest): ServiceRoute {
  const own = routes.filter((route) => route.protocol === protocol)
  const fitting = own.filter((route) => port === undefined || String(route.port) === port || route.name === port)
  const [route, second] = fitting
  if (route !== undefined && second === undefined) return route
  const shown = joinWithLimit(
    routes.map(({ name, port: number, protocol: over }) => `${name === '' ? '' : `${name} `}${number}/${over}`),
  )
  const key = keyOf(service.meta)
  throw badRequest(
    route === undefined
      ? `Service ${key} has no such port over ${protocol}; it has ${shown}`
      : `Service ${key} has several ports: ${shown}; add --port`,
  )
}

function noteOf(service: Service, { port, protocol, backends }: ServiceRoute, isInMesh: boolean): string {
  const ports = [...new Set(backends.map((backend) => backend.port))].join(' or ')
  const how = isHeadless(service) ? 'resolves to' : 'is translated to'
  return `${protocol} ${port} of Service ${keyOf(service.meta)} ${how} ${pluralize(backends.length, 'backend')} on port ${ports}${isInMesh ? '' : '; policies see that port'}`
}

/** Notes that traffic from outside usually arrives with the forwarding node's address. */
function noteOutside({ externalTrafficPolicy, type }: Service, { source }: RouteRequest): readonly string[] {
  const isOutside = source.kind === 'parties' && source.endpoints.every(({ endpoint }) => endpoint.kind === 'address')
  if (!isOutside) return []
  if (type === 'ClusterIP') return ['external clients usually have no route to a ClusterIP']
  return externalTrafficPolicy === 'Local'
    ? []
    : ['with externalTrafficPolicy Cluster the pod may see the address of the node in place of the client’s']
}
