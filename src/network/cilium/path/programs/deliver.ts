/**
 * Delivers a packet to a pod or the host. Mirrors cil_lxc_policy in bpf/bpf_lxc.c and cil_to_host in bpf/bpf_host.c,
 * Cilium 1.16 to 1.19.
 */

import { type Ip, isSameIp, printIp } from '#base/ip'
import { reservedIdentityNumbers } from '#network/cilium/identities/numbers'
import { withoutMark } from '#network/cilium/path/path-builder'
import { isLoopbackOrUnspecified } from '#network/netfilter/trace/hooks/own-address'
import { isBroadcast, isMulticast } from '#network/netfilter/trace/node-facts'
import type { PathLocation } from '#objects/model/path'
import { type NodeTables, worldIdentityOf } from '../node-tables'
import { addressText, destinationText, type FlowPacket } from '../packet'
import {
  addRewriteStep,
  addStep,
  deviceLocation,
  endpointName,
  endWithDelivery,
  nodeStateOf,
  type PathBuilder,
  policyLocation,
} from '../path-builder'
import { ctFlags } from '../state-rows'
import {
  type CtLookup,
  createConntrackEntry,
  describeConntrackEntry,
  kernelConntrackKey,
  lookUpConntrack,
  nodePortRow,
} from '../state-tables'
import { checkPolicy } from './check-policy'
import { replyToQuotedPacket } from './icmp-error'
import { passToKubeProxy } from './kube-proxy'
import { type DeliverStep, endPath, type NextProgram } from './next-program'
import { reverseNatById } from './reverse-nat'
import { reverseNatAtSocket } from './socket-lb'
import { redirectToProxy, replyThroughProxy } from './to-proxy'

export function deliverToEndpoint(draft: PathBuilder, delivery: DeliverStep): NextProgram {
  const { node, endpoint, identity, isHairpin = false, isFromProxy = false } = delivery
  const at = policyLocation(node.name, endpoint, 'cil_lxc_policy')
  const ct = lookUpConntrack(nodeStateOf(draft, node), draft.packet, 'ingress')
  const call = { map: 'cilium_call_policy', key: String(endpoint.id), value: `policy program of ${endpoint.title}` }
  addStep(draft, at, [`conntrack lookup: ${ct.result}`, describeConntrackEntry(ct)], { lookups: [call, ...ct.lookups] })
  if (ct.result === 'REPLY' || ct.result === 'RELATED') return deliverAnswer(draft, delivery, ct)
  if (isHairpin || isLoopback(ct) || hasLoopbackRow(draft, node)) {
    addStep(draft, at, ['skipped policy', 'a pod may always reach itself through a Service'])
    if (isLoopback(ct) || hasLoopbackRow(draft, node)) track(draft, delivery, { ct, proxyPort: 0, isLoopback: true })
    return arrived(draft, delivery)
  }
  if (isFromProxy) {
    addStep(draft, at, ['skipped policy', 'the proxy has already checked it'], { point: 'from-proxy' })
    return arrived(draft, delivery)
  }
  const outcome = checkPolicy(draft, node, at, { endpoint, direction: 'ingress', identity })
  if ('ending' in outcome) return endPath(outcome.ending)
  track(draft, delivery, { ct, proxyPort: outcome.proxyPort, isLoopback: false })
  if (outcome.proxyPort === 0) return arrived(draft, delivery)
  redirectToProxy(draft, node, at, {
    proxyPort: outcome.proxyPort,
    parser: outcome.parser ?? 'L7',
    direction: 'ingress',
  })
  return { kind: 'from-host', node, identity, isProxy: true }
}

function isLoopback({ row }: CtLookup): boolean {
  return row !== undefined && (row.flags & ctFlags.loopback) !== 0
}

/** Whether this is a hairpin connection, which the sender's conntrack entry marks with a loopback flag. */
function hasLoopbackRow(draft: PathBuilder, node: NodeTables): boolean {
  return (lookUpConntrack(nodeStateOf(draft, node), draft.packet, 'egress').row?.flags ?? 0) === ctFlags.loopback
}

