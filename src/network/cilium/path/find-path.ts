/** Follows a packet and its reply through Cilium's programs and maps, and records the resulting state. */
import { parseEndpoint, printIp } from '#base/ip'
import { pluralize } from '#base/text'
import { isBroadcast, isMulticast } from '#network/netfilter/trace/node-facts'
import { printShare } from '#network/netfilter/trace/print/print-trace'
import { keyOf } from '#objects/model/meta'
import type { OneWayPath, PacketPath, PathQuery, StateTableEntry } from '#objects/model/path'
import type { Reason, TraceTarget, Verdict } from '#objects/model/trace'
import type { CiliumNetwork } from './cilium-network'
import { expectsReply, type FlowPacket, isIcmp, reversePacket } from './packet'
import {
  addStep,
  endWithDelivery,
  endWithUnknown,
  type FinalLocation,
  type OneWayOutcome,
  type PathBuilder,
} from './path-builder'
import { deliverToEndpoint, deliverToHost } from './programs/deliver'
import { fromContainer } from './programs/from-container'
import { fromHost, fromProcess } from './programs/from-host'
import { fromNetdev, fromOverlay } from './programs/from-netdev'
import { handleHairpin } from './programs/handle-hairpin'
import { passToKubeProxy } from './programs/kube-proxy'
import { encapsulate, leaveNode, sendToNextNode } from './programs/leave-node'
import { endPath, type NextProgram } from './programs/next-program'
import { balanceAtSocket } from './programs/socket-lb'
import { handleUntranslatedService } from './programs/untranslated-service'
import { type CiliumState, createCiliumState } from './state-tables'

/** The limit on BPF programs in one path. No real path runs this many, so exceeding it means a loop. */
const maxHops = 40

/** Updates `state`, so that a second path sees the entries of the first. */
export function findCiliumPath(
  net: CiliumNetwork,
  question: PathQuery,
  state: CiliumState = createCiliumState(net.settings.policy.version),
): PacketPath {
  const before = state.rows()
  const untouched = state.copy()
  const request = newDraft(net, question, state, packetOf(question))
  const followedBackend = handleUntranslatedService(request, run(request, start(request)))
  const others = otherOutcomes(net, question, { untouched, request, followedBackend: followedBackend })
  const requestLeg = legOf(request, { ...followedBackend, verdict: withReasons(followedBackend.verdict, others) })
  const reply = question.isReplyWanted ? followReply(request, followedBackend) : undefined
  const known = new Set(before.map(rowKey))
  const after = state.rows().map((row): StateTableEntry => ({ ...row, isNew: !known.has(rowKey(row)) }))
  return {
    datapath: 'cilium',
    request: requestLeg,
    ...(reply !== undefined && { reply }),
    before,
    after,
    findings: net.findings(),
  }
}

function rowKey({ node, table, row }: StateTableEntry): string {
  return `${node} ${table} ${row}`
}

type Followed = {
  readonly untouched: CiliumState
  readonly request: PathBuilder
  readonly followedBackend: OneWayOutcome
}

/** Limits on the additional backends to follow, and on the nodes whose maps are computed for them. */
const max = { others: 32, nodes: 8 } as const

/** Reports other backends whose verdict differs from that of the followed one. */
function otherOutcomes(
  net: CiliumNetwork,
  question: PathQuery,
  { untouched, request, followedBackend }: Followed,
): readonly Reason[] {
  const { targets } = request
  if (targets.length < 2) return []
  const own = outcomeText(followedBackend)
  const passed = new Set(request.steps.map(({ packet }) => packet.destination))
  const others = targets.filter(({ address }) => !passed.has(address))
  const near = nearOnes(net, others)
  const reasons = near.flatMap(({ address, share }) => {
    const requested = { ...question, backend: address }
    const draft = newDraft(net, requested, untouched.copy(), packetOf(requested))
    const ending = handleUntranslatedService(draft, run(draft, start(draft)))
    const outcome = outcomeText(ending)
    if (outcome === own) return []
    const sentence = `${printShare(share)} go to ${address} instead and are ${outcome}: ${ending.verdict.because[0].sentence}`
    return [{ ...ending.verdict.because[0], code: 'cilium.other-backend', sentence }]
  })
  if (near.length === others.length) return reasons
  const sentence = `${pluralize(others.length - near.length, 'other backend')} on other nodes are not traced; select one with --backend`
  return [...reasons, { code: 'cilium.other-backends', sentence }]
}

