/**
 * Handles packets from the network or the tunnel. Mirrors cil_from_netdev in bpf/bpf_host.c, cil_xdp_entry in
 * bpf/bpf_xdp.c and cil_from_overlay in bpf/bpf_overlay.c, Cilium 1.16 to 1.19.
 */
import { printEndpoint, printIp } from '#base/ip'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import type { PathLocation } from '#objects/model/path'
import { type NodeTables, worldIdentityOf } from '../node-tables'
import { destinationText, isIcmp } from '../packet'
import { addStep, deviceLocation, endpointName, endWithDrop, endWithUnknown, type PathBuilder } from '../path-builder'
import { isForGateway } from './egress-gateway'
import { decryptPacket } from './encrypt'
import { isRemoteNode } from './find-service'
import { passToKubeProxy } from './kube-proxy'
import { endPath, type NextProgram } from './next-program'
import { balanceAtNodePort, recordDsrConnection, reverseSourceNat } from './nodeport'
import { isInLocalPodCidr } from './routes'

export function fromNetdev(draft: PathBuilder, node: NodeTables): NextProgram {
  if (decryptPacket(draft, node)) return fromNetdev(draft, node)
  const at = deviceLocation(node.name, 'NIC', 'tc ingress', 'cil_from_netdev')
  const outer = draft.packet.wrappings.at(-1)
  if (outer?.kind === 'VXLAN' || outer?.kind === 'Geneve') {
    const port = printEndpoint(printIp(outer.destination), outer.port ?? 0)
    const why = `UDP to ${port} is not a Service port and is below 32768, so reverse NAT is skipped: the stack gives it to the tunnel`
    addStep(draft, at, ['handed it to the tunnel', why])
    return { kind: 'from-overlay', node }
  }
  if (draft.packet.dsr?.carrier === 'ipip') {
    return endPath(
      endWithUnknown(draft, at, 'cilium.ipip', 'IPIP decapsulation at the backend is not described by any map'),
    )
  }
  const first = firstPlace(draft, node, at)
  // The XDP program runs before the packet has an identity.
  const early = first === at ? identityFromWire(draft, node, at) : undefined
  const service = balanceFirst(draft, node, first)
  if (service.next !== undefined) return service.next
  if (!service.isService && !recordDsrConnection(draft, node, first)) {
    const isRequested = node.maps.settings.replacesKubeProxy || draft.net.path.isBpfMasquerade
    const reversed = isRequested ? reverseSourceNat(draft, node, first) : undefined
    if (reversed !== undefined) return reversed
  }
  const identity = early ?? identityFromWire(draft, node, at)
  return goOn(draft, node, { at, identity, isFromTunnel: false })
}

/** A packet from the network is never given the host identity. */
function identityFromWire(draft: PathBuilder, node: NodeTables, at: PathLocation): number {
  const { source } = draft.packet
  const world = worldIdentityOf(node, source)
  const { row, lookup } = node.ipcache(source)
  const found = row?.identity ?? world
  const identity = found === reservedIdentityNumbers.host ? world : found
  const why = `identity ${identity} (${draft.net.identityName(identity)}), from the source address`
  addStep(draft, at, ['received the packet', why], { lookups: [lookup], point: 'from-network' })
  return identity
}

type Place = { readonly at: PathLocation; readonly identity: number }

/** Without kube-proxy replacement, Cilium does not handle Services at the NIC. */
function balanceFirst(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
): { readonly next?: NextProgram; readonly isService: boolean } {
  if (!node.maps.settings.replacesKubeProxy) return { isService: false }
  const found = balanceAtNodePort(draft, node, at)
  if (found === undefined) return { isService: false }
  return found.kind === 'next' ? { next: found.next, isService: true } : { isService: true }
}

/** With XDP acceleration, load balancing happens in the driver. Tunnel packets have already passed it. */
function firstPlace({ net }: PathBuilder, node: NodeTables, at: PathLocation): PathLocation {
  const isFirst = net.path.isXdp && net.settings.replacesKubeProxy && at.device === 'NIC'
  return isFirst ? deviceLocation(node.name, 'NIC', 'xdp', 'cil_xdp_entry') : at
}

type Incoming = Place & { readonly isFromTunnel: boolean }

