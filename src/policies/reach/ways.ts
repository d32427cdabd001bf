/**
 * The ways to a pod besides its own address: a load balancer, an external IP, a node port, a host port, and for some plugins a ClusterIP.
 * A node translates each, so the policies can see other ends. The datapath's trace says which, as it does for `explain`.
 */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import {
  evaluateEachRoute,
  evaluateThroughEntrance,
  printEntrance,
} from '#diagnosis/context/entrances/evaluate-entrance'
import { evaluateFromRealSource } from '#diagnosis/context/platform/real-source'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { ConnectionSet, PortRanges } from '#network/policy/evaluate/connection-set'
import type { Endpoint, EndpointConnection, Entrance } from '#network/policy/evaluate/endpoint'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import type { PolicyResult } from '#network/policy/evaluate/result'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { nodeIps } from '#objects/model/node'
import { isFromManifest, type Pod, resolvePort } from '#objects/model/pod'
import { isExposed, type Protocol, type Service, serviceAddresses } from '#objects/model/service'
import { intersectPorts, singlePort, subtractPorts, unitePorts } from '#policies/patterns/port-sets'
import type { PodOwner } from '#policies/record/pod-owners'
import { mayAdmitClusterIp, rulesForClusterIps } from './cluster-ip-rules'
import { evaluateDirectionPorts } from './direction-ports'
import { type Member, type Population, presentOwnersOf } from './population'

export type Way = {
  /** An external IP counts as a load balancer. */
  readonly kind: 'load balancer' | 'node port' | 'host port' | 'ClusterIP'
  readonly service?: Service | undefined
  readonly entrance: Entrance
  readonly protocol: Protocol
  /** The port of the pod. */
  readonly port: number
}

const none: PortRanges = new Map()

export function printWay({ kind, service, entrance }: Way): string {
  return `the ${kind} ${printEntrance(entrance)}${service === undefined ? '' : ` of Service ${keyOf(service.meta)}`}`
}

/** Only a running cluster has the addresses of these ways. */
export function waysTo(population: Population, { endpoint }: Member): readonly Way[] {
  const { context } = population
  const pod = endpoint.kind === 'pod' ? context.cluster.pods.get(keyOf(endpoint.pod.meta)) : undefined
  return pod === undefined || isFromManifest(pod) ? [] : effectiveWays(population)(pod)
}

/** Most plugins see the backend of a ClusterIP, which makes that the same as the pod's own address. */
const effectiveWays = memoize(({ context, policyIndex }: Population) =>
  memoize((pod: Pod): readonly Way[] => {
    const target = { kind: 'pod', pod } as const
    return waysOfPod(context)(pod).filter(
      (way) => way.kind !== 'ClusterIP' || mayAdmitClusterIp(policyIndex, callOfClusterIp(target, target, way)),
    )
  }),
)

/** Returns the workloads that have such a way. */
export const exposedOwnersOf = memoize((population: Population): ReadonlySet<PodOwner> => {
  const { services, pods } = population.context.cluster
  const hasHostPort = ({ containers }: Pod): boolean =>
    containers.some(({ ports }) => ports.some((one) => one.hostPort))
  const mayHaveWay = (service: Service): boolean =>
    isExposed(service) || rulesForClusterIps(population.policyIndex).length > 0
  const near = new Set(
    [...[...services.values()].filter(mayHaveWay), ...[...pods.values()].filter(hasHostPort)].map(
      ({ meta }) => meta.namespace,
    ),
  )
  return new Set(
    presentOwnersOf(population.inventory).filter(
      (owner) =>
        near.has(owner.namespace) && population.podsOf(owner).some((pod) => waysTo(population, pod).length > 0),
    ),
  )
})

const waysOfPod = memoize(({ cluster }: Context) =>
  memoize((pod: Pod): readonly Way[] => {
    const nodes = [...cluster.nodes.values()].filter(({ meta }) => !meta.assumed.includes('*'))
    const [own, other] = [true, false].map((isOwn) => nodes.find(({ meta }) => (meta.name === pod.nodeName) === isOwn))
    const addressesOf = (...some: readonly (typeof own)[]): readonly string[] =>
      some.flatMap((node) => (node === undefined ? [] : nodeIps(node).slice(0, 1)))
    const at = (addresses: readonly string[], port = 0): readonly Entrance[] =>
      port === 0 ? [] : addresses.flatMap((address) => parseIp(address) ?? []).map((ip) => ({ ip, port }))
    const services = servicesSelecting(cluster, { meta: pod.meta, template: { labels: pod.meta.labels, spec: pod } })
    const ofServices = services.flatMap((service) =>
      service.ports.flatMap(({ protocol, port: called, nodePort, targetPort }): readonly Way[] => {
        const port = resolvePort(pod, targetPort)
        if (port === undefined) return []
        const balanced = serviceAddresses(service).filter((address) => !service.clusterIPs.includes(address))
        const common = { service, protocol, port }
        return [
          ...at(service.clusterIPs.slice(0, 1), called).map(
            (entrance): Way => ({ ...common, kind: 'ClusterIP', entrance }),
          ),
          ...at(balanced, called).map((entrance): Way => ({ ...common, kind: 'load balancer', entrance })),
          ...at(addressesOf(own, other), nodePort).map((entrance): Way => ({ ...common, kind: 'node port', entrance })),
        ]
      }),
    )
    const ofHost = pod.containers
      .flatMap(({ ports }) => ports)
      .flatMap(({ protocol, containerPort: port, hostPort }) =>
        at(addressesOf(own), hostPort).map((entrance): Way => ({ kind: 'host port', entrance, protocol, port })),
      )
    return [...ofServices, ...ofHost]
  }),
)