type Tracking = { readonly ct: CtLookup; readonly proxyPort: number; readonly isLoopback: boolean }

function track(
  draft: PathBuilder,
  { node, identity, isFromTunnel = false }: DeliverStep,
  { ct, proxyPort, isLoopback: isSelf }: Tracking,
): void {
  if (ct.result !== 'NEW') return
  const state = nodeStateOf(draft, node)
  const came = nodePortRow(state, draft.packet)
  const own = lookUpConntrack(state, draft.packet, 'egress').row
  createConntrackEntry(state, draft.packet, {
    direction: 'IN',
    flags:
      ((came?.flags ?? 0) & (ctFlags.nodePort | ctFlags.dsr)) |
      (proxyPort > 0 ? ctFlags.proxyRedirect : 0) |
      (isFromTunnel ? ctFlags.fromTunnel : 0) |
      (isSelf ? ctFlags.loopback : 0),
    revNat: isSelf ? (own?.revNat ?? 0) : 0,
    sourceIdentity: identity,
  })
}

/** Delivers a reply. If the request was load balanced per packet, the reply's source becomes the Service address again. */
function deliverAnswer(draft: PathBuilder, delivery: DeliverStep, { row }: CtLookup): NextProgram {
  const { node, endpoint } = delivery
  const at = policyLocation(node.name, endpoint, 'cil_lxc_policy')
  const isSelf = ((row?.flags ?? 0) & ctFlags.loopback) !== 0
  replyThroughProxy(draft, node, at, row?.flags ?? 0)
  if (row !== undefined && row.revNat > 0 && !isSelf) {
    reverseNatById(draft, node, at, { revNat: row.revNat })
  }
  return arrived(draft, delivery)
}

function arrived(draft: PathBuilder, { node, endpoint }: DeliverStep): NextProgram {
  const at = policyLocation(node.name, endpoint, 'cil_lxc_policy')
  const name = endpointName(endpoint)
  const { source } = draft.packet
  const isFromItself = endpoint.ips.some(({ ip }) => isSameIp(ip, source))
  if (isFromItself && source.family === 'ipv6') return answersItself(draft, at, name)
  if (isFromItself) {
    return martian(draft, at, `the kernel in ${name} drops packets from its own address as martians`)
  }
  if (isMartianSource(source)) {
    return martian(draft, at, `the kernel in ${name} drops packets from ${printIp(source)} as martians`)
  }
  if (draft.packet.mark !== undefined) draft.packet = withoutMark(draft.packet)
  const how = draft.net.path.hasEndpointRoutes ? 'cil_to_container at its veth' : 'redirected to its device'
  addStep(draft, at, ['delivered', `${name} receives it, ${how}`], { point: 'to-endpoint' })
  reverseNatAtSocket(draft, node, { title: endpoint.title, isHost: false })
  finishTargets(draft)
  return endPath(
    endWithDelivery(
      draft,
      'cilium.delivered',
      `it reaches ${name} on ${node.name} as ${destinationText(draft.packet)}`,
      {
        kind: 'pod',
        node: node.name,
        endpoint,
      },
    ),
  )
}

/** The pod's kernel drops a packet that has the pod's own address as its source. */
function martian(draft: PathBuilder, at: PathLocation, sentence: string): NextProgram {
  addStep(draft, at, ['delivered, and dropped', sentence])
  return endPath({
    verdict: { kind: 'dropped', because: [{ code: 'cilium.martian', sentence }] },
    stop: { kind: 'nowhere' },
  })
}

/** IPv6 accepts a packet from the pod's own address and replies over loopback, where no program restores the frontend. */
function answersItself(draft: PathBuilder, at: PathLocation, name: string): NextProgram {
  const { packet, question } = draft
  const request = addressText(packet, question.destination.ip, question.port)
  const sentence = `${name} receives it from its own address and replies over loopback from ${destinationText(packet)}, but the client expects ${request}: the connection is never established`
  addStep(draft, at, ['delivered, with a wrong reply', sentence])
  return endPath({
    verdict: { kind: 'dropped', because: [{ code: 'cilium.answers-itself', sentence }] },
    stop: { kind: 'nowhere' },
  })
}

