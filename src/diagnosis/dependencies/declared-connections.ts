/** The resolved dependencies and the entry points as connections between workloads. The map draws them, and policies allow them. */

import { printRef } from '#base/finding'
import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { workloadOwningPod } from '#flows/pod-workload'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { Candidate, EntryPoint } from '#network/routes/entry-point'
import { entryPointsOfRoute } from '#network/routes/entry-points'
import { printRequest } from '#network/routes/http-request'
import { sampleRequest } from '#network/routes/sample-request'
import type { ServiceName } from '#objects/model/cause'
import type { Cluster } from '#objects/model/cluster'
import { selectedPods } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { platformObjectsOf } from '#objects/model/platform-object'
import { type Pod, resolvePort } from '#objects/model/pod'
import type { Route, RouteBackend } from '#objects/model/route'
import { isExposed, isHeadless, type Protocol, type Service, type ServicePort } from '#objects/model/service'
import type { Client, Dependency, Resolution } from './dependency'
import type { PodSet } from './pod-sets'
import { resolutionsOf, resolveDependency } from './resolve-dependency'
import { type Monitor, monitoredBy } from './sources/monitors'
import { isWebAddressInText } from './stated-calls'

export type Caller =
  | { readonly kind: 'workload'; readonly workload: PodSet }
  /** `host` is empty for any host. `proxies` is empty if the input does not show the pods of the proxy. */
  | {
      readonly kind: 'route'
      readonly route: Route
      readonly host: string
      readonly url: string | undefined
      readonly proxies: readonly Pod[]
      /** A cloud load balancer serves the route, and connects from outside the cluster. */
      readonly isOutside: boolean
      /** Only Cilium's own proxy serves the route. */
      readonly isCilium: boolean
    }
  /** The clients of a load balancer, a node port or an external IP. */
  | { readonly kind: 'external'; readonly service: Service }
  | { readonly kind: 'api-server' }
  /** The pods of Prometheus, or else its Service if an operator creates the pods. */
  | { readonly kind: 'scraper'; readonly pods: readonly Pod[]; readonly service: Service | undefined }

export type Callee =
  /** One pod stands for its workload. */
  | { readonly kind: 'pod'; readonly pod: Pod }
  /** A Service that is absent or has no pods. */
  | { readonly kind: 'service'; readonly name: ServiceName }
  | { readonly kind: 'external'; readonly host: string }

export type DeclaredConnection = {
  readonly caller: Caller
  readonly callee: Callee
  readonly protocol: Protocol
  /** The port at the callee. Absent if neither the address nor a Service has one. */
  readonly port: number | string | undefined
  readonly servicePort?: ServicePort
  readonly resolution: Resolution
}

export const externalClients: Client = { kind: 'outside', name: 'external clients', endpoints: [] }

export const declaredConnectionsOf = memoizePerObjects((context): readonly DeclaredConnection[] => [
  ...[...context.cluster.services.values()].filter(isExposed).flatMap((service) => {
    const path = service.type === 'ClusterIP' ? 'spec.externalIPs' : `type: ${service.type}`
    const dependency: Dependency = { client: externalClients, from: service.meta, path, target: service.meta }
    return connectionsOf(context, { kind: 'external', service }, resolveDependency(context, dependency))
  }),
  ...resolutionsOf(context).flatMap((resolution) =>
    callersOf(context, resolution).flatMap((caller) => connectionsOf(context, caller, resolution)),
  ),
  ...podMonitorConnections(context),
])

export function isLinkInText({ callee, port, resolution }: DeclaredConnection): boolean {
  return callee.kind === 'external' && isWebAddressInText(resolution.dependency, port)
}

function callersOf(context: Context, { dependency: { client } }: Resolution): readonly Caller[] {
  if (client.kind === 'proxy') return routeCallers(context.cluster, client.route, client.backend)
  if (client.kind === 'scraper') return [scraperOf(context)]
  return client.kind === 'workload' ? [client] : client.kind === 'api-server' ? [{ kind: 'api-server' }] : []
}

function routeCallers(cluster: Cluster, route: Route, backend: RouteBackend): readonly Caller[] {
  // Sidecars apply such a route to the calls of workloads, so it is not an entry point.
  const entries = entryPointsOfRoute(cluster, route)
  if (entries.length === 0 && (route.isMesh === true || (route.project === 'Istio' && route.parents?.length === 0)))
    return []
  const proxies = entries.some(({ pods }) => pods.length === 0) ? [] : entries.flatMap(({ pods }) => pods)
  const isOutside = entries.some(({ runsOn }) => runsOn === 'cloud')
  const isCilium = entries.length > 0 && entries.every(({ runsOn }) => runsOn === 'nodes')
  const served = entries.flatMap((entry) => candidatesByBackend(entry).get(backend) ?? [])
  const rule = route.rules?.find(({ backends }) => backends.includes(backend))
  const hosts = route.hostnames?.length ? route.hostnames : [rule?.host ?? '']
  const candidates: readonly Candidate[] =
    served.length > 0 ? served : rule ? hosts.map((host) => ({ route, rule, host: host === '*' ? '' : host })) : []
  if (candidates.length === 0)
    return [{ kind: 'route', route, host: hosts[0] ?? '', url: undefined, proxies, isOutside, isCilium }]
  return [...groupBy(candidates, ({ host }) => host)].map(([host, own]) => {
    const request = sampleRequest(own.find(({ listener }) => listener?.protocol === 'HTTPS') ?? own[0], '')
    return { kind: 'route', route, host, url: request && printRequest(request), proxies, isOutside, isCilium }
  })
}

