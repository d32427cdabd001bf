/**
 * Sends a packet out through the tunnel or the NIC. Mirrors cil_to_overlay in bpf/bpf_overlay.c and cil_to_netdev in
 * bpf/bpf_host.c, Cilium 1.16 to 1.19.
 */

import { isSameIp, parseEndpoint, printEndpoint, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { podRanges } from '#network/cilium/maps/render-ipcache'
import { withoutMark } from '#network/cilium/path/path-builder'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { IcmpInnerPacket, PathLocation } from '#objects/model/path'
import { type NodeTables, worldIdentityOf } from '../node-tables'
import {
  destinationText,
  isIcmpError,
  type NatAddress,
  reversePacket,
  rewriteSource,
  sourceText,
  type TunnelHeader,
} from '../packet'
import {
  addRewriteStep,
  addStep,
  deviceLocation,
  endWithDelivery,
  endWithDrop,
  endWithUnknown,
  nodeStateOf,
  type OneWayOutcome,
  type PathBuilder,
} from '../path-builder'
import { createConntrackEntry, isReply, kernelConntrackKey, lookUpConntrack } from '../state-tables'
import { checkPolicy } from './check-policy'
import { gatewayForRequest } from './egress-gateway'
import { encryptPacket } from './encrypt'
import { isRemoteNode } from './find-service'
import { snatIcmpError, withInnerPacket } from './icmp-error'
import { decideMasquerade, type SourceTranslation, translateSource } from './masquerade'
import { type EncapsulateStep, endPath, type NextProgram } from './next-program'

/** The host's own traffic carries the remote-node identity. */
export function encapsulate(
  draft: PathBuilder,
  { node, at, to, identity, why, lookups }: EncapsulateStep,
): NextProgram {
  const { net, packet } = draft
  const source = net.internalIp(node.name, to.family)
  const place = deviceLocation(node.name, at.device, at.hook, at.program)
  if (source === undefined) {
    return endPath(
      endWithUnknown(draft, place, 'cilium.no-node-address', `${node.name} has no source address for ${printIp(to)}`),
    )
  }
  const carried = identity === reservedIdentityNumbers.host ? reservedIdentityNumbers['remote-node'] : identity
  const isGeneve = net.settings.tunnelProtocol === 'geneve'
  const wrapping: TunnelHeader = {
    kind: isGeneve ? 'Geneve' : 'VXLAN',
    source,
    destination: to,
    port: net.path.tunnelPort,
    identity: carried,
  }
  draft.packet = { ...packet, wrappings: [...packet.wrappings, wrapping] }
  const name = net.identityName(carried)
  const isXdp = at.hook === 'xdp'
  const reached = `the tunnel packet to ${printIp(to)}`
  addStep(
    draft,
    place,
    [
      'encapsulated',
      `${why}; the header carries identity ${carried} (${name}) by ${isXdp ? 'bpf_xdp_adjust_head' : 'bpf_skb_set_tunnel_key'}`,
    ],
    { point: 'to-overlay', lookups },
  )
  if (isXdp) return { kind: 'leave', node, identity: carried, isTranslated: true, isXdp, why: reached }
  const device = isGeneve ? 'cilium_geneve' : 'cilium_vxlan'
  addStep(draft, deviceLocation(node.name, device, 'tc egress', 'cil_to_overlay'), [
    'marked as overlay',
    'tunnel traffic is exempt from SNAT',
  ])
  return { kind: 'leave', node, identity: carried, isTranslated: true, why: reached }
}

type Leaving = Extract<NextProgram, { readonly kind: 'leave' }>

export function leaveNode(
  draft: PathBuilder,
  { node, why, point, isTranslated = false, isXdp = false, identity }: Leaving,
): NextProgram {
  if (isXdp) {
    const driver = deviceLocation(node.name, 'NIC', 'xdp', 'cil_xdp_entry')
    addStep(draft, driver, ['sent back out by XDP_TX', `${why}; neither tc nor the stack sees it`])
    return { kind: 'wire', from: node }
  }
  const at = deviceLocation(node.name, 'NIC', 'tc egress', 'cil_to_netdev')
  addStep(draft, at, ['left through the NIC', why], point === undefined ? {} : { point })
  const fire = isTranslated ? undefined : hostFirewall(draft, node, at, identity)
  if (fire !== undefined) return fire
  const refused = encryptPacket(draft, node, at)
  if (refused !== undefined) return endPath(refused)
  const isWrapped = draft.packet.wrappings.length > 0
  if (!isTranslated && !isWrapped) {
    const diverted = toGateway(draft, node, at, identity)
    if (diverted !== undefined) return diverted
    const ended = masquerade(draft, node, at)
    if (ended !== undefined) return ended
  }
  if (draft.packet.mark !== undefined) draft.packet = withoutMark(draft.packet)
  return { kind: 'wire', from: node }
}

/** With the host firewall enabled, host policies apply to the host's egress traffic. */
function hostFirewall(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  identity: number,
): NextProgram | undefined {
  const host = node.maps.context.endpoints.find(({ kind }) => kind === 'host')
  if (identity !== reservedIdentityNumbers.host || host === undefined || !node.maps.settings.policy.hasHostFirewall)
    return undefined
  const ct = lookUpConntrack(nodeStateOf(draft, node), draft.packet, 'egress')
  if (ct.result === 'REPLY' || ct.result === 'RELATED') return undefined
  const there = node.ipcache(draft.packet.destination).row
  const to = there?.identity ?? worldIdentityOf(node, draft.packet.destination)
  const outcome = checkPolicy(draft, node, at, { endpoint: host, direction: 'egress', identity: to })
  if ('ending' in outcome) return endPath(outcome.ending)
  if (ct.result === 'NEW')
    createConntrackEntry(nodeStateOf(draft, node), draft.packet, { direction: 'OUT', sourceIdentity: identity })
  return undefined
}

/** Since 1.18, the egress gateway lookup happens at the NIC. */
function toGateway(draft: PathBuilder, node: NodeTables, at: PathLocation, own: number): NextProgram | undefined {
  if (!ciliumSupports(draft.net.settings.policy.version, 'egressGatewayAtNic')) return undefined
  const { packet } = draft
  if (isReply(nodeStateOf(draft, node), packet)) return undefined
  const there = node.ipcache(packet.destination).row
  const identity = there?.identity ?? worldIdentityOf(node, packet.destination)
  return gatewayForRequest(draft, node, at, { identity, own })
}

/** Echo requests get a NAT entry. Echo replies and neighbor discovery pass unchanged. */
function translate(
  draft: PathBuilder,
  node: NodeTables,
  at: PathLocation,
  answer: SourceTranslation,
): OneWayOutcome | undefined {
  const { icmpType } = draft.packet
  if (icmpType === undefined || icmpType === 8 || icmpType === 128) return translateSource(draft, node, at, answer)
  if (icmpType !== 0 && ![129, 135, 136].includes(icmpType)) return snatIcmpError(draft, node, at)
  addStep(draft, at, ['kept the source', 'echo replies and neighbor discovery are not translated'])
  return undefined
}

function masquerade(draft: PathBuilder, node: NodeTables, at: PathLocation): NextProgram | undefined {
  if (!draft.net.path.isBpfMasquerade) return masqueradeByKernel(draft, node)
  const answer = decideMasquerade(draft, node)
  const { lookups, why } = answer
  if (answer.kind === 'no') {
    addStep(draft, at, ['kept the source', why], { lookups })
    return undefined
  }
  if (answer.kind === 'unknown') return endPath(endWithUnknown(draft, at, 'cilium.egress-ip-unknown', why))
  if (answer.kind === 'no-address') return endPath(endWithDrop(draft, at, 204, { sentence: why }))
  const ended = translate(draft, node, at, answer)
  return ended === undefined ? undefined : endPath(ended)
}

/** Cilium's iptables rules masquerade pod traffic that leaves the native routing CIDR through a non-Cilium device. */
function masqueradeByKernel(draft: PathBuilder, node: NodeTables): NextProgram | undefined {
  const { packet, net } = draft
  const { family } = packet.source
  const at: PathLocation = { node: node.name, hook: 'POSTROUTING', program: 'CILIUM_POST_nat' }
  const own = net.internalIp(node.name, family)
  const isOwnPod = podRanges(net).some(({ name, prefix }) => name === node.name && containsIp(prefix, packet.source))
  const native = net.path.nativeRanges[family]
  const isNative =
    native === undefined
      ? podRanges(net).some(({ name, prefix }) => name === node.name && containsIp(prefix, packet.destination))
      : containsIp(native, packet.destination)
  const there = node.ipcache(packet.destination).row
  const isNode = !net.settings.isTunnel && there !== undefined && isRemoteNode(there.identity)
  if (isIcmpError(packet)) return errorByKernel(draft, node, at)
  const isAnswer = isReply(nodeStateOf(draft, node), packet)
  if (!net.path.masquerades[family] || !isOwnPod || isNative || isNode || isAnswer || own === undefined) {
    const why = isAnswer ? 'NAT rules apply only to the first packet of a connection' : 'no masquerading rule matches'
    addStep(draft, at, ['kept the source', why])
    return undefined
  }
  const to = { ip: own, port: packet.sourcePort }
  const written = rewriteSource(packet, to, 'tc')
  const changes = written.changes.map(({ by: _, ...change }) => ({ ...change, by: 'netfilter' }))
  nodeStateOf(draft, node).kernel.set(kernelConntrackKey(reversePacket(written.packet)), {
    ip: packet.source,
    port: packet.sourcePort,
  })
  addRewriteStep(
    draft,
    at,
    [
      'translated the source',
      'enable-bpf-masquerade is off: Cilium’s iptables rules masquerade; the port is kept if it is free',
    ],
    { packet: written.packet, changes },
  )
  return undefined
}

/** The kernel translates an error only with the entry of the connection that it quotes (nf_nat_icmp_reply_translation). */
function errorByKernel(draft: PathBuilder, node: NodeTables, at: PathLocation): undefined {
  const { packet } = draft
  const { about } = packet
  const found =
    about === undefined
      ? undefined
      : [...nodeStateOf(draft, node).kernel].find(([key, to]) => isAnswerTo(key, to, about))
  const own = found === undefined ? undefined : parseEndpoint(found[0].split(' -> ')[1] ?? '')
  if (about === undefined || own?.port === undefined) {
    addStep(draft, at, ['kept the source', 'the kernel masquerades an ICMP error only if it quotes a NAT connection'])
    return undefined
  }
  const outer = rewriteSource(packet, { ip: own.ip, port: packet.sourcePort }, 'tc')
  const inside = { ...about, destination: own.ip, port: own.port }
  const { changes, ...written } = withInnerPacket({ packet, outer }, inside)
  addRewriteStep(draft, at, ['translated the error', 'kernel conntrack has an entry for the quoted packet'], {
    ...written,
    changes: changes.map((change) => ({ ...change, by: 'netfilter' })),
  })
  return undefined
}

function isAnswerTo(key: string, to: NatAddress, about: IcmpInnerPacket): boolean {
  const from = printEndpoint(printIp(about.source), about.sourcePort)
  return (
    key.startsWith(`${about.protocol.toLowerCase()} ${from} -> `) &&
    isSameIp(to.ip, about.destination) &&
    to.port === about.port
  )
}

/** Delivers to the node that owns the outer destination, to a pod's node, or out of the cluster. */
export function sendToNextNode(draft: PathBuilder, from: NodeTables | undefined): NextProgram {
  const { packet, net } = draft
  const outer = packet.wrappings.at(-1)
  const destination = outer?.destination ?? packet.destination
  const name = net.nodeOfAddress(destination) ?? routedTo(draft, from)
  const node = name === undefined ? undefined : net.node(name)
  if (node !== undefined && node.name !== from?.name) return { kind: 'from-netdev', node }
  const at: PathLocation = { hook: 'wire' }
  if (node !== undefined) {
    return endPath(
      endWithUnknown(
        draft,
        at,
        'cilium.routes',
        `the routes of ${node.name} determine the path to ${printIp(destination)}, and they are not in the input`,
      ),
    )
  }
  addStep(draft, at, ['left the cluster', `${destinationText(packet)} sees the source ${sourceText(packet)}`])
  if (draft.targets.length === 0) draft.targets.push({ address: destinationText(packet), share: 1 })
  return endPath(
    endWithDelivery(
      draft,
      'cilium.left',
      `it leaves the cluster for ${destinationText(packet)} as ${sourceText(packet)}`,
      {
        kind: 'outside',
      },
    ),
  )
}

/** Uses the node's own routes. Otherwise the network is assumed to route each pod IP to its node. */
function routedTo({ packet, net }: PathBuilder, from: NodeTables | undefined): string | undefined {
  const route = from?.maps.routes.find(
    ({ destination, via }) => via !== undefined && containsIp(destination, packet.destination),
  )
  const via = route?.via === undefined ? undefined : net.nodeOfAddress(route.via)
  return via ?? net.nodeOfPod(packet.destination)
}