function nearOnes(net: CiliumNetwork, others: readonly TraceTarget[]): readonly TraceTarget[] {
  const nodes = new Set<string>()
  return others.slice(0, max.others).filter(({ address }) => {
    const ip = parseEndpoint(address)?.ip
    const name = ip === undefined ? undefined : (net.nodeOfAddress(ip) ?? net.nodeOfPod(ip))
    if (name === undefined || net.isLoaded(name) || nodes.has(name)) return true
    if (nodes.size >= max.nodes) return false
    nodes.add(name)
    return true
  })
}

function outcomeText({ verdict, drop }: OneWayOutcome): string {
  return drop === undefined ? verdict.kind : `${verdict.kind} with ${drop.number} (${drop.name})`
}

function withReasons({ kind, because: [first, ...rest] }: Verdict, more: readonly Reason[]): Verdict {
  return { kind, because: [first, ...rest, ...more] }
}

function newDraft(net: CiliumNetwork, question: PathQuery, state: CiliumState, packet: FlowPacket): PathBuilder {
  return { net, question, state, packet, steps: [], targets: [], doubts: [], share: 1, hops: 0 }
}

/** Builds the first packet of a path. Among ICMP messages, only echoes have an identifier. */
function packetOf({ source, destination, protocol, sourcePort, port, icmpCode, about }: PathQuery): FlowPacket {
  const ends = { source: source.ip, destination: destination.ip, wrappings: [] }
  const plain = { protocol, ...ends, ...(about !== undefined && { about }) }
  if (!isIcmp(protocol)) return { ...plain, sourcePort, port }
  const isAnswer = port === 0 || port === 129
  const id = isAnswer || port === 8 || port === 128 ? sourcePort : 0
  const icmpFields = { icmpType: port, ...(icmpCode !== undefined && { icmpCode }) }
  return { ...plain, sourcePort: isAnswer ? 0 : id, port: isAnswer ? id : 0, ...icmpFields }
}

function legOf({ steps, targets }: PathBuilder, { verdict, drop }: OneWayOutcome): OneWayPath {
  const isReached = verdict.kind === 'allowed'
  return {
    steps,
    verdict,
    ...(drop !== undefined && { drop }),
    targets: isReached || targets.length > 1 ? targets : [],
  }
}

/** Selects the first program, depending on whether the source is a pod, a node or external. */
function start(draft: PathBuilder): NextProgram {
  const { net, question } = draft
  const { source } = question
  const { destination } = draft.packet
  if (isMulticast(destination) || isBroadcast(destination)) {
    const sentence = `${printIp(destination)} is a multicast or broadcast address: Portolan does not model its delivery`
    return endPath(endWithUnknown(draft, { hook: 'routing' }, 'cilium.many-receivers', sentence))
  }
  const isOnHost = source.pod === undefined || source.pod.hostNetwork
  if (isOnHost && source.node !== undefined) {
    const node = net.node(source.node)
    return node === undefined ? noNode(draft, source.node) : { kind: 'from-process', node }
  }
  if (source.pod === undefined) return enter(draft)
  const name = source.pod.nodeName
  if (name === undefined) return noNode(draft, undefined)
  const node = net.node(name)
  if (node === undefined) return noNode(draft, name)
  const key = keyOf(source.pod.meta)
  const endpoint = node.maps.context.endpoints.find(({ kind, title }) => kind === 'pod' && title === key)
  if (endpoint === undefined) {
    const sentence = `Cilium does not manage pod ${key}: the maps do not determine what it can send`
    return endPath(endWithUnknown(draft, { node: name, hook: 'veth' }, 'cilium.unmanaged', sentence))
  }
  const refused = balanceAtSocket(draft, node, { title: key, isHost: false })
  return refused === undefined ? { kind: 'from-pod', node, endpoint } : endPath(refused)
}

function noNode(draft: PathBuilder, name: string | undefined): NextProgram {
  const sentence =
    name === undefined ? 'the pod has no node' : `node ${name} is not in the input, so its maps are unknown`
  return endPath(endWithUnknown(draft, { hook: 'node' }, 'cilium.no-node', sentence))
}

