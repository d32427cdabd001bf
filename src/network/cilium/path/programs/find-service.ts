/**
 * Service lookups for each hook. Mirrors lb4_lookup_service in bpf/lib/lb.h and sock4_wildcard_lookup in bpf/bpf_sock.c,
 * Cilium 1.16 to 1.19.
 */

import { type Ip, isLoopbackIp, isSameIp } from '#base/ip'
import { protocolNumbers } from '#base/ip-protocols'
import { identityScopeOf, reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { isInNodePortRange } from '#network/cilium/maps/frontends'
import type { ServiceRow } from '#network/cilium/maps/lb-rows'
import { serviceFlags } from '#network/cilium/maps/service-flags'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { MapLookup } from '#objects/model/path'
import type { CiliumNetwork } from '../cilium-network'
import type { NodeTables, ServiceKey } from '../node-tables'
import type { FlowPacket } from '../packet'

export type ServiceLookupResult = { readonly row?: ServiceRow; readonly lookups: readonly MapLookup[] }

export function hasFlag({ flags }: ServiceRow, flag: number): boolean {
  return (flags & flag) !== 0
}

/** If a frontend has two scopes, in-cluster traffic does a second lookup for the internal one. */
export function findService(node: NodeTables, packet: FlowPacket, isEastWest: boolean): ServiceLookupResult {
  return findByKey(
    node,
    { ip: packet.destination, port: packet.port, protocol: protocolNumbers[packet.protocol] },
    isEastWest,
  )
}

type Frontend = Omit<ServiceKey, 'scope'>

function findByKey(node: NodeTables, frontend: Frontend, isEastWest: boolean): ServiceLookupResult {
  const { row, lookups } = findInScope(node, frontend, 'external')
  if (row === undefined || !isEastWest || !hasFlag(row, serviceFlags.twoScopes)) {
    return { lookups, ...(row !== undefined && { row }) }
  }
  const inner = findInScope(node, frontend, 'internal')
  return { lookups: [...lookups, ...inner.lookups], ...(inner.row !== undefined && { row: inner.row }) }
}

/** Since 1.17, the lookup tries the packet's protocol and then ANY. Earlier releases use only ANY. */
function findInScope(node: NodeTables, frontend: Frontend, scope: ServiceKey['scope']): ServiceLookupResult {
  const { version } = node.maps.settings.policy
  const protocols = ciliumSupports(version, 'serviceProtocols') ? [frontend.protocol, 0] : [0]
  const lookups: MapLookup[] = []
  for (const protocol of protocols) {
    const { row, lookup } = node.service({ ...frontend, protocol, scope })
    if (row !== undefined || protocol !== 0 || protocols.length === 1) lookups.push(lookup)
    if (row !== undefined && !row.isWildcard) return { row, lookups }
  }
  return { lookups }
}

/** The wildcard entry covers the other ports of a load balancer address. Only external traffic looks it up. */
export function findWildcardService(node: NodeTables, { destination }: FlowPacket): ServiceLookupResult {
  const { row, lookup } = node.service({ ip: destination, port: 0, protocol: 0, scope: 'external' })
  return row === undefined ? { lookups: [lookup] } : { row, lookups: [lookup] }
}

type SocketQuestion = { readonly packet: FlowPacket; readonly isHost: boolean }

/** Socket LB tries the exact frontend, then the surrogate entry of a NodePort or hostPort for any node address. */
export function findServiceAtSocket(
  net: CiliumNetwork,
  node: NodeTables,
  { packet, isHost }: SocketQuestion,
): ServiceLookupResult {
  const direct = findService(node, packet, true)
  if (direct.row !== undefined) return direct
  const isNodePort = isInNodePortRange(net.settings, packet.port)
  const { row, lookup } = node.ipcache(packet.destination)
  const identity = row?.identity ?? reservedIdentityNumbers.world
  const isOwn = identity === reservedIdentityNumbers.host || (isHost && isLoopbackIp(packet.destination))
  if (!isOwn && !(isNodePort && isRemoteNode(identity))) return direct
  const any: Ip = { family: packet.destination.family, words: packet.destination.words.map(() => 0) }
  const wild = findByKey(node, { ip: any, port: packet.port, protocol: protocolNumbers[packet.protocol] }, true)
  const isLoopbackOnly = wild.row?.type === 'HostPort' && hasFlag(wild.row, serviceFlags.loopback)
  if (isLoopbackOnly && !isLoopbackIp(packet.destination)) return direct
  return { ...wild, lookups: [...direct.lookups, lookup, ...wild.lookups] }
}

export function isRemoteNode(identity: number): boolean {
  return (
    identity === reservedIdentityNumbers['remote-node'] ||
    identity === reservedIdentityNumbers['kube-apiserver'] ||
    identityScopeOf(identity) === 'remote-node'
  )
}

/** Why a local redirect does not apply to the packet, as a path step. */
export function whyRedirectIsSkipped(
  { skipsBackends, slots }: ServiceRow,
  { source }: FlowPacket,
): readonly [string, string] | undefined {
  if (skipsBackends !== true || !slots.some(({ ip }) => isSameIp(ip, source))) return undefined
  return ['skipped the local redirect', 'the sender is a backend, and the policy sets skipRedirectFromBackend']
}

/** Socket LB skips external IPs that do not belong to this host (CVE-2020-8554). */
export function isSkippedAtSocket(node: NodeTables, row: ServiceRow, { destination }: FlowPacket): boolean {
  const isHostPort = hasFlag(row, serviceFlags.hostPort) && !isLoopbackIp(destination)
  if (!hasFlag(row, serviceFlags.externalIps) && !isHostPort) return false
  return node.ipcache(destination).row?.identity !== reservedIdentityNumbers.host
}
