/** Follows a packet from node to node until it is delivered or dropped. */
import { isSameIp, printIp } from '#base/ip'
import { containsIp } from '#base/prefix'
import type { PacketOrigin } from '#network/netfilter/trace/trace-branch'
import { podBehindHostPort } from '#network/policy/evaluate/host-port'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { keyOf } from '#objects/model/meta'
import type { PathStep, StateTableEntry } from '#objects/model/path'
import type { Pod } from '#objects/model/pod'
import type { Verdict } from '#objects/model/trace'
import { type AddressOwner, nodeAddress, ownerOfAddress } from './address-owners'
import { affinityRows, affinityStateOf } from './affinity'
import { type PolicyStep, passPolicy } from './check-policy'
import { type NodeTransit, traceThroughNode } from './cross-node'
import { mapHostPort } from './map-host-port'
import { afterDnat, netfilterSteps } from './netfilter-steps'
import { type NodeConntrackEntry, type NodeConntrackState, newConntrackEntry } from './node-state'
import {
  canCreateConntrackEntry,
  destinationText,
  isIcmp,
  isIcmpError,
  sourceText,
  type TransitPacket,
  toPathPacket,
} from './packet'
import type { PathContext } from './path-context'
import { createVerdict, type PacketArrival, type PathOutcome } from './path-outcome'
import { applyPolicy, egressCheck, explainPolicyDrop, ingressCheck } from './policy-drift'
import { routingStep } from './routing-step'

export type PathProgress = {
  readonly context: PathContext
  readonly state: NodeConntrackState
  readonly remembered: readonly StateTableEntry[]
  /** The backend to follow when the Service has several. */
  readonly backend?: string
  readonly passesPolicies?: boolean | undefined
  readonly masqueradedBy?: string | undefined
}

/** A packet entering a node from a local pod, a local process or the network. */
export type PathPosition = {
  readonly node: string
  readonly way: PacketOrigin
  readonly packet: TransitPacket
  /** The sending pod. Set only on that pod's node. */
  readonly sender?: Pod
  readonly share: number
  readonly steps: readonly PathStep[]
  readonly entries: readonly NodeConntrackEntry[]
  readonly noted: readonly StateTableEntry[]
  /** The number of nodes crossed so far. */
  readonly crossed: number
}

/** A packet that crosses more nodes than this is in a routing loop. */
const maxNodes = 8

export function followPacket(path: PathProgress, position: PathPosition): readonly PathOutcome[] {
  if (position.crossed >= maxNodes) {
    return [stop(position, createVerdict('dropped', 'path.loop', 'it loops between nodes until its TTL expires'))]
  }
  const { context, state, remembered } = path
  const { node, way, packet } = position
  const memory = affinityStateOf(remembered, packet)
  const crossings = traceThroughNode({ context, node, way, packet, state, memory })
  const isSplit = crossings.length > 1
  const traced = new Map<string, PathOutcome>()
  return crossings.flatMap((crossing) => {
    const key = isSplit ? alikeKey(path, position, crossing) : undefined
    const known = key === undefined ? undefined : traced.get(key)
    if (known !== undefined) return [asAlike(known, position, crossing)]
    const outcomes = afterNode(path, position, { crossing, isSplit })
    const [only, second] = outcomes
    if (key !== undefined && only !== undefined && second === undefined) traced.set(key, only)
    return outcomes
  })
}

/**
 * Backends with the same policies and node rules share one result, which keeps large Services fast. Returns undefined if
 * the backend must be followed separately.
 */
function alikeKey(
  { context, state, remembered, backend }: PathProgress,
  from: PathPosition,
  crossing: NodeTransit,
): string | undefined {
  const { after, kind, delivered, tracked } = crossing
  const place = ownerOfAddress(context.places, after.destination)
  if (kind !== 'delivered' || delivered !== 'forwarded' || tracked !== undefined) return undefined
  if (state.size > 0 || remembered.length > 0 || destinationText(after) === backend) return undefined
  if (place.kind !== 'pod' || place.node === undefined || place.pod === from.sender) return undefined
  if (!context.isPlain(place.node, after)) return undefined
  const { id } = classOf(context.policies, { kind: 'pod', pod: place.pod }, after.destination.family)
  return `${id} ${after.port} ${sourceText(after)} ${place.node === from.node}`
}

/** Copies the outcome of an equivalent backend, changing only the target and the share. */
function asAlike(known: PathOutcome, { share }: PathPosition, crossing: NodeTransit): PathOutcome {
  const { target, ...rest } = known
  const own = target === undefined ? {} : { target: destinationText(crossing.after) }
  return { ...rest, ...own, share: share * crossing.share }
}

