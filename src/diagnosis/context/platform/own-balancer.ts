/** Recognizes a call to a load balancer of the cluster's own Service that no node translates. */

import { groupBy } from '#base/group-by'
import { canonicalIp, printIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { untranslatedAddressesOf } from '#objects/model/address-rules'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'

export type AddressDoubt = { readonly reason: string; readonly fix: string }

const normalize = (host: string): string => canonicalIp(host) ?? host.toLowerCase().replace(/\.$/, '')

const balancersOf = memoize(({ services }: Cluster) =>
  groupBy(
    [...services.values()].flatMap((service) => untranslatedAddressesOf(service).map((host) => ({ host, service }))),
    ({ host }) => normalize(host),
  ),
)

/** Services can share a load balancer, so the port chooses among them. */
export function doubtOfBalancerHost(
  cluster: Cluster,
  host: string,
  port: number | undefined,
): AddressDoubt | undefined {
  const owners = balancersOf(cluster).get(normalize(host))
  if (owners === undefined) return undefined
  const serving = owners.find(({ service }) => service.ports.some((one) => one.port === port))
  const { meta } = (serving ?? owners[0]).service
  return {
    reason: `${host} is the load balancer of Service ${keyOf(meta)}. The load balancer forwards the call itself, and the input does not show which source address the backends see`,
    fix: `check the Service and its backends with portolan explain ${meta.namespace}/svc/${meta.name}. In the cluster, call it as ${meta.name}.${meta.namespace}.svc`,
  }
}

export function doubtOfBalancer(
  cluster: Cluster,
  target: Endpoint,
  port: number | undefined,
): AddressDoubt | undefined {
  if (target.kind !== 'address' || balancersOf(cluster).size === 0) return undefined
  const name = target.canonicalName ?? target.dnsName
  const ofName = name === undefined ? undefined : doubtOfBalancerHost(cluster, name, port)
  return ofName ?? doubtOfBalancerHost(cluster, printIp(target.ip), port)
}