/** Invalid source addresses, per ip_route_input_slow in net/ipv4/route.c and ip6_rcv_core in net/ipv6/ip6_input.c. */
function isMartianSource(source: Ip): boolean {
  if (isMulticast(source) || isBroadcast(source)) return true
  const [first = 0] = source.words
  return source.family === 'ipv4' ? [0, 127].includes(first >>> 24) : isLoopbackOrUnspecified(source)
}

function finishTargets(draft: PathBuilder): void {
  if (draft.targets.length === 0) draft.targets.push({ address: destinationText(draft.packet), share: 1 })
}

/** The kernel handles ICMP, so no socket has to listen. */
export function describeReceiver({ icmpType }: Pick<FlowPacket, 'icmpType'>): string {
  if (icmpType === undefined) return '; whether a process listens there is unknown'
  return icmpType === 8 || icmpType === 128 ? ', whose kernel replies' : ', whose kernel handles it'
}

/** The host firewall checks a packet for the node before the host stack receives it. */
export function deliverToHost(draft: PathBuilder, node: NodeTables, identity: number): NextProgram {
  const host = node.maps.context.endpoints.find(({ kind }) => kind === 'host')
  const at = deviceLocation(node.name, 'cilium_host', 'tc ingress', 'cil_to_host')
  if (host !== undefined && node.maps.settings.policy.hasHostFirewall && identity !== reservedIdentityNumbers.host) {
    const ct = lookUpConntrack(nodeStateOf(draft, node), draft.packet, 'ingress')
    addStep(draft, at, [`conntrack lookup: ${ct.result}`, describeConntrackEntry(ct)], { lookups: ct.lookups })
    if (ct.result === 'NEW' || ct.result === 'ESTABLISHED') {
      const outcome = checkPolicy(draft, node, at, { endpoint: host, direction: 'ingress', identity })
      if ('ending' in outcome) return endPath(outcome.ending)
      if (ct.result === 'NEW')
        createConntrackEntry(nodeStateOf(draft, node), draft.packet, { direction: 'IN', sourceIdentity: identity })
    }
  }
  const { about } = draft.packet
  const back = nodeStateOf(draft, node).kernel.get(
    kernelConntrackKey(about === undefined ? draft.packet : replyToQuotedPacket(about)),
  )
  if (back !== undefined) {
    const inside = about === undefined ? {} : { about: { ...about, source: back.ip, sourcePort: back.port } }
    const port = about === undefined ? back.port : draft.packet.port
    const written = { packet: { ...draft.packet, destination: back.ip, port, ...inside }, changes: [] }
    const stack = { node: node.name, hook: 'PREROUTING', program: 'netfilter' }
    addRewriteStep(
      draft,
      stack,
      ['applied reverse SNAT', 'kernel conntrack has an entry for the masqueraded connection'],
      written,
    )
    return { kind: 'from-host', node, identity: worldIdentityOf(node, draft.packet.source) }
  }
  const proxied = passToKubeProxy(draft, node, identity)
  if (proxied !== undefined) return proxied
  const { source } = draft.packet
  if (identity !== reservedIdentityNumbers.host && isMartianSource(source)) {
    const sentence = `the kernel of ${node.name} drops packets from ${printIp(source)} as martians`
    return martian(draft, at, sentence)
  }
  addStep(draft, at, ['handed it to the host', 'the address belongs to this node: its stack looks for a socket'], {
    point: 'to-host',
  })
  reverseNatAtSocket(draft, node, { title: node.name, isHost: true })
  finishTargets(draft)
  const what = addressText(draft.packet, draft.packet.destination, draft.packet.port)
  return endPath(
    endWithDelivery(
      draft,
      'cilium.to-host',
      `it reaches the node ${node.name} itself as ${what}${describeReceiver(draft.packet)}`,
      {
        kind: 'host',
        node: node.name,
      },
    ),
  )
}