function stop(
  { share, steps, entries, noted }: Pick<PathPosition, 'share' | 'steps' | 'entries' | 'noted'>,
  verdict: PathOutcome['verdict'],
  more: Partial<PathOutcome> = {},
): PathOutcome {
  return { share, steps, verdict, entries, noted, ...more }
}

type Crossed = { readonly crossing: NodeTransit; readonly isSplit: boolean }

function afterNode(path: PathProgress, position: PathPosition, crossed: Crossed): readonly PathOutcome[] {
  const { context } = path
  const { node, packet } = position
  const mapped = mapHostPort(context, { ...position, crossing: crossed.crossing })
  const { crossing, isSplit } = { ...crossed, ...mapped }
  const share = position.share * crossing.share
  const mark = (steps: readonly PathStep[]): readonly PathStep[] =>
    isSplit || share < 1 - 1e-9 ? steps.map((step) => ({ ...step, share })) : steps
  const hooks = mapped
    ? { before: [mapped.step], after: [] }
    : netfilterSteps(context, node, { before: packet, crossing })
  const moved = { ...position, share, steps: [...position.steps, ...mark(hooks.before)] }
  const isReplyTracked = crossing.tracked?.isReply === true || crossing.tracked?.isRelated === true
  const passage = { ...position, crossing }
  if (crossing.kind !== 'delivered') {
    const explained = explainPolicyDrop(context, passage)
    const steps = [...moved.steps, ...mark([...hooks.after, ...(explained?.steps ?? [])])]
    return [stop({ ...moved, steps }, explained?.verdict ?? dropVerdict(crossing))]
  }
  const enforce = (check: typeof egressCheck): PolicyStep | undefined => {
    const input = isReplyTracked ? undefined : check(context, passage)
    return input && (path.passesPolicies ? passPolicy(input) : applyPolicy(context, passage, input))
  }
  if (crossing.delivered === 'local') {
    const steps = [...moved.steps, ...mark(hooks.after)]
    // Policies rarely apply to a node, so only the checks that do not simply allow the packet are listed.
    const checks = [enforce(egressCheck), enforce(ingressCheck)].flatMap((one) => (isNotable(one) ? one : []))
    const refused = checks.find(({ verdict }) => verdict !== undefined)
    if (refused?.verdict !== undefined)
      return [stop({ ...moved, steps: [...steps, ...mark([refused.step])] }, refused.verdict)]
    const passed = [...steps, ...mark(checks.map(({ step }) => step))]
    return [atProcess(context, { ...keep(moved, crossing), steps: passed }, { after: crossing.after, mark })]
  }
  const routed = routingStep(context, node, {
    packet: afterDnat(packet, crossing.after),
    isLocalSource: position.way === 'process',
    addressedTo: packet.destination,
  })
  const steps = [...moved.steps, ...mark([routed.step])]
  if (routed.verdict !== undefined) return [stop({ ...moved, steps }, routed.verdict)]
  const egress = enforce(egressCheck)
  const out = position.sender !== undefined || isNotable(egress) ? egress : undefined
  const evaluatedSteps = out === undefined ? steps : [...steps, ...mark([out.step])]
  if (out?.verdict !== undefined) return [stop({ ...moved, steps: evaluatedSteps }, out.verdict)]
  const gone = { ...keep(moved, crossing), steps: [...evaluatedSteps, ...mark(hooks.after)] }
  const ingress = (): PolicyStep | undefined => enforce(ingressCheck)
  return leaveNode(path, { position: gone, after: crossing.after, isReplyTracked, mark, ingress })
}

function isNotable(check: PolicyStep | undefined): check is PolicyStep {
  return check !== undefined && check.result?.decision !== 'allowed'
}

/** Records the new conntrack and affinity entries, once the packet has passed the node's rules. */
function keep(position: PathPosition, { after, tracked, hops }: NodeTransit): PathPosition {
  const { node, packet } = position
  return {
    ...position,
    entries:
      tracked === undefined && canCreateConntrackEntry(packet)
        ? [...position.entries, newConntrackEntry(node, packet, after)]
        : position.entries,
    noted: [...position.noted, ...affinityRows(node, hops, packet)],
  }
}