/** An external packet enters at the requested node, the node that owns the address, or the first node. */
function enter(draft: PathBuilder): NextProgram {
  const { net, question } = draft
  const owner = net.nodeOfAddress(question.destination.ip) ?? net.nodeOfPod(question.destination.ip)
  const local = net.entryOf(question.destination.ip)
  const name = question.entryNode ?? owner ?? local ?? net.nodeNames[0]
  const node = name === undefined ? undefined : net.node(name)
  if (node === undefined) return noNode(draft, name ?? 'where the packet enters')
  const why =
    question.entryNode !== undefined
      ? 'selected with --node'
      : owner !== undefined
        ? `${printIp(question.destination.ip)} is routed to this node`
        : local !== undefined
          ? 'this node has an endpoint: with externalTrafficPolicy Local, load balancer health checks exclude other nodes; select another with --node'
          : 'the first node by name, because the input does not show where the address is routed; select another with --node'
  addStep(draft, { hook: 'wire' }, [`entered at ${node.name}`, why])
  return { kind: 'from-netdev', node }
}

function run(draft: PathBuilder, first: NextProgram): OneWayOutcome {
  let next = first
  while (next.kind !== 'end') {
    draft.hops++
    if (draft.hops > maxHops) {
      return endWithUnknown(draft, { hook: 'routing' }, 'cilium.loop', 'the packet is in a routing loop')
    }
    next = runOne(draft, next)
  }
  return next.ending
}

function runOne(draft: PathBuilder, next: Exclude<NextProgram, { readonly kind: 'end' }>): NextProgram {
  switch (next.kind) {
    case 'from-pod':
      return handleHairpin(draft, next) ?? fromContainer(draft, next.node, next.endpoint)
    case 'deliver':
      return deliverToEndpoint(draft, next)
    case 'from-process':
      return fromProcess(draft, next)
    case 'from-host':
      return fromHost(draft, next)
    case 'to-host':
      return deliverToHost(draft, next.node, next.identity)
    case 'encapsulate':
      return encapsulate(draft, next)
    case 'leave':
      return passToKubeProxy(draft, next.node, next.identity) ?? leaveNode(draft, next)
    case 'wire':
      return sendToNextNode(draft, next.from)
    case 'from-netdev':
      return fromNetdev(draft, next.node)
    case 'from-overlay':
      return fromOverlay(draft, next.node)
    default:
      return next satisfies never
  }
}

/** The reply starts where the request was delivered. */
function followReply(request: PathBuilder, { stop, verdict }: OneWayOutcome): OneWayPath | undefined {
  if (verdict.kind !== 'allowed' || stop.kind === 'nowhere' || !expectsReply(request.packet)) return undefined
  const { net, question, state } = request
  const draft = { ...newDraft(net, question, state, reversePacket(request.packet)), isReply: true }
  if (request.isTranslatedByHost) {
    const sentence =
      'the kernel reverses kube-proxy’s translation; follow the reply with --datapath iptables or nftables'
    return legOf(
      draft,
      endWithUnknown(draft, { hook: 'netfilter', program: 'kube-proxy' }, 'cilium.kube-proxy', sentence),
    )
  }
  return legOf(draft, run(draft, answerFrom(draft, stop)))
}

function answerFrom(draft: PathBuilder, stop: Exclude<FinalLocation, { readonly kind: 'nowhere' }>): NextProgram {
  const { net } = draft
  if (stop.kind === 'outside') {
    const name = net.nodeOfAddress(draft.packet.destination) ?? net.nodeOfPod(draft.packet.destination)
    const node = name === undefined ? undefined : net.node(name)
    if (node === undefined) {
      const at = { hook: 'wire' }
      addStep(draft, at, ['replied', 'from outside, to an address that no node in the input has'])
      return endPath(
        endWithDelivery(draft, 'cilium.left', `the reply goes to ${printIp(draft.packet.destination)}`, {
          kind: 'outside',
        }),
      )
    }
    addStep(draft, { hook: 'wire' }, [`entered at ${node.name}`, `this node has ${printIp(draft.packet.destination)}`])
    return { kind: 'from-netdev', node }
  }
  const node = net.node(stop.node)
  if (node === undefined) return noNode(draft, stop.node)
  return stop.kind === 'host'
    ? { kind: 'from-process', node, isAnswer: true }
    : { kind: 'from-pod', node, endpoint: stop.endpoint }
}
