/** Finds the peers and ports of the rules in the files that no current need matches. */

import { printRef } from '#base/finding'
import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { addressBitsOf, containsIp, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { describePeer } from '#network/policy/evaluate/describe-policy'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import { coveringPeers } from '#network/policy/rules/covering-peers'
import type { CompiledPolicy, PeerMatch, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import { takenBaselines } from '#policies/assessment/baselines'
import type { NamespacePolicies } from '#policies/assessment/namespace-view'
import { type Assessed, ownDirections } from '#policies/assessment/namespace-view'
import { servingRulesOf } from '#policies/assessment/stated-cuts'
import { blocksOfStoredRanges } from '#policies/assessment/written-rules'
import { isGone } from '#policies/needs/lifetime'
import type { Need } from '#policies/needs/need'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { describeSelected } from './describe-selector'
import { type EndOfRule, examineEnds } from './gone-ends'
import type { RulePart } from './item'
import { unseenOf } from './listing'
import { needsTakenOver } from './replacements'
import { allowingRules, isNodeEntity, isRarelyRecorded, keyOfPart, pathOfRule, peerParts, prefixOf } from './rule-parts'
import { portMatchTitle, ruleTitle, selectorText, soleTitle, subjectTitle } from './rule-titles'
import { isPartOfUsedPorts } from './split-ranges'
import { wideRulesOf } from './wide-rules'

/** With `applied`, it has only the parts that the cluster has, because nothing can have used another. */
export function idlePartsOf(view: Assessed, among: 'applied' | 'files'): readonly IdlePart[] {
  // Such an export leaves out exactly the connections that a rule allows.
  if (view.hasOnlyAudits) return []
  const usage = usageOf(view)
  const idle = ownPolicies(view)
    .filter((policy) => silentSubjectsOf(view, policy).length === 0)
    .flatMap((policy) => policy.rules.flatMap((rule) => idleParts({ view, usage, policy, rule, among })))
  // A peer of the file can compile to several, each with its own description.
  return [...groupBy(idle, ({ part }) => keyOfPart(part)).values()].map(([first]) => first)
}

export function ownPolicies({
  policies,
  namespace,
  parsed,
}: Pick<Assessed, 'namespace' | 'parsed' | 'policies'>): readonly CompiledPolicy[] {
  return policies.filter(
    ({ source: { object } }) => object.namespace === namespace && parsed.manifests.has(printRef(object)),
  )
}

/** True if the workload has not run in the record. A lack of flows then proves nothing about its rules. */
function isSilent(
  view: Pick<Assessed, 'inventory' | 'lastRecorded' | 'namespace' | 'since'>,
  owner: PodOwner,
): boolean {
  const isUnseenJob = owner.isScheduled && owner.running.size > 0 && !owner.isRecorded && !owner.isPeer
  return unseenOf(view).has(owner) || (isUnseenJob && owner.namespace !== view.namespace)
}

/** The silent workloads that may use a policy's rules. A job without ports serves nobody, so it needs no shared ingress rule. */
export function silentSubjectsOf(
  view: NamespacePolicies & Pick<Assessed, 'lastRecorded' | 'since'>,
  { source, direction }: CompiledPolicy,
): readonly PodOwner[] {
  const subjects = view.subjects.get(printRef(source.object)) ?? []
  const silent = subjects.filter((owner) => isSilent(view, owner))
  if (direction === 'egress' || silent.length === subjects.length) return silent
  return silent.filter((owner) => !owner.isScheduled || declaresPorts(view.inventory, owner))
}

function declaresPorts({ index }: PodInventory, owner: PodOwner): boolean {
  return (index.workloadsByName.get(printOwner(owner))?.ports?.length ?? 0) > 0
}

type Usage = {
  /** The keys of the parts that a current need uses. */
  readonly used: ReadonlySet<string>
  /** The idle needs that use each part. */
  readonly past: ReadonlyMap<string, readonly Need[]>
  readonly ownersAt: (peer: PeerMatch) => readonly PodOwner[]
  readonly owners: readonly PodOwner[]
}

function usageOf(view: Assessed): Usage {
  const { policyIndex, inventory, endpointOf } = view
  const used = new Set<string>()
  const past = new Map<string, Need[]>()
  for (const need of view.needs) {
    const rules = allowingRules(view, need, ownDirections(view, need), view.laterUsesOf(need))
    for (const { policy, rule, peers, ports } of rules.flatMap(({ matched }) => matched))
      for (const part of [...peerParts(policy, rule, peers), ...ports.map(({ path }) => ({ policy, path }))])
        if (need.isIdle) addToGroup(past, keyOfPart(part), need)
        else used.add(keyOfPart(part))
  }
  // A successor has had no occasion to make the rare calls of the workload that it replaces.
  const inherited = needsTakenOver(view.assessment)
    .filter((need) => need.lastSeen >= view.since)
    .flatMap((need) => allowingRules(view, need, ownDirections(view, need)).flatMap(({ matched }) => matched))
  for (const { policy, rule, peers, ports } of [...servingRulesOf(view), ...inherited])
    for (const part of [...peerParts(policy, rule, peers), ...ports.map(({ path }) => ({ policy, path }))])
      used.add(keyOfPart(part))
  const owners = podNetworkOwners(inventory)
  const ownersAt = memoize((peer: PeerMatch) =>
    owners.filter((owner) => matchPeer(policyIndex, peer, endpointOf(owner).of) !== 'no'),
  )
  return { used, past, owners, ownersAt }
}

const podNetworkOwners = memoize(({ byKey }: PodInventory) =>
  [...byKey.values()].filter(({ isHostNetwork }) => !isHostNetwork),
)

type Examined = {
  readonly view: Assessed
  readonly usage: Usage
  readonly policy: CompiledPolicy
  readonly rule: PolicyRule
  readonly among: 'applied' | 'files'
}

/** `meaning` identifies the part whatever workloads match it. */
type IdlePart = {
  readonly title: string
  /** Released ids hash the title with the compiled form of each peer. */
  readonly titleForId: string
  readonly meaning: string
  readonly part: RulePart
  readonly end: EndOfRule
  /** The idle needs that have used it. */
  readonly pastNeeds: readonly Need[]
  /** Set if its peer is a whole IP family. */
  readonly titleOfBothFamilies: string | undefined
}

/** `undefined` stands for the peers of a rule that has none, and so admits everyone. */
type PeerOrAll = PeerMatch | undefined

function idleParts(examined: Examined): readonly IdlePart[] {
  const { view, usage, policy, rule } = examined
  const { ports } = rule
  if (rule.action !== 'allow') return []
  const peers: readonly PeerOrAll[] =
    rule.peers === 'any' ? [undefined] : rule.peers.filter(({ kind }) => kind !== 'nobody' && kind !== 'unknown')
  const isUsed = (path: string): boolean => usage.used.has(keyOfPart({ policy, path }))
  const isIdle = (peer: PeerOrAll): boolean => !isUsed(peer?.path ?? pathOfRule(rule))
  const isAppliedFor = (peer: PeerOrAll, some: PolicyRule['ports']): boolean =>
    examined.among === 'files' || isApplied(view.today.policyIndex, policy, peer, some)
  // Such a port keeps the rule and its peers, so only the other ports can go.
  const hasSparedPort = ports !== 'any' && ports.some(isRarelyRecorded)
  const covering = coveringPeers(rule)
  const isPartOfInternet = (peer: PeerOrAll): boolean =>
    prefixOf(peer)?.length === 0 || (peer !== undefined && covering.has(peer))
  const areAllIdle = peers.every(isIdle)
  const usedBlocks = blocksOfUsedRanges(examined)
  const isPartOfUsedRange = (peer: PeerOrAll): boolean => {
    const prefix = prefixOf(peer)
    return prefix !== undefined && usedBlocks.some((blocks) => blocks.has(printPrefix(prefix)))
  }
  const idlePeers = peers.filter(
    (peer) =>
      !hasSparedPort &&
      isIdle(peer) &&
      isAppliedFor(peer, ports) &&
      !mayWake(examined, peer) &&
      !isPartOfUsedRange(peer) &&
      // A rule for the internet has a range for each IP family, or many ranges, of which most are idle.
      (!isPartOfInternet(peer) || areAllIdle),
  )
  const isIdlePort = (port: PortMatch): boolean =>
    !isRarelyRecorded(port) &&
    !isUsed(port.path) &&
    !isPartOfUsedPorts(examined.view, examined, port, isUsed) &&
    peers.some((peer) => isAppliedFor(peer, [port]))
  const idlePorts = ports === 'any' || (!hasSparedPort && areAllIdle) ? [] : ports.filter(isIdlePort)
  const keepsPorts = idlePorts.length === 0 || peers.some((peer) => mayWake(examined, peer))
  return [
    ...idlePeers.map((peer) => idlePart(examined, peer?.path ?? pathOfRule(rule), [peer], ports)),
    ...(keepsPorts ? [] : idlePorts.map((port) => idlePart(examined, port.path, peers, [port]))),
  ]
}

function idlePart(
  { view, usage, policy, rule }: Examined,
  path: string,
  peers: readonly PeerOrAll[],
  ports: PolicyRule['ports'],
): IdlePart {
  const covering = coveringPeers(rule)
  const titleOfPeers = (describe: (peer: PeerMatch) => string): string => {
    const titles = peers.map((peer) => {
      if (peer === undefined) return 'everyone'
      return covering.has(peer) ? 'the internet' : (soleTitle(usage.ownersAt(peer)) ?? describe(peer))
    })
    return [...new Set(titles)].join(', ')
  }
  const selectors = peers.map((peer) => peer && textOfPeer(peer)).join()
  const titleWith = (peerTitle: string): string => ruleTitle(policy, subjectTitle(view, policy), peerTitle, ports)
  const isWholeFamily = peers.length === 1 && prefixOf(peers[0])?.length === 0
  const wide = isWholeFamily ? wideRulesOf(view).find((one) => one.rule === rule && one.breadth === 'crowd') : undefined
  return {
    title: titleWith(titleOfPeers(describeSelected)),
    titleForId: titleWith(titleOfPeers(describePeer)),
    titleOfBothFamilies: wide && titleWith(wide.peerTitle),
    meaning: ruleTitle(policy, selectorText(view.context.cluster, policy), selectors, ports),
    part: { policy, path },
    pastNeeds: usage.past.get(keyOfPart({ policy, path })) ?? [],
    end: examineEnds(view, policy, peers),
  }
}

/** A range with exceptions can be written as many blocks, as on EKS. They are one decision, which is in use if any of them is. */
function blocksOfUsedRanges({ view, usage, policy, rule }: Examined): readonly ReadonlySet<string>[] {
  if (rule.peers === 'any') return []
  const used = rule.peers.flatMap(
    (other) => (usage.used.has(keyOfPart({ policy, path: other.path })) && prefixOf(other)) || [],
  )
  if (used.length === 0) return []
  return blocksOfStoredRanges(view.decisions).filter((blocks) => used.some((other) => blocks.has(printPrefix(other))))
}

/** Whether a peer without traffic can still need the rule. */
function mayWake(examined: Examined, peer: PeerOrAll): boolean {
  const { view, usage } = examined
  if (peer === undefined) return usage.owners.some((owner) => isSilent(view, owner))
  return (
    isBaseline(examined, peer) ||
    usage.ownersAt(peer).some((owner) => isSilent(view, owner)) ||
    isReplica(examined, peer) ||
    (isNode(view.inventory, peer) && isCalledFromOutside(examined))
  )
}

/** True if the rule is that of a baseline, which is for future pods too. */
function isBaseline({ view, usage, policy }: Examined, peer: PeerMatch): boolean {
  return (
    view.policyIndex.semantics.matchSubject(policy.subject, view.unlabeledPod.of) &&
    takenBaselines(view.assessment).some(
      (one) => one.direction === policy.direction && usage.ownersAt(peer).includes(one.peer) && !isGone(view, one.peer),
    )
  )
}

/**
 * True if the rule connects the replicas of one workload, other than a Deployment.
 * Replicas can need each other only after a failure, or once there are more of them.
 */
function isReplica({ view, usage, policy }: Examined, peer: PeerMatch): boolean {
  const [own, found] = [view.subjects.get(printRef(policy.source.object)) ?? [], usage.ownersAt(peer)]
  return own.length === 1 && found.length === 1 && own[0] === found[0] && own[0]?.kind !== 'Deployment'
}

/** True if a client that is not a pod uses the rule's port. It can next arrive through any address of any node. */
function isCalledFromOutside({ view, policy, rule: { ports } }: Examined): boolean {
  const servers = policy.direction === 'ingress' ? (view.subjects.get(printRef(policy.source.object)) ?? []) : []
  return view.needs.some(
    ({ source, target, port, isIdle }) =>
      source.owner === undefined &&
      !isIdle &&
      servers.some((owner) => owner === target.owner) &&
      (ports === 'any' || ports.some((one) => one.kind === 'named' || one.range.from === port)),
  )
}

/**
 * True if the cluster has this part of the rule, or may have it.
 * Nothing can have used a rule that the cluster lacks. Objects without any policy do not show which are applied.
 */
function isApplied(
  applied: PolicyIndex,
  { source, direction }: CompiledPolicy,
  peer: PeerOrAll,
  ports: PolicyRule['ports'],
): boolean {
  if (applied.policies.length === 0) return true
  const titlesOf = (some: PolicyRule['ports']): readonly string[] =>
    some === 'any' ? [some] : some.map(portMatchTitle)
  const hasPeer = ({ peers }: PolicyRule): boolean =>
    peers === 'any' || (peer !== undefined && textsOfPeers(peers).has(textOfPeer(peer)))
  return (policiesByName(applied).get(printRef(source.object)) ?? [])
    .flatMap((policy) => (policy.direction === direction ? policy.rules : []))
    .some((rule) => hasPeer(rule) && titlesOf(ports).some((title) => titlesOf(rule.ports).includes(title)))
}

const textsOfPeers = memoize((peers: readonly PeerMatch[]) => new Set(peers.map(textOfPeer)))

const policiesByName = memoize(({ policies }: PolicyIndex) =>
  groupBy(policies, ({ source }) => printRef(source.object)),
)

function isNode({ index }: PodInventory, peer: PeerMatch): boolean {
  const prefix = prefixOf(peer)
  if (prefix === undefined) return isNodeEntity(peer)
  return (
    prefix.length === addressBitsOf(prefix.ip.family) &&
    rangesOfNodes(index).some((range) => containsIp(range, prefix.ip))
  )
}

const rangesOfNodes = memoize(({ nodes }: PodInventory['index']) =>
  nodes
    .flatMap(({ addresses, podNetworks = [] }) => [...addresses, ...podNetworks])
    .flatMap((text) => parsePrefixOrIp(text) ?? []),
)
