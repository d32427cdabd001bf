/** The connections that the IP addresses in settings declare: to the Service or pod that has the address, or to the address. */
import type { Context } from '#diagnosis/context/context'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'
import type { Cluster } from '#objects/model/cluster'
import { isFromManifest, type Pod } from '#objects/model/pod'
import { type Service, serviceAddresses } from '#objects/model/service'
import { connectionsOf, type DeclaredConnection } from './declared-connections'
import type { Dependency } from './dependency'
import { resolveDependency } from './resolve-dependency'
import { addressDependencies } from './sources/settings'

export function addressConnections(context: Context): readonly DeclaredConnection[] {
  return addressDependencies(context.cluster).flatMap((dependency) => connectionsToAddress(context, dependency))
}

function connectionsToAddress(context: Context, dependency: Dependency): readonly DeclaredConnection[] {
  const { client: caller, target: address, port, scheme } = dependency
  // The settings of a program on the host network are full of its node's own addresses, and no policy selects it.
  if (caller.kind !== 'workload' || typeof address !== 'string' || caller.workload.template.spec.hostNetwork) return []
  const service = serviceAt(context.cluster, address, port)
  if (service !== undefined) {
    const { namespace, name } = service.meta
    return connectionsOf(context, caller, resolveDependency(context, { ...dependency, target: { namespace, name } }))
  }
  const call = { caller, port, protocol: scheme === 'udp' || port === 53 ? 'UDP' : 'TCP' } as const
  const pod = podAt(context.cluster, address)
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
