/** The one definition of a wide rule, for the files, the applied policies and a change. */

import { printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { addressBitsOf } from '#base/prefix'
import { joinWithLimit } from '#base/text'
import { type FlowEvaluator, hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import type { AuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { podsByAddress } from '#network/policy/audit/pod-range'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import { coveringPeers } from '#network/policy/rules/covering-peers'
import type { CompiledPolicy, PeerMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import type { EditScope, NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, editableDirections, unlabeledPodOf } from '#policies/assessment/namespace-view'
import { anyAddress, type Need, privateAddresses } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { ClassifiedUse, Judging } from '#policies/standing/judging'
import { describeSelected } from './describe-selector'
import type { RulePart } from './item'
import { addressRangeOf, allowingRules, keyOfPart, partsOf, peerParts, prefixOf, strangerOf } from './rule-parts'
import { selectsEveryPod } from './rule-titles'

/** The peers of a rule that names nobody in particular. Released ids hash these words. */
export type Crowd = 'everyone' | 'any pod' | 'any address' | 'any IPv6 address'

/**
 * How wide a rule is. The first that applies counts.
 * - `crowd`: it admits any pod of the cluster, or most addresses.
 * - `every-port`, `most-ports`: it admits particular peers on all ports, or on more than half of them.
 * - `any-labeled-pod`: it admits the pods of every namespace that merely have a label.
 * - `namespace`, `address-range`: it admits every pod of a namespace, or a block of more than 16 addresses.
 */
export type Breadth = 'crowd' | 'every-port' | 'most-ports' | 'any-labeled-pod' | 'namespace' | 'address-range'

export type WideRule = {
  readonly policy: CompiledPolicy
  readonly rule: PolicyRule
  readonly breadth: Breadth
  /** The peers that make it wide. It is empty for a rule without peers. */
  readonly peers: readonly PeerMatch[]
  readonly parts: readonly RulePart[]
  readonly peerTitle: string
  readonly crowd?: Crowd
  /** Its crowd is the public addresses, without the private ranges. */
  readonly isInternet?: boolean
}

const known = memoize((_policies: PolicyIndex) => new Map<string, readonly WideRule[]>())

/** The wide allow rules of the namespace's policies, and of the cluster-wide ones that select its pods. */
export function wideRulesOf(view: NamespacePolicies): readonly WideRule[] {
  return getOrAdd(known(view.policyIndex), view.namespace, () =>
    view.policies
      .filter((policy) => policy.source.object.namespace === view.namespace || selectsPods(view, policy))
      .flatMap((policy) =>
        policy.rules.flatMap((rule) => (rule.action === 'allow' ? classifyRule(view, policy, rule) : [])),
      ),
  )
}

/** The rules for a crowd or a range that allow a need. It is empty if a narrower rule allows it too. */
export function wideRulesAdmitting(
  view: NamespacePolicies & EditScope,
  need: Need,
  later: readonly ClassifiedUse[] = [],
): readonly WideRule[] {
  const keys = partsOf(allowingRules(view, need, editableDirections(view, need), later)).map(keyOfPart)
  const admitting = wideRulesOf(view).filter(
    ({ breadth, parts }) =>
      (breadth === 'crowd' || breadth === 'address-range') && parts.some((part) => keys.includes(keyOfPart(part))),
  )
  const wideKeys = new Set(admitting.flatMap(({ parts }) => parts.map(keyOfPart)))
  return keys.every((key) => wideKeys.has(key)) ? admitting : []
}

/** Whether a policy selects a present or a new pod of the namespace, or one that the repository will deploy. */
export function selectsPods(view: NamespacePolicies, policy: CompiledPolicy): boolean {
  const { subjects, policyIndex, endpointOf } = view
  const owners = subjects.get(printRef(policy.source.object)) ?? []
  return (
    owners.some((owner) => policyIndex.semantics.matchSubject(policy.subject, endpointOf(owner).of)) ||
    selectsEveryPod(view, policy) ||
    laterSubjectsOf(view, policy).length > 0
  )
}

/** The workloads that a policy selects only with the labels that the repository gives them. */
export function laterSubjectsOf(view: NamespacePolicies, { subject }: CompiledPolicy): readonly PodOwner[] {
  const { inventory, namespace, policyIndex, endpointOf, laterPodsOf } = view
  const isSelected = ({ of }: AuditEndpoint): boolean => policyIndex.semantics.matchSubject(subject, of)
  return (inventory.byLabel.get(namespace) ?? []).filter(
    (owner) => laterPodsOf(owner).some(isSelected) && !isSelected(endpointOf(owner)),
  )
}

/**
 * Returns each way in which a rule is wide.
 * A rule can have a crowd among its peers, and others that are wide in another way.
 */
function classifyRule(view: NamespacePolicies, policy: CompiledPolicy, rule: PolicyRule): readonly WideRule[] {
  const all = rule.peers === 'any' ? [] : rule.peers.filter(({ kind }) => kind !== 'nobody')
  const wide = (breadth: Breadth, peers: readonly PeerMatch[]): WideRule => ({
    policy,
    rule,
    breadth,
    peers,
    parts: peerParts(policy, rule, peers),
    peerTitle: joinWithLimit([...new Set(peers.map(describeSelected))], 3),
  })
  const found = findCrowd(view, rule)
  const ofCrowd = found === undefined ? [] : [{ ...wide('crowd', found.peers), ...found }]
  const others = all.filter((peer) => !found?.peers.includes(peer))
  if (others.length === 0) return ofCrowd
  const portBreadth = breadthOfPorts(rule)
  if (portBreadth !== undefined) return [...ofCrowd, wide(portBreadth, all)]
  return [
    ...ofCrowd,
    ...others.flatMap((peer) => {
      const breadth = breadthOfPeer(view, peer)
      return breadth === undefined ? [] : wide(breadth, [peer])
    }),
  ]
}

function breadthOfPorts({ ports }: PolicyRule): Breadth | undefined {
  if (ports === 'any') return 'every-port'
  const ranges = ports.flatMap((port) =>
    port.kind === 'range' && hasPortNumbers(port.protocol ?? 'TCP') ? port.range : [],
  )
  if (ranges.some(({ from, to }) => from <= 1 && to >= 65_535)) return 'every-port'
  return ranges.some(({ from, to }) => to - from >= 32_768) ? 'most-ports' : undefined
}

const maxNarrowBlockBits = 4

function breadthOfPeer(view: NamespacePolicies, peer: PeerMatch): Breadth | undefined {
  const { policyIndex, inventory } = view
  const prefix = prefixOf(peer)
  if (prefix !== undefined)
    return addressBitsOf(prefix.ip.family) - prefix.length > maxNarrowBlockBits ? 'address-range' : undefined
  const admits = (member: EndpointClass): boolean => matchPeer(policyIndex, peer, member) === 'yes'
  if (admits(labeledStrangerOf(view))) return 'any-labeled-pod'
  const named = peer.kind === 'pods' && 'name' in peer.namespaces ? [peer.namespaces.name] : namespacesIn(inventory)
  return named.some((name) => admits(unlabeledPodIn(view, name))) ? 'namespace' : undefined
}

const namespacesIn = memoize(({ byKey }: PodInventory): readonly string[] => [
  ...new Set([...byKey.values()].map(({ namespace }) => namespace)),
])

const unlabeledPods = memoize((_policies: PolicyIndex) => new Map<string, EndpointClass>())

function unlabeledPodIn(view: Judging, namespace: string): EndpointClass {
  return getOrAdd(unlabeledPods(view.policyIndex), namespace, () => unlabeledPodOf(view, namespace).of)
}

const labeledStrangers = new WeakMap<PolicyIndex, EndpointClass>()

/** A pod in a namespace that no rule names, with a new value for each label that the cluster's pods have. */
function labeledStrangerOf(view: Pick<Assessed, 'inventory' | 'unlabeledPod' | 'policyIndex'>): EndpointClass {
  return getOrAdd(labeledStrangers, view.policyIndex, () => {
    const labelSets = [...view.inventory.byKey.values()].flatMap(({ labelSets: own }) => [...own.values()])
    const labels = Object.fromEntries(labelSets.flatMap(Object.keys).map((key) => [key, 'any value']))
    return strangerOf(view, labels)
  })
}

type FoundCrowd = Required<Pick<WideRule, 'crowd' | 'peers' | 'peerTitle' | 'isInternet'>>

function findCrowd(
  view: Pick<Assessed, 'evaluator' | 'unlabeledPod' | 'policyIndex'>,
  rule: PolicyRule,
): FoundCrowd | undefined {
  if (rule.peers === 'any') return { crowd: 'everyone', peers: [], peerTitle: 'everyone', isInternet: false }
  const { policyIndex } = view
  const { peers: all } = rule
  const { crowds, privateIpv4, privateIpv6 } = samplesOf(view)
  const admits = (peer: PeerMatch, member: EndpointClass): boolean =>
    (member.kind !== 'pod' || member.ip !== undefined || prefixOf(peer) === undefined) &&
    matchPeer(policyIndex, peer, member) === 'yes'
  const isAdmitted = (member: EndpointClass): boolean => all.some((peer) => admits(peer, member))
  // Half is enough, because a rule for the internet can have exceptions.
  const admitted = crowds.filter(
    ({ members }) => members.length > 0 && members.filter(isAdmitted).length * 2 >= members.length,
  )
  const [first] = admitted
  if (first === undefined) return undefined
  const isEveryone = first === crowds[0] && admitted.some(({ name }) => name !== 'any pod')
  const crowd = isEveryone ? 'everyone' : first.name
  // Cilium's 0.0.0.0/0 selects the world identity. That includes an IPv6 sample only in a cluster that has no IPv6.
  const ipv6Peers = all.filter((peer) => addressRangeOf(peer)?.ip.family !== 'ipv4')
  const admitsPrivate =
    privateIpv4.some(isAdmitted) || privateIpv6.some((member) => ipv6Peers.some((peer) => admits(peer, member)))
  const isInternet = (crowd === 'any address' || crowd === 'any IPv6 address') && !admitsPrivate
  const covering = coveringPeers(rule)
  const peers = all.filter(
    (peer) => covering.has(peer) || admitted.some(({ members }) => members.some((one) => admits(peer, one))),
  )
  return { crowd, peers, isInternet, peerTitle: isInternet ? 'the internet' : crowd }
}

type Samples = {
  readonly crowds: readonly { readonly name: Crowd; readonly members: readonly EndpointClass[] }[]
  readonly privateIpv4: readonly EndpointClass[]
  readonly privateIpv6: readonly EndpointClass[]
}

/** Addresses from all over the public space of each IP family. They are only evaluated. */
export const publicSamples = {
  ipv4: [anyAddress, '23.255.255.1', '81.255.255.1', '151.255.255.1'],
  ipv6: ['2001:2::1', '2400::1', '2600::1', '2a00::1'],
} as const

export function addressClasses(policyIndex: PolicyIndex, addresses: readonly string[]): readonly EndpointClass[] {
  return addresses
    .flatMap((text) => parseIp(text) ?? [])
    .map((ip) => classOf(policyIndex, { kind: 'address', ip, dnsName: 'any.invalid' }))
}

const samplesOf = memoize((view: Pick<Assessed, 'evaluator' | 'unlabeledPod' | 'policyIndex'>): Samples => {
  const { policyIndex, evaluator } = view
  return {
    crowds: [
      { name: 'any pod', members: [strangerOf(view)] },
      { name: 'any address', members: addressClasses(policyIndex, publicSamples.ipv4) },
      { name: 'any IPv6 address', members: addressClasses(policyIndex, publicSamples.ipv6) },
      { name: 'any pod', members: addressedPodsOf(evaluator) },
    ],
    privateIpv4: addressClasses(policyIndex, privateAddresses),
    privateIpv6: addressClasses(policyIndex, ['fd00::1']),
  }
})

/** Returns a sample of the pods by address, which shows as much about a range as all of them. */
const addressedPodsOf = memoize(({ policyIndex, index }: FlowEvaluator) => {
  const pods = podsByAddress(policyIndex, index)
  const step = Math.ceil(pods.length / 32) | 1
  return pods.filter((_, at) => at % step === 0)
})