/** `way` is the first one that works, or may work. */
export type ForwardedPorts = ConnectionSet & { readonly way?: Way | undefined }

/** Returns which of these ports a call reaches by any of the ways, from any node. */
export function portsByWays(population: Population, client: Member, server: Member, ports: PortRanges): ForwardedPorts {
  let found: ForwardedPorts = { allowed: none, unknown: none }
  for (const way of waysTo(population, server)) {
    const port = subtractPorts(intersectPorts(ports, singlePort(way.protocol, way.port)), found.allowed)
    const works = port.size > 0 && worksByWay(population, client, server, way)
    if (works === true)
      found = {
        allowed: unitePorts(found.allowed, port),
        unknown: subtractPorts(found.unknown, port),
        way: found.allowed.size > 0 ? found.way : way,
      }
    if (works === null) found = { ...found, unknown: unitePorts(found.unknown, port), way: found.way ?? way }
  }
  return found
}

function worksByWay(population: Population, client: Member, server: Member, way: Way): boolean | null {
  if (way.kind !== 'ClusterIP')
    return mayLeave(population, client, server, way) && canWork(population, client, server, way)
  if (client.endpoint.kind !== 'pod' || !admits(population, server, client.of, way)) return false
  return evaluatorOf(population)(callOfClusterIp(client.endpoint, server.endpoint, way)).allowed
}

function callOfClusterIp(source: Endpoint, target: Endpoint, way: Way): EndpointConnection {
  const { entrance, protocol, port, service } = way
  return { source, target, protocol, port, service, servicePort: entrance.port, isThroughService: true }
}

/** A trace is slow. The client's policies see either the backend or the entrance, and most deny both. */
function mayLeave(population: Population, client: Member, server: Member, way: Way): boolean {
  if (client.endpoint.kind !== 'pod') return client.endpoint.kind === 'address'
  const { policyIndex } = population
  const entrance = classOf(policyIndex, endpointOfIp(policyIndex, way.entrance.ip))
  return [[server.of, way.port] as const, [entrance, way.entrance.port] as const].some(([peer, port]) => {
    const { allowed } = evaluateDirectionPorts(population, 'egress', client.of, peer)
    return intersectPorts(allowed, singlePort(way.protocol, port)).size > 0
  })
}

/** It is null if that depends on a datapath which the input does not show. */
function canWork(population: Population, client: Member, server: Member, way: Way): boolean | null {
  const { context } = population
  const routesFrom = (source: Endpoint) =>
    evaluateEachRoute(context, callOf(source, server, way), evaluatorOf(population))
  // If the server denies a pod itself, only the node of that pod decides whether its call arrives.
  const isDenied = !admits(population, server, client.of, way)
  const mayArrive = (source: Endpoint): boolean =>
    source.kind !== 'pod' ||
    !isDenied ||
    getOrAdd(arrivals(population)(way), `${server.of.id} ${source.pod.nodeName}`, () =>
      routesFrom(source).some(({ result }) => result.ingress.decision !== 'denied'),
    )
  const routes = sourcesOf(population, client).filter(mayArrive).flatMap(routesFrom)
  const assumptions = groupBy(routes, ({ ends }) => `${ends.datapath} ${ends.assumed?.isMasqueraded}`)
  const results = [...assumptions.values()].map((same) => same.some(({ result }) => result.allowed === true))
  if (results.length > 0 && !results.includes(false)) return true
  const isUntraced = routes.some(({ ends }) => ends.kind === 'unknown')
  return results.includes(true) || (isUntraced && admitsNodes(population, server, way)) ? null : false
}

const arrivals = memoize((_population: Population) => memoize((_way: Way) => new Map<string, boolean>()))

function admitsNodes(population: Population, server: Member, way: Way): boolean {
  const [node] = population.context.cluster.nodes.values()
  return node !== undefined && admits(population, server, classOf(population.policyIndex, { kind: 'node', node }), way)
}

function admits(population: Population, server: Member, peer: Member['of'], { protocol, port }: Way): boolean {
  const { allowed } = evaluateDirectionPorts(population, 'ingress', server.of, peer)
  return intersectPorts(allowed, singlePort(protocol, port)).size > 0
}

/** Returns why a call by this way fails from some node, as `explain` reports it. */
export function findFailureOnWay(
  population: Population,
  client: Member,
  server: Member,
  way: Way,
): PolicyResult | undefined {
  return sourcesOf(population, client)
    .map((source) => evaluateThroughEntrance(population.context, callOf(source, server, way), evaluatorOf(population)))
    .find(({ allowed }) => allowed === false)
}

const maxClientNodes = 3

/** What a node does with the call depends on whether it has the client. */
function sourcesOf({ runningPodsOf }: Population, { owner, of, endpoint }: Member): readonly Endpoint[] {
  const running = (owner === undefined ? [] : runningPodsOf(owner)).filter((pod) => pod.of === of)
  const byNode = groupBy(running, (pod) => (pod.endpoint.kind === 'pod' ? pod.endpoint.pod.nodeName : undefined))
  const sources = [...byNode.values()].slice(0, maxClientNodes).map(([pod]) => pod.endpoint)
  return sources.length > 0 || endpoint.kind === 'pod' ? sources : [endpoint]
}

function callOf(source: Endpoint, server: Member, way: Way): EndpointConnection & { readonly entrance: Entrance } {
  const { entrance, protocol, port, service } = way
  return { source, target: server.endpoint, protocol, port, entrance, service }
}

function evaluatorOf({ context, policyIndex }: Population): (connection: EndpointConnection) => PolicyResult {
  return (connection) => evaluateFromRealSource(context, policyIndex, connection)
}