/** Forwards to a local endpoint, the host or the host's routes. */
function goOn(draft: PathBuilder, node: NodeTables, { at, identity, isFromTunnel }: Incoming): NextProgram {
  const { destination } = draft.packet
  const { row, lookup } = node.lxc(destination)
  if (row !== undefined && (row.flags & 3) !== 0) {
    addStep(draft, at, ['handed it to the host', 'the address belongs to this node'], { lookups: [lookup] })
    return { kind: 'to-host', node, identity }
  }
  const endpoint = row === undefined ? undefined : node.maps.context.endpoints.find(({ id }) => id === row.endpointId)
  if (endpoint !== undefined) {
    const way = draft.net.path.isLegacyRouting ? ', through the host’s stack' : ''
    addStep(draft, at, ['forwarded locally', `the address belongs to ${endpointName(endpoint)}${way}`], {
      lookups: [lookup],
    })
    return { kind: 'deliver', node, endpoint, identity, isFromTunnel }
  }
  if (draft.net.nodeOfAddress(destination) === node.name) {
    addStep(draft, at, ['handed it to the host', 'the address is on one of the node’s devices'], { lookups: [lookup] })
    return { kind: 'to-host', node, identity }
  }
  if (isInLocalPodCidr(node, destination)) {
    addStep(draft, at, ['handed it to the host', 'no endpoint has the address; its route leads to cilium_host'], {
      lookups: [lookup],
    })
    return { kind: 'from-host', node, identity }
  }
  const proxied = passToKubeProxy(draft, node, identity)
  if (proxied !== undefined) return proxied
  const sentence = `${destinationText(draft.packet)} is not an address of ${node.name}: its routes decide, and they are not in the input`
  return endPath(endWithUnknown(draft, at, 'cilium.routes', sentence))
}

export function fromOverlay(draft: PathBuilder, node: NodeTables): NextProgram {
  const { wrappings } = draft.packet
  const outer = wrappings.at(-1)
  const isGeneve = outer?.kind === 'Geneve'
  const at = deviceLocation(node.name, isGeneve ? 'cilium_geneve' : 'cilium_vxlan', 'tc ingress', 'cil_from_overlay')
  draft.packet = { ...draft.packet, wrappings: wrappings.slice(0, -1) }
  const carried = outer?.identity
  if (carried === undefined)
    return endPath(endWithDrop(draft, at, 147, { sentence: 'the tunnel’s header carries no identity' }))
  if (carried === reservedIdentityNumbers.host) {
    const sentence = 'identity 1 (host) never travels in a tunnel, so the packet is rejected'
    return endPath(endWithDrop(draft, at, 171, { sentence }))
  }
  const identity = tunnelSourceIdentity(draft, node, at, carried)
  decryptPacket(draft, node)
  const isNodePort = node.maps.settings.replacesKubeProxy
  const service = isNodePort && isOwnFrontend(draft, node) ? balanceFirst(draft, node, at) : { isService: false }
  if (service.next !== undefined) return service.next
  const mayAnswer = isIcmp(draft.packet.protocol) || draft.packet.port >= 32768
  if (!service.isService && !recordDsrConnection(draft, node, at) && isNodePort && mayAnswer) {
    const reversed = reverseSourceNat(draft, node, at)
    if (reversed !== undefined) return reversed
  }
  if (isForGateway(draft, node)) {
    draft.packet = { ...draft.packet, mark: 0x500 }
    const why = 'the destination is outside and the policy makes this node the gateway: FIB lookup from the egress IP'
    addStep(draft, at, ['forwarded as the gateway', why], {
      lookups: [node.egress(draft.packet.source, draft.packet.destination).lookup],
    })
    return { kind: 'leave', node, identity, why: 'as the egress gateway' }
  }
  return goOn(draft, node, { at, identity, isFromTunnel: true })
}

/**
 * The source identity of a tunneled packet. If the tunnel carries remote-node, the ipcache entry of the inner source
 * replaces it.
 */
function tunnelSourceIdentity(draft: PathBuilder, node: NodeTables, at: PathLocation, carried: number): number {
  const { row, lookup } = node.ipcache(draft.packet.source)
  const isReplaced = isRemoteNode(carried) && row !== undefined && row.identity !== reservedIdentityNumbers.host
  const identity = isReplaced ? row.identity : carried
  const name = draft.net.identityName(identity)
  const why =
    isReplaced && identity !== carried
      ? `the header carries ${carried}, and the source’s ipcache entry has ${identity} (${name})`
      : `the header carries identity ${identity} (${name})`
  addStep(draft, at, ['decapsulated it', why], { lookups: isReplaced ? [lookup] : [], point: 'from-overlay' })
  return identity
}

function isOwnFrontend(draft: PathBuilder, node: NodeTables): boolean {
  return draft.net.nodeOfAddress(draft.packet.destination) === node.name && draft.packet.port < 32768
}
