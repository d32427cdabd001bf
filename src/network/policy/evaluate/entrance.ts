/** Finds what is behind an address that a node translates: a node port, an external IP, a load balancer or a host port. */
import { isLoopbackIp, printIp } from '#base/ip'
import type { Cluster } from '#objects/model/cluster'
import { nodeIps } from '#objects/model/node'
import type { PathQuery } from '#objects/model/path'
import type { Pod } from '#objects/model/pod'
import { type Protocol, type Service, type ServicePort, serviceAddresses } from '#objects/model/service'
import type { Entrance } from './endpoint'
import { hostPortBackend } from './host-port'

export type BehindEntrance =
  | { readonly kind: 'service'; readonly service: Service; readonly servicePort: ServicePort }
  | { readonly kind: 'pod'; readonly pod: Pod; readonly port: number; readonly protocol: Protocol }

/** Where the client runs. `host` is a node, or a pod on its network. */
export type ClientPlace = 'pod' | 'host' | 'outside'

export function placeOfSource({ pod, node }: PathQuery['source']): ClientPlace {
  if (pod !== undefined) return pod.hostNetwork ? 'host' : 'pod'
  return node === undefined ? 'outside' : 'host'
}

/**
 * One result for each protocol that has the port. Services can share an address.
 * A ClusterIP is an entrance only for an external client, which reaches it through a route to a node.
 * A loopback address is one only for a client on a node.
 */
export function behindEntrance(
  cluster: Cluster,
  { ip, port }: Entrance,
  protocol?: string,
  client: ClientPlace = 'pod',
): readonly BehindEntrance[] {
  const address = printIp(ip)
  const node = [...cluster.nodes.values()].find((one) => nodeIps(one).includes(address))
  const isOfNode = node !== undefined || (client === 'host' && isLoopbackIp(ip))
  const services = [...cluster.services.values()].flatMap((service) => {
    const hasAddress =
      (client === 'outside' || !service.clusterIPs.includes(address)) && serviceAddresses(service).includes(address)
    return service.ports
      .filter((one) => (protocol ?? one.protocol) === one.protocol)
      .filter((one) => (hasAddress && one.port === port) || (isOfNode && one.nodePort === port))
      .map((servicePort): BehindEntrance => ({ kind: 'service', service, servicePort }))
  })
  if (services.length > 0 || node === undefined) return services
  const backend = hostPortBackend(cluster, { node: node.meta.name, port, protocol: protocol ?? 'TCP' })
  return backend === undefined ? [] : [{ kind: 'pod', ...backend }]
}
