/** Finds the path of a packet and its reply across kube-proxy nodes, including routing, policy and conntrack. */
import type { Finding } from '#base/finding'
import { isSameIp, parseIp, printIp } from '#base/ip'
import { compareText, pluralize } from '#base/text'
import { chooseEntryNode } from '#network/netfilter/trace/hooks/local-entry'
import { isLocalToSender } from '#network/netfilter/trace/hooks/own-address'
import { isBroadcast, isMulticast } from '#network/netfilter/trace/node-facts'
import { keyOf } from '#objects/model/meta'
import type { NodeSource } from '#objects/model/node'
import type { IcmpInnerPacket, OneWayPath, PacketPath, PathQuery, PathStep, StateTableEntry } from '#objects/model/path'
import type { Pod } from '#objects/model/pod'
import { type AddressOwner, ownerOfAddress } from './address-owners'
import { kubeProxyPathFinding } from './findings'
import { followPacket, type PathPosition, type PathProgress } from './follow-packet'
import { mergeOutcomes } from './merge-outcomes'
import { conntrackStateRow, indexConntrackEntries, markEntryReplied, type NodeConntrackEntry } from './node-state'
import { destinationText, expectsReply, replyPacketOf, sourceText, type TransitPacket, toPathPacket } from './packet'
import type { PathContext } from './path-context'
import { createVerdict, type PacketArrival, type PathOutcome } from './path-outcome'
import { realSourceOf } from './real-source'

export function findKubeProxyPath(context: PathContext, question: PathQuery): PacketPath {
  const given = [...(context.setting.conntrack ?? [])].flatMap(([node, entries]) =>
    entries.map((entry): NodeConntrackEntry => ({ node, entry, isNew: false })),
  )
  const path: PathProgress = {
    context,
    state: indexConntrackEntries(given),
    remembered: context.setting.remembered ?? [],
    passesPolicies: question.passesPolicies,
    masqueradedBy: question.masqueradedBy,
    ...(question.backend !== undefined && { backend: question.backend }),
  }
  const { source, destination } = question
  const isHost = source.isByName && source.node !== undefined && source.pod?.hostNetwork !== false
  const real = isHost ? realSourceOf(context, source.node, destination.ip) : undefined
  const packet = { ...packetOf(question), ...(real && { source: real.ip }) }
  const start = startOf(context, question, packet, real)
  const outcomes = start.kind === 'stands' ? followPacket(path, start.position) : [start.outcome]
  const { leg, followed } = mergeOutcomes(outcomes, question.backend)
  const reply =
    question.isReplyWanted && followed?.arrival !== undefined
      ? followReply(path, { packet, start, followed, given })
      : undefined
  const fresh = reply === undefined ? (followed?.entries ?? []) : (followed?.entries ?? []).map(markEntryReplied)
  return {
    datapath: context.setting.datapath,
    request: leg,
    ...(reply !== undefined && { reply: reply.leg }),
    before: [...given.map(conntrackStateRow), ...path.remembered].filter(({ node }) => isCrossed(followed, node)),
    after: afterRows(path, { given, fresh, followed }),
    findings: findingsOf(context, followed),
  }
}

function packetOf({ source, destination, protocol, sourcePort, port, icmpCode, about }: PathQuery): TransitPacket {
  return {
    ...{ protocol, source: source.ip, sourcePort, destination: destination.ip, port },
    ...(icmpCode !== undefined && { icmpCode }),
    ...(about !== undefined && { about: innerPacket(about) }),
  }
}

/** Builds the packet that an ICMP error quotes. If that is an ICMP echo, it is assumed to be the request. */
function innerPacket(about: IcmpInnerPacket): TransitPacket {
  const request = { ICMP: 8, ICMPv6: 128 }[about.protocol as string]
  return request === undefined ? about : { ...about, port: request }
}

type Start =
  | { readonly kind: 'stands'; readonly position: PathPosition; readonly arrival: PacketArrival['kind'] }
  /** The pod sends to itself. */
  | { readonly kind: 'stays'; readonly outcome: PathOutcome; readonly pod: Pod; readonly node: string }
  | { readonly kind: 'stuck'; readonly outcome: PathOutcome }

const nothing = { share: 1, entries: [], noted: [], crossed: 0 }

