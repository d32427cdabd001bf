/** The Service that a recorded or declared peer stands for, as its client calls it. */
import { apiServerName, type DirectoryIndex } from '#flows/directory'
import type { PeerIdentity } from '#flows/identify-peer'
import type { CalledService } from '#network/policy/evaluate/endpoint'
import { isShadowedPort } from '#network/policy/evaluate/endpoint'

export function calledServiceOfPeer(
  index: DirectoryIndex,
  identity: PeerIdentity,
  port: number,
): CalledService | undefined {
  if (identity.kind === 'api-server' && identity.isService) {
    // The identity has the address of the recorded backend.
    const [address = identity.address] = index.servicesByName.get(apiServerName)?.[0]?.addresses ?? []
    return { namespace: 'default', name: 'kubernetes', address, port, selector: {} }
  }
  if (identity.kind !== 'service') return undefined
  const { namespace, name, address, selector, service } = identity
  const isIPv6 = address.includes(':')
  // The first address of a family is the ClusterIP. The others are external.
  const clusterIp = service?.addresses.find((one) => one.includes(':') === isIPv6) ?? address
  return {
    namespace,
    name,
    address,
    port,
    selector: address === clusterIp ? (selector ?? {}) : undefined,
    ports: service?.ports,
    ...(isShadowedPort(service?.ports ?? [], port) && { isShadowed: true }),
  }
}