function atProcess(
  context: PathContext,
  position: PathPosition,
  { after, mark }: Pick<Leaving, 'after' | 'mark'>,
): PathOutcome {
  const { node } = position
  const { protocol, port } = after
  const behind = podBehindHostPort(context.setting.cluster, { node, protocol, port })
  if (behind !== undefined && context.rulesOf(node, position.packet).isComputed) {
    const name = keyOf(behind.meta)
    const sentence = `port ${port} of node ${node} is a hostPort of ${name}, and the portmap plugin’s rules for it are not in the input; add --ruleset ${node}=FILE`
    const object = { kind: 'Pod', namespace: behind.meta.namespace, name: behind.meta.name }
    return stop(position, createVerdict('unknown', 'path.host-port', sentence, { object }))
  }
  const sentence = `delivered to node ${node}${whoTakes(after)}`
  const step: PathStep = {
    at: { node, hook: 'process' },
    did: 'delivered',
    because: `${printIp(after.destination)} is an address of this node`,
    packet: toPathPacket(after),
  }
  const arrival: PacketArrival = { kind: 'process', node, packet: after }
  const steps = [...position.steps, ...mark([step])]
  return stop({ ...position, steps }, createVerdict('allowed', 'path.delivered', sentence), {
    arrival,
    target: destinationText(after),
  })
}

function whoTakes(packet: TransitPacket): string {
  if (!isIcmp(packet)) return `: a process must listen on ${destinationText(packet)}`
  return packet.port === (packet.protocol === 'ICMP' ? 8 : 128) ? ', whose kernel replies' : ', whose kernel handles it'
}

type Leaving = {
  readonly position: PathPosition
  readonly after: TransitPacket
  readonly isReplyTracked: boolean
  /** Evaluates the ingress policies of the destination, if it is on this node. */
  readonly ingress: () => PolicyStep | undefined
  readonly mark: (steps: readonly PathStep[]) => readonly PathStep[]
}

function leaveNode(path: PathProgress, leaving: Leaving): readonly PathOutcome[] {
  const { position, after } = leaving
  const { node } = position
  const place = ownerOfAddress(path.context.places, after.destination)
  const ip = printIp(after.destination)
  switch (place.kind) {
    case 'pod':
      if (place.node === undefined) {
        const sentence = `the input does not show the node of ${keyOf(place.pod.meta)}, which has ${ip}`
        return [stop(position, createVerdict('unknown', 'path.unknown-node', sentence))]
      }
      return place.node === node ? [intoPod(leaving, place.pod)] : toPeer(path, leaving, place.node)
    case 'node':
      if (place.node !== node) return toPeer(path, withMasquerade(path, leaving), place.node)
      return [atProcess(path.context, position, leaving)]
    case 'range':
      if (place.node !== node) return toPeer(path, leaving, place.node)
      return [
        stop(
          position,
          createVerdict(
            'dropped',
            'path.no-holder',
            `no pod in the input has ${ip}, which is in the pod range ${place.range} of node ${node}: the node replies with host unreachable`,
          ),
        ),
      ]
    case 'service':
      return [lostAtService(position, place, ip)]
    case 'outside':
      return [outside(path.context, leaving)]
    default:
      return place satisfies never
  }
}

function withMasquerade({ context, masqueradedBy }: PathProgress, leaving: Leaving): Leaving {
  const { position, after, isReplyTracked, mark } = leaving
  if (masqueradedBy === undefined || isReplyTracked) return leaving
  const masked = masquerade(context, position, after, `masquerading for another node: ${masqueradedBy}`)
  if (masked === undefined) return leaving
  const steps = [...position.steps, ...mark([masked.step])]
  const entries = [...position.entries.slice(0, -1), masked.entry]
  return { ...leaving, after: masked.after, position: { ...position, steps, entries } }
}

function toPeer(path: PathProgress, { position, after }: Leaving, node: string): readonly PathOutcome[] {
  return followPacket(path, {
    node,
    way: 'wire',
    packet: after,
    share: position.share,
    steps: position.steps,
    entries: position.entries,
    noted: position.noted,
    crossed: position.crossed + 1,
  })
}

function intoPod({ position, after, isReplyTracked, mark, ingress }: Leaving, pod: Pod): PathOutcome {
  const { node } = position
  const device = keyOf(pod.meta)
  const checked = ingress()
  const steps = [...position.steps, ...mark(checked === undefined ? [] : [checked.step])]
  if (checked?.verdict !== undefined) return stop({ ...position, steps }, checked.verdict)
  const step: PathStep = {
    at: { node, device, hook: 'pod' },
    point: 'to-endpoint',
    did: 'delivered',
    because: isReplyTracked
      ? `policies always allow ${isIcmpError(after) ? 'related ICMP errors' : 'replies'}`
      : `${device} has ${printIp(after.destination)}`,
    packet: toPathPacket(after),
    object: { kind: 'Pod', namespace: pod.meta.namespace, name: pod.meta.name },
    origin: pod.meta.origin,
  }
  const sentence = `delivered to ${device} on node ${node} as ${sourceText(after)} to ${destinationText(after)}`
  return stop(
    { ...position, steps: [...steps, ...mark([step])] },
    createVerdict('allowed', 'path.delivered', sentence),
    {
      arrival: { kind: 'pod', node, packet: after },
      target: destinationText(after),
    },
  )
}

