/** Finds the node port, external IP, load balancer or host port that a target means. */
import { isLoopbackIp, parseIp } from '#base/ip'
import type { Endpoint, Entrance } from '#network/policy/evaluate/endpoint'
import { addressOf, familiesOf, isOnHost } from '#network/policy/evaluate/endpoint-facts'
import { type BehindEntrance, behindEntrance, type ClientPlace } from '#network/policy/evaluate/entrance'
import type { Cluster } from '#objects/model/cluster'
import type { Service } from '#objects/model/service'
import type { PolicyTarget } from './resolve-target'

export type CalledEntrance = BehindEntrance & { readonly entrance: Entrance }

type Call = {
  /** The target as the user wrote it, without its port. */
  readonly text: string
  readonly target: PolicyTarget
  readonly port: string | undefined
  readonly protocol: string | undefined
  readonly sources: readonly Endpoint[]
}

/** Empty if no node translates the target for these clients. */
export function calledEntrances(
  cluster: Cluster,
  { text, target, port, protocol, sources }: Call,
): readonly CalledEntrance[] {
  const written = parseIp(text)
  const families = sources.flatMap((source) => familiesOf(cluster, source))
  const place = placeOf(sources)
  const at = (entrance: Entrance): readonly CalledEntrance[] =>
    behindEntrance(cluster, entrance, protocol, place).map((behind) => ({ ...behind, entrance }))
  if (target.kind === 'parties') {
    const { endpoint } = target.endpoints[0]
    const isOfNode = endpoint.kind === 'node' || (written !== undefined && isLoopbackIp(written))
    const ip = isOfNode ? (written ?? addressOf(cluster, endpoint, families[0])) : undefined
    return ip === undefined || !/^\d+$/.test(port ?? '') ? [] : at({ ip, port: Number(port) })
  }
  // A client outside the cluster rarely has a route to a ClusterIP, so the name of a Service means its load balancer.
  const balancers =
    place === 'outside' ? target.service.loadBalancerIngress.flatMap(({ ip }) => parseIp(ip ?? '') ?? []) : []
  const ip = written ?? balancers.find(({ family }) => families.includes(family))
  return ip === undefined ? [] : portsMeant(target.service, port).flatMap((number) => at({ ip, port: number }))
}

function placeOf(sources: readonly Endpoint[]): ClientPlace {
  if (sources.length === 0) return 'pod'
  if (sources.every(({ kind }) => kind === 'address')) return 'outside'
  return sources.every(isOnHost) ? 'host' : 'pod'
}

function portsMeant({ ports }: Service, port: string | undefined): readonly number[] {
  if (port !== undefined && /^\d+$/.test(port)) return [Number(port)]
  return [...new Set(ports.filter(({ name }) => (port ?? name) === name).map((one) => one.port))]
}