const candidatesByBackend = memoize(({ candidates }: EntryPoint) => {
  const index = new Map<RouteBackend, Candidate[]>()
  for (const one of [...candidates.values()].flat())
    for (const backend of one.rule.backends) addToGroup(index, backend, one)
  return index
})

export function isPrometheus(labels: Pod['meta']['labels'] = {}): boolean {
  return /^prometheus(?:-agent)?$/.test(labels['app.kubernetes.io/name'] ?? '')
}

const scraperOf = memoizePerObjects(({ cluster }): Caller => {
  return {
    kind: 'scraper',
    pods: onePerWorkload(
      cluster,
      [...cluster.pods.values()].filter(({ meta }) => isPrometheus(meta.labels)),
    ),
    service: [...cluster.services.values()].find(({ selector }) => isPrometheus(selector)),
  }
})

export function onePerWorkload(cluster: Cluster, pods: readonly Pod[]): readonly Pod[] {
  const running = pods.filter((pod) => !isTerminated(pod))
  return [...groupBy(running, (pod) => printRef(ownerOf(cluster, pod))).values()].map(([pod]) => pod)
}

export function connectionsOf(context: Context, caller: Caller, resolution: Resolution): readonly DeclaredConnection[] {
  const { cluster } = context
  const { dependency, name, service } = resolution
  const own = { caller, resolution, protocol: 'TCP', port: dependency.port } as const
  if (dependency.target === 'localhost.') return []
  if (name === undefined) return [{ ...own, callee: { kind: 'external', host: String(dependency.target) } }]
  if (service?.externalName !== undefined && resolution.outcome.kind === 'external')
    return [
      {
        ...own,
        port: dependency.port ?? service.ports[0]?.port,
        callee: { kind: 'external', host: service.externalName },
      },
    ]
  const backends = onePerWorkload(
    cluster,
    resolution.backends ?? (service === undefined ? [] : selectedPods(cluster, service)),
  )
  const callees = backends.map((pod): Callee => ({ kind: 'pod', pod }))
  const ports = servicePortsOf(context, resolution)
  const isDirect = caller.kind === 'workload' && service !== undefined && isHeadless(service)
  const asked = dependency.client.kind === 'proxy' ? dependency.client.backend.port : dependency.port
  return (callees.length > 0 ? callees : [{ kind: 'service', name } as const]).flatMap(
    (callee): readonly DeclaredConnection[] =>
      ports.length === 0
        ? [{ ...own, callee, port: asked }]
        : ports.map((servicePort) => {
            const { protocol, targetPort } = servicePort
            const number = callee.kind === 'pod' ? resolvePort(callee.pod, targetPort) : undefined
            const port = (isDirect ? dependency.port : undefined) ?? number ?? targetPort
            return { ...own, callee, protocol, port, servicePort }
          }),
  )
}

function servicePortsOf(context: Context, { dependency, service, ports, stage }: Resolution): readonly ServicePort[] {
  const all = ports ?? (stage === 'name' ? service?.ports.filter(({ port }) => port === dependency.port) : []) ?? []
  if (dependency.client.kind !== 'scraper') return all
  const { endpoints = [] } = monitorsOf(context).get(`Service ${keyOf(dependency.from)}`) ?? {}
  const scraped = all.filter((one) =>
    endpoints.some(({ port, targetPort }) => (port === undefined ? targetPort === one.targetPort : port === one.name)),
  )
  return scraped.length > 0 ? scraped : all
}

const monitorsOf = memoizePerObjects(
  ({ cluster }): ReadonlyMap<string, Monitor> =>
    new Map(platformObjectsOf(cluster, 'monitor').map((one) => [`${one.selects} ${keyOf(one.meta)}`, one])),
)

/** A PodMonitor names no Service, so the resolver has nothing to resolve. */
function podMonitorConnections(context: Context): readonly DeclaredConnection[] {
  const monitors = [...monitorsOf(context).values()].filter(({ selects }) => selects === 'Pod')
  return monitors.flatMap((monitor) => {
    const pods = monitoredBy(context.cluster, monitor).filter((one) => 'containers' in one)
    return onePerWorkload(context.cluster, pods).flatMap((pod) =>
      monitor.endpoints.flatMap(({ path, port: name, targetPort = name }): readonly DeclaredConnection[] => {
        const port = targetPort === undefined ? undefined : resolvePort(pod, targetPort)
        if (port === undefined) return []
        const dependency: Dependency = { client: { kind: 'scraper' }, from: monitor.meta, path, target: pod.meta.name }
        const resolution: Resolution = { dependency, outcome: { kind: 'ok' }, stage: 'pods' }
        return [{ caller: scraperOf(context), callee: { kind: 'pod', pod }, protocol: 'TCP', port, resolution }]
      }),
    )
  })
}

/** Names the field that declares a connection, such as `DB_ADDR of Deployment shop/api`. */
export function printDeclaration({ resolution: { dependency } }: DeclaredConnection): string {
  const { from, path } = dependency
  const owners = from.ownerReferences.map((owner) => ({ ...owner, isController: owner.controller === true }))
  // A pod's name changes with every rollout.
  const { kind, name } = (from.kind === 'Pod' && workloadOwningPod({ owners, labels: from.labels })) || from
  return `${path} of ${kind} ${from.namespace === '' ? '' : `${from.namespace}/`}${name}`
}