function lostAtService(
  position: PathPosition,
  place: Extract<AddressOwner, { kind: 'service' }>,
  ip: string,
): PathOutcome {
  const name = keyOf(place.service.meta)
  const object = { kind: 'Service', namespace: place.service.meta.namespace, name: place.service.meta.name }
  if (place.isClusterIp) {
    const sentence = `no rule matches it, and ${ip}, the ClusterIP of ${name}, is not assigned to an interface: the client times out`
    return stop(position, createVerdict('dropped', 'path.no-rule', sentence, { object }))
  }
  const sentence = place.isProxied
    ? `${ip} of Service ${name} is served by its load balancer (ipMode Proxy), whose behavior is not in the input`
    : `no rule matches it: it leaves the cluster for ${ip} of Service ${name}, and the external network is not in the input`
  return stop(position, createVerdict('unknown', 'path.beyond-cluster', sentence, { object }))
}

function outside(context: PathContext, { position, after, isReplyTracked, mark }: Leaving): PathOutcome {
  const masked =
    isReplyTracked || !canCreateConntrackEntry(after) ? undefined : assumedMasquerade(context, position, after)
  const sent = masked?.after ?? after
  const sentence = `leaves the cluster from node ${position.node} as ${sourceText(sent)} to ${destinationText(sent)}`
  const step: PathStep = {
    at: { hook: 'wire' },
    did: 'left the cluster',
    because: `${printIp(sent.destination)} is an external address`,
    packet: toPathPacket(sent),
  }
  const steps = [...position.steps, ...mark([...(masked === undefined ? [] : [masked.step]), step])]
  const entries = masked === undefined ? position.entries : [...position.entries.slice(0, -1), masked.entry]
  return stop({ ...position, steps, entries }, createVerdict('allowed', 'path.left-cluster', sentence), {
    arrival: { kind: 'outside', packet: sent },
    target: destinationText(sent),
    ...(masked !== undefined && context.unmasked === undefined && { isMasqueradeAssumed: true }),
  })
}

type Masked = { readonly after: TransitPacket; readonly step: PathStep; readonly entry: NodeConntrackEntry }

/** Computed rules cover only kube-proxy, so the network plugin's masquerading of egress traffic is assumed. */
function assumedMasquerade(context: PathContext, position: PathPosition, after: TransitPacket): Masked | undefined {
  if (context.unmasked?.some((prefix) => containsIp(prefix, after.destination)) === true) return undefined
  const by =
    context.unmasked === undefined
      ? 'assumed to be done by the network plugin, whose rules are not in the input (give them with --ruleset NODE=FILE)'
      : 'ip-masq-agent masquerades everything outside nonMasqueradeCIDRs'
  return masquerade(context, position, after, `masquerading for an external destination: ${by}`)
}

/** Undefined if the node's dumped rules decide, or if the source is not a pod of this node. */
function masquerade(
  context: PathContext,
  position: PathPosition,
  after: TransitPacket,
  because: string,
): Masked | undefined {
  const { node, sender, packet } = position
  const { isComputed } = context.rulesOf(node, packet)
  const own = nodeAddress(context.setting.cluster.nodes.get(node), after.source.family)
  if (!isComputed || sender === undefined || own === undefined || !isSameIp(after.source, packet.source))
    return undefined
  const sent = { ...after, source: own }
  const step: PathStep = {
    at: { node, hook: 'POSTROUTING' },
    did: `source becomes ${sourceText(sent)}`,
    because,
    packet: toPathPacket(sent),
    changes: [{ field: 'source', before: sourceText(after), after: sourceText(sent), by: 'conntrack' }],
  }
  return { after: sent, step, entry: newConntrackEntry(node, packet, sent) }
}

function dropVerdict(crossing: NodeTransit): Verdict {
  const [verdict, nearest] = [crossing.verdict(), crossing.nearestAllow()]
  return nearest === undefined ? verdict : { ...verdict, because: [...verdict.because, nearest] }
}