function startOf(context: PathContext, question: PathQuery, packet: TransitPacket, real?: NodeSource): Start {
  const { pod, node } = question.source
  const ip = printIp(packet.destination)
  if (isMulticast(packet.destination) || isBroadcast(packet.destination))
    return stuck(
      `${ip} is a multicast or broadcast address: Portolan does not model its delivery`,
      'path.many-receivers',
    )
  if (pod !== undefined && !pod.hostNetwork) {
    if (pod.nodeName === undefined) return stuck(`the input does not show the node of ${keyOf(pod.meta)}`)
    const device = keyOf(pod.meta)
    const own = pod.podIPs.flatMap((text) => parseIp(text) ?? [])
    if (isLocalToSender(packet.destination, own)) {
      return { kind: 'stays', pod, node: pod.nodeName, outcome: keptInPod(pod, pod.nodeName, packet) }
    }
    const step: PathStep = {
      at: { node: pod.nodeName, device, hook: 'pod' },
      point: 'from-endpoint',
      did: 'sent',
      because: `${device} has ${printIp(packet.source)}`,
      packet: toPathPacket(packet),
      object: { kind: 'Pod', namespace: pod.meta.namespace, name: pod.meta.name },
      origin: pod.meta.origin,
    }
    return {
      kind: 'stands',
      arrival: 'pod',
      position: { ...nothing, node: pod.nodeName, way: 'wire', packet, sender: pod, steps: [step] },
    }
  }
  const owner = ownerOfAddress(context.places, packet.source)
  const host = node ?? pod?.nodeName ?? (owner.kind === 'node' ? owner.node : undefined)
  if (host !== undefined) {
    const step: PathStep = {
      at: { node: host, hook: 'process', ...(pod !== undefined && { device: keyOf(pod.meta) }) },
      did: 'sent',
      because: `a process on node ${host} sends it${real === undefined ? '' : ` from ${real.because}`}`,
      packet: toPathPacket(packet),
    }
    return {
      kind: 'stands',
      arrival: 'process',
      position: { ...nothing, node: host, way: 'process', packet, steps: [step] },
    }
  }
  if (pod !== undefined) return stuck(`the input does not show the node of ${keyOf(pod.meta)}`)
  return fromOutside(context, question, packet)
}

function stuck(sentence: string, code = 'path.unknown-node'): Start {
  return {
    kind: 'stuck',
    outcome: { share: 1, steps: [], entries: [], noted: [], verdict: createVerdict('unknown', code, sentence) },
  }
}

/** Neither the node's rules nor policies see traffic on a pod's loopback interface. */
function keptInPod(pod: Pod, node: string, packet: TransitPacket): PathOutcome {
  const device = keyOf(pod.meta)
  const step: PathStep = {
    at: { node, device, hook: 'loopback' },
    did: 'stayed in the pod',
    because: `${printIp(packet.destination)} is the pod’s own address: the packet stays in the pod, and no rule or policy applies`,
    packet: toPathPacket(packet),
    object: { kind: 'Pod', namespace: pod.meta.namespace, name: pod.meta.name },
    origin: pod.meta.origin,
  }
  const sentence = `it reaches ${device} as ${destinationText(packet)} without leaving the pod`
  return {
    ...nothing,
    steps: [step],
    verdict: createVerdict('allowed', 'path.kept-in-pod', sentence),
    target: destinationText(packet),
    arrival: { kind: 'pod', node, packet },
  }
}

function fromOutside(context: PathContext, { entryNode }: PathQuery, packet: TransitPacket): Start {
  const place = ownerOfAddress(context.places, packet.destination)
  const held = nodeOfPlace(place)
  const node = entryNode ?? held ?? firstFor(context, place)
  if (node === undefined) return stuck('the input has no node where an external packet can enter')
  const chosen =
    entryNode !== undefined
      ? `the packet enters at node ${node}`
      : held !== undefined
        ? `${printIp(packet.destination)} is reached at node ${node}`
        : `any node can receive it; followed at ${node} (another: --node NAME)`
  const step: PathStep = {
    at: { hook: 'wire' },
    did: `to node ${node}`,
    because: `${printIp(packet.source)} is outside of the cluster; ${chosen}`,
    packet: toPathPacket(packet),
  }
  return { kind: 'stands', arrival: 'outside', position: { ...nothing, node, way: 'wire', packet, steps: [step] } }
}

function nodeOfPlace(place: AddressOwner): string | undefined {
  return place.kind === 'service' || place.kind === 'outside' ? undefined : place.node
}

function firstFor({ setting: { cluster, slices } }: PathContext, place: AddressOwner): string | undefined {
  const nodes = [...cluster.nodes.keys()].sort(compareText)
  return (place.kind === 'service' ? chooseEntryNode(place.service, slices, nodes) : undefined) ?? nodes[0]
}

type Answering = {
  readonly packet: TransitPacket
  readonly start: Start
  readonly followed: PathOutcome
  readonly given: readonly NodeConntrackEntry[]
}

type Answered = { readonly leg: OneWayPath }

function followReply(path: PathProgress, { packet, start, followed, given }: Answering): Answered | undefined {
  const { arrival } = followed
  if (arrival === undefined || start.kind === 'stuck' || !expectsReply(arrival.packet)) return undefined
  const answer = replyPacketOf(arrival.packet)
  if (start.kind === 'stays') return { leg: mergeOutcomes([keptInPod(start.pod, start.node, answer)], undefined).leg }
  const state = indexConntrackEntries([...followed.entries, ...given])
  const position = answerStart(path.context, arrival, answer)
  if (position === undefined) return undefined
  const outcomes = followPacket({ ...path, state, masqueradedBy: undefined }, position).map((outcome) =>
    checkAnswer(outcome, { packet, start }),
  )
  return { leg: mergeOutcomes(outcomes, undefined).leg }
}

