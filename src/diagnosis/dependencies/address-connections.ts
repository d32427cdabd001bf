/** The connections that the IP addresses in settings declare: to the Service or pod that has the address, or to the address. */
import { parseIp } from '#base/ip'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { isLoopback } from '#flows/identify-peer'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import type { Cluster } from '#objects/model/cluster'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { type Service, serviceAddresses } from '#objects/model/service'
import { connectionsOf, type DeclaredConnection } from './declared-connections'
import type { Dependency, Resolution } from './dependency'
import { resolveEitherProtocol } from './either-protocol'
import { resolveDependency } from './resolve-dependency'
import { addressDependencies } from './sources/settings'
import { protocolOf } from './stages/port'

export function addressConnections(context: Context): readonly DeclaredConnection[] {
  return addressDependencies(context.cluster).flatMap((dependency) => connectionsToAddress(context, dependency))
}

/** The same calls, each taken through the stages of the resolver. */
export const addressResolutionsOf = memoizePerObjects((context): readonly Resolution[] => {
  const connections = new Map(addressConnections(context).map((connection) => [connection.resolution, connection]))
  return [...connections.values()].map(({ resolution, callee, port, protocol }) => {
    const { dependency, service } = resolution
    const address = String(dependency.target)
    const ip = parseIp(address)
    if (service !== undefined || ip === undefined || typeof port !== 'number' || isLoopback(address)) return resolution
    const owner = endpointOfIp(preparedPoliciesOf(context).base, ip)
    const isRealNode = owner.kind === 'node' && !owner.node.meta.assumed.includes('*')
    const direct = [callee.kind === 'pod' ? callee : isRealNode ? owner : ({ kind: 'address', ip } as const)]
    // A host port has its own protocol.
    const call = { ...dependency, port, direct, ...(dependency.entrance && { protocol }) }
    return resolveEitherProtocol(call, (one) => resolveDependency(context, one))
  })
})

function connectionsToAddress(context: Context, dependency: Dependency): readonly DeclaredConnection[] {
  const { client: caller, target: address, port, scheme } = dependency
  // The settings of a program on the host network are full of its node's own addresses, and no policy selects it.
  if (caller.kind !== 'workload' || typeof address !== 'string' || caller.workload.template.spec.hostNetwork) return []
  const { cluster } = context
  const protocol = scheme === 'udp' || port === 53 ? 'UDP' : 'TCP'
  const ip = parseIp(address)
  const entrance = ip && port !== undefined ? { ip, port } : undefined
  const [behind] = entrance ? behindEntrance(cluster, entrance, protocolOf(dependency)) : []
  const service = behind?.kind === 'service' ? behind.service : serviceAt(cluster, address, port)
  if (service !== undefined) {
    const { namespace, name } = service.meta
    const through = behind?.kind === 'service' && { entrance, port: behind.servicePort.port }
    return connectionsOf(
      context,
      caller,
      resolveDependency(context, { ...dependency, target: { namespace, name }, ...through }),
    )
  }
  if (behind?.kind === 'pod') {
    const resolution = { dependency: { ...dependency, entrance }, outcome: { kind: 'ok' }, stage: 'pods' } as const
    return [
      { caller, callee: { kind: 'pod', pod: behind.pod }, port: behind.port, protocol: behind.protocol, resolution },
    ]
  }
  const call = { caller, port, protocol } as const
  const pod = podAt(cluster, address)
  if (pod === undefined) {
    const resolution = { dependency, outcome: { kind: 'external' }, stage: 'name' } as const
    return [{ ...call, callee: { kind: 'external', host: address }, resolution }]
  }
  if (caller.workload.pods.length === 1 && caller.workload.pods[0] === pod) return []
  return [{ ...call, callee: { kind: 'pod', pod }, resolution: { dependency, outcome: { kind: 'ok' }, stage: 'pods' } }]
}

/** Services can share a load balancer's address. An address that Portolan assumed for a manifest proves nothing. */
function serviceAt({ services }: Cluster, address: string, port: number | undefined): Service | undefined {
  return [...services.values()].find((service) => {
    if (service.clusterIPs.includes(address)) return !service.meta.assumed.includes('spec.clusterIP')
    return serviceAddresses(service).includes(address) && service.ports.some((one) => one.port === (port ?? one.port))
  })
}

function podAt({ pods }: Cluster, address: string): Pod | undefined {
  return [...pods.values()].find(
    (pod) => pod.podIPs.includes(address) && !pod.hostNetwork && !isFromManifest(pod) && !isTerminated(pod),
  )
}