function answerStart(
  context: PathContext,
  { kind, node }: PacketArrival,
  answer: TransitPacket,
): PathPosition | undefined {
  const packet = toPathPacket(answer)
  const because = `it replies to ${packet.destination}`
  if (kind === 'outside') {
    const target = ownerOfAddress(context.places, answer.destination)
    const entry = nodeOfPlace(target)
    if (entry === undefined) return undefined
    const step: PathStep = {
      at: { hook: 'wire' },
      did: `replied via node ${entry}`,
      because: `${because}, which is routed to that node`,
      packet,
    }
    return { ...nothing, node: entry, way: 'wire', packet: answer, steps: [step] }
  }
  if (node === undefined) return undefined
  const place = ownerOfAddress(context.places, answer.source)
  const pod = kind === 'pod' && place.kind === 'pod' ? place.pod : undefined
  const device = pod === undefined ? {} : { device: keyOf(pod.meta) }
  const step: PathStep = {
    at: { node, ...device, hook: kind === 'pod' ? 'pod' : 'process' },
    did: 'replied',
    because,
    packet,
  }
  return {
    ...nothing,
    node,
    way: kind === 'pod' ? 'wire' : 'process',
    packet: answer,
    steps: [step],
    ...(pod !== undefined && { sender: pod }),
  }
}

/** A client accepts a reply only from the address that it connected to, and only on its own source port. */
function checkAnswer(outcome: PathOutcome, { packet, start }: Pick<Answering, 'packet' | 'start'>): PathOutcome {
  const { arrival } = outcome
  if (arrival === undefined || start.kind !== 'stands') return outcome
  const wanted = replyPacketOf(packet)
  const got = arrival.packet
  const isSame = isSameIp(got.source, wanted.source) && isSameIp(got.destination, wanted.destination)
  if (isSame && got.sourcePort === wanted.sourcePort && got.port === wanted.port) {
    const sentence = `the reply arrives as ${sourceText(got)} to ${destinationText(got)}, as the client expects`
    return { ...outcome, verdict: createVerdict('allowed', 'path.answered', sentence) }
  }
  const sentence = `the reply arrives as ${sourceText(got)} to ${destinationText(got)}, but the client expects ${sourceText(wanted)} to ${destinationText(wanted)}, so the client discards it`
  return { ...outcome, verdict: createVerdict('dropped', 'path.answer-not-recognised', sentence) }
}

function isCrossed(followed: PathOutcome | undefined, node: string): boolean {
  return followed?.steps.some(({ at }) => at.node === node) ?? false
}

type After = {
  readonly given: readonly NodeConntrackEntry[]
  readonly fresh: readonly NodeConntrackEntry[]
  readonly followed: PathOutcome | undefined
}

function afterRows({ remembered }: PathProgress, { given, fresh, followed }: After): readonly StateTableEntry[] {
  const noted = followed?.noted ?? []
  const isNoted = (row: StateTableEntry): boolean =>
    noted.some(
      (one) => one.node === row.node && one.table === row.table && one.row.split(' ')[0] === row.row.split(' ')[0],
    )
  return [
    ...given.filter(({ node }) => isCrossed(followed, node)).map(conntrackStateRow),
    ...fresh.map(conntrackStateRow),
    ...remembered.filter((row) => isCrossed(followed, row.node) && !isNoted(row)),
    ...noted,
  ]
}

function findingsOf(
  { setting: { cluster }, policies }: PathContext,
  followed: PathOutcome | undefined,
): readonly Finding[] {
  const nodes = new Set((followed?.steps ?? []).flatMap(({ at }) => at.node ?? []))
  const unknown = [...nodes].filter((node) => !cluster.nodes.has(node))
  return [
    ...(followed?.isMasqueradeAssumed === true
      ? [
          kubeProxyPathFinding(
            'path.assumed-masquerade',
            'the network plugin is assumed to masquerade the pod’s address',
            'add the node’s rules with --ruleset NODE=FILE',
          ),
        ]
      : []),
    ...(cluster.ciliumPolicies.size > 0 && policies.semantics.ownPolicies(cluster) !== cluster.ciliumPolicies
      ? [
          kubeProxyPathFinding(
            'path.cilium-policies',
            `${pluralize(cluster.ciliumPolicies.size, 'Cilium policy', 'Cilium policies')} in the input ${cluster.ciliumPolicies.size === 1 ? 'is' : 'are'} ignored under Kubernetes semantics`,
            'if the cluster runs Cilium, remove --semantics k8s',
          ),
        ]
      : []),
    ...unknown.map((node) =>
      kubeProxyPathFinding(
        'path.node-without-object',
        `the packet passes node ${node}, which has no Node object in the input: its addresses are not known`,
        'add the Node objects: kubectl get nodes -o json',
      ),
    ),
  ]
}
