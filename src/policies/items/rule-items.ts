/** The items that start from a rule: `open` and `unused`. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { printPortRange } from '#base/port-range'
import { addressBitsOf, containsIp, parsePrefixOrIp } from '#base/prefix'
import { compareText } from '#base/text'
import { dnsPort } from '#flows/identify-peer'
import { printDay } from '#flows/instant'
import { type FlowEvaluator, hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import { podsByAddress } from '#network/policy/audit/pod-range'
import { describePeer, describePods } from '#network/policy/evaluate/describe-policy'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { textOfPeer } from '#network/policy/evaluate/peer-text'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { matchPeer, policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { CompiledPolicy, Direction, PeerMatch, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import { printSelector } from '#network/policy/selector-text'
import { takenBaselines } from '#policies/assessment/baselines'
import { type Assessed, isEditable, ownDirections } from '#policies/assessment/namespace-view'
import type { StoredDecision } from '#policies/decisions/decisions'
import { digestOf, itemId } from '#policies/decisions/ids'
import { anyAddress, type Need, privateAddresses } from '#policies/needs/need'
import { isGone } from '#policies/needs/obsolete-needs'
import type { PodOwner } from '#policies/record/pod-owners'
import type { Item } from './item'
import { allowingRules, distinct, keyOfPart, pathOfRule, peerParts, prefixOf, strangerOf } from './rule-parts'

/** The rules that admit any pod of the cluster, or any address, in the directions that the review closes. */
export function openItems(
  assessed: Assessed,
  closed: readonly Direction[],
): readonly (Item & { readonly isAccepted: boolean })[] {
  const { policyIndex, newcomer, subjects, namespace } = assessed
  const addresses = (...texts: string[]): readonly EndpointClass[] =>
    texts
      .flatMap((text) => parseIp(text) ?? [])
      .map((ip) => classOf(policyIndex, { kind: 'address', ip, dnsName: 'any.invalid' }))
  const crowds = [
    { title: 'any pod', members: [strangerOf(assessed)] },
    { title: 'any address', members: addresses(anyAddress, '23.255.255.1', '81.255.255.1', '151.255.255.1') },
    { title: 'any IPv6 address', members: addresses('2001:2::1', '2400::1', '2600::1', '2a00::1') },
    { title: 'any pod', members: addressedPodsOf(assessed.evaluator) },
  ]
  const inside = addresses(...privateAddresses, 'fd00::1')
  const found = assessed.policies.flatMap((policy) => {
    const { direction, source, rules } = policy
    const isOurs =
      subjects
        .get(printRef(source.object))
        ?.some((one) => policyIndex.semantics.matchSubject(policy.subject, assessed.endpointOf(one).of)) ||
      policiesSelecting(policyIndex, direction, newcomer.of).policies.includes(policy)
    if (!isOurs || !closed.includes(direction)) return []
    return rules.flatMap((rule) => {
      // Half is enough, because a rule for the internet can have exceptions.
      const all = rule.peers === 'any' ? [] : rule.peers
      const admits = (peer: PeerMatch, member: EndpointClass): boolean =>
        (member.kind !== 'pod' || member.ip !== undefined || prefixOf(peer) === undefined) &&
        matchPeer(policyIndex, peer, member) === 'yes'
      const admitted = crowds.filter(
        ({ members }) =>
          members.length > 0 &&
          members.filter((one) => all.some((peer) => admits(peer, one))).length * 2 >= members.length,
      )
      const peers = all.filter((peer) => admitted.some(({ members }) => members.some((one) => admits(peer, one))))
      if (rule.action !== 'allow' || (rule.peers !== 'any' && peers.length === 0)) return []
      const isEveryone =
        rule.peers === 'any' || (admitted[0] === crowds[0] && admitted.some(({ title }) => title !== 'any pod'))
      const crowd = isEveryone ? 'everyone' : (admitted[0]?.title ?? '')
      const isPublic = /address$/.test(crowd) && !inside.some((one) => all.some((peer) => admits(peer, one)))
      const title = ruleTitle(policy, subjectTitle(assessed, policy), isPublic ? 'the internet' : crowd, rule.ports)
      return {
        title,
        meaning: `${printRef(source.object)} ${ruleTitle(policy, selectorText(assessed, policy), crowd, rule.ports)}`,
        parts: peerParts(policy, rule, peers),
        peers,
        isPublic,
      }
    })
  })
  return [...groupBy(found, ({ meaning }) => meaning)].map(([meaning, same]) => {
    const id = itemId('open', namespace, meaning)
    const [{ title }] = same
    const digest = digestOf(same.flatMap(({ peers }) => peers.map(textOfPeer)))
    const earlier = assessed.decisions.acceptances.get(id) ?? []
    const covers = (acceptance: StoredDecision): boolean =>
      acceptance.digest === undefined
        ? !acceptance.isForInternetOnly || same.every(({ isPublic }) => isPublic)
        : acceptance.digest === digest
    return {
      id,
      kind: 'open',
      title,
      evidence: [
        'the rule names no particular peer',
        ...(earlier.length > 0 ? ['its peers have changed since you accepted it'] : []),
      ],
      connections: [],
      parts: distinct(same.flatMap(({ parts }) => parts)),
      accepts: [{ namespace, id, subject: title, digest }],
      isAccepted: earlier.some(covers),
    }
  })
}

/** A sample of the ranges shows as much as all of them. */
const addressedPodsOf = memoize(({ policyIndex, index }: FlowEvaluator) => {
  const pods = podsByAddress(policyIndex, index)
  const step = Math.ceil(pods.length / 32) | 1
  return pods.filter((_, at) => at % step === 0)
})

/** An accepted rule is reviewed again if its policy selects other pods. */
export function selectorText(
  { context: { cluster } }: Assessed,
  { source: { object }, subject }: CompiledPolicy,
): string {
  const own =
    object.kind === 'NetworkPolicy' ? cluster.networkPolicies.get(`${object.namespace}/${object.name}`) : undefined
  return own === undefined
    ? JSON.stringify(subject.kind === 'own' ? subject.text : subject)
    : printSelector(own.podSelector)
}

export function ruleTitle(
  { direction }: CompiledPolicy,
  subject: string,
  peer: string,
  ports: PolicyRule['ports'],
): string {
  const [source, target] = direction === 'ingress' ? [peer, subject] : [subject, peer]
  return `${source} → ${target}${ports === 'any' ? ', every port' : `:${ports.map(portTitle).sort(compareText).join()}`}`
}

function portTitle(port: PortMatch): string {
  return `${port.kind === 'named' ? port.name : printPortRange(port.range, '-')}${port.protocol === 'TCP' ? '' : `/${port.protocol ?? 'any'}`}`
}

export function subjectTitle({ subjects, namespace, policyIndex, newcomer }: Assessed, policy: CompiledPolicy): string {
  const { subject, source, direction } = policy
  if (policiesSelecting(policyIndex, direction, newcomer.of).policies.includes(policy))
    return `every pod of ${namespace}`
  return (
    soleTitle(subjects.get(printRef(source.object)) ?? []) ??
    (subject.kind === 'pods' ? describePods(subject) : `the pods of ${printRef(source.object)}`)
  )
}

function soleTitle([owner, other]: readonly PodOwner[]): string | undefined {
  return owner === undefined || other !== undefined ? undefined : `${owner.namespace}/${owner.name}`
}

/** The peers and ports in the files that only idle needs use. A lack of flows proves nothing for a `silent` workload. */
export function unusedItems(assessed: Assessed, silent: (owner: PodOwner) => boolean, start: number): readonly Item[] {
  const { policyIndex, subjects, inventory, endpointOf, namespace } = assessed
  const used = new Set<string>()
  const past = new Map<string, Need[]>()
  const calledFromOutside = assessed.needs.filter((one) => one.source.owner === undefined && !one.isIdle)
  for (const connection of assessed.needs)
    for (const { policy, rule, peers, ports } of allowingRules(
      assessed,
      connection,
      ownDirections(assessed, connection),
      assessed.laterUsesOf(connection),
    ).flatMap(({ matched }) => matched))
      for (const key of [...peerParts(policy, rule, peers), ...ports.map(({ path }) => ({ policy, path }))].map(
        keyOfPart,
      ))
        if (!connection.isIdle) used.add(key)
        else past.set(key, [...(past.get(key) ?? []), connection])
  const owners = [...inventory.byKey.values()].filter(({ isHostNetwork }) => !isHostNetwork)
  const ownersAt = memoize((peer: PeerMatch) =>
    owners.filter((owner) => matchPeer(policyIndex, peer, endpointOf(owner).of) !== 'no'),
  )
  const peerTitle = (peer: PeerMatch | undefined): string =>
    peer === undefined ? 'everyone' : (soleTitle(ownersAt(peer)) ?? describePeer(peer))
  const found = assessed.policies.flatMap((policy) => {
    const { object } = policy.source
    const isOurs = object.namespace === namespace && assessed.parsed.manifests.has(printRef(object))
    if (!isOurs || subjects.get(printRef(object))?.some(silent)) return []
    const isUsed = ({ path }: { readonly path: string }): boolean => used.has(keyOfPart({ policy, path }))
    // Replicas can need each other only after a failure, or once there are more of them.
    const isReplica = (peer: PeerMatch): boolean => {
      const [own, found] = [subjects.get(printRef(policy.source.object)) ?? [], ownersAt(peer)]
      return own.length === 1 && found.length === 1 && own[0] === found[0] && own[0]?.kind !== 'Deployment'
    }
    return policy.rules.flatMap((rule) => {
      const { ports } = rule
      // Flows do not show every query and ping.
      const isSpared = (port: PortMatch): boolean =>
        !hasPortNumbers(port.protocol ?? 'TCP') || (port.kind === 'range' && [dnsPort, 5353].includes(port.range.from))
      if (rule.action !== 'allow' || (ports !== 'any' && ports.some(isSpared))) return []
      const peers =
        rule.peers === 'any' ? [undefined] : rule.peers.filter(({ kind }) => kind !== 'nobody' && kind !== 'unknown')
      const isIdle = (peer: PeerMatch | undefined): boolean => !isUsed(peer ?? { path: pathOfRule(rule) })
      // A client that is no pod can next arrive through any address of any node.
      const isCalled = ({ target, port }: Need): boolean =>
        policy.direction === 'ingress' &&
        subjects.get(printRef(policy.source.object))?.some((owner) => owner === target.owner) === true &&
        (ports === 'any' || ports.some((one) => one.kind === 'named' || one.range.from === port))
      // A baseline is for future pods too.
      const isBaseline = (peer: PeerMatch): boolean =>
        policyIndex.semantics.matchSubject(policy.subject, assessed.newcomer.of) &&
        takenBaselines(assessed.assessment).some(
          (one) =>
            one.direction === policy.direction && ownersAt(peer).includes(one.peer) && !isGone(assessed, one.peer),
        )
      const mayWake = (peer: PeerMatch | undefined): boolean =>
        (peer !== undefined && isBaseline(peer)) ||
        (peer === undefined ? owners : ownersAt(peer)).some(silent) ||
        (peer !== undefined && (isReplica(peer) || (isNode(assessed, peer) && calledFromOutside.some(isCalled))))
      const entry = (path: string, peer: string, own: PolicyRule['ports']) => ({
        title: ruleTitle(policy, subjectTitle(assessed, policy), peer, own),
        part: { policy, path },
      })
      const idlePorts =
        ports === 'any' || peers.every(isIdle)
          ? []
          : ports.filter((port) => !isUsed(port) && peers.some((peer) => isApplied(assessed, policy, peer, [port])))
      // A rule for the internet has a range for each IP family, of which one is often idle.
      return [
        ...peers
          .filter(
            (peer) =>
              isIdle(peer) &&
              isApplied(assessed, policy, peer, ports) &&
              !mayWake(peer) &&
              (prefixOf(peer)?.length !== 0 || peers.every(isIdle)),
          )
          .map((peer) => entry(peer?.path ?? pathOfRule(rule), peerTitle(peer), ports)),
        ...(idlePorts.length === 0 || peers.some(mayWake) ? [] : idlePorts).map((port) =>
          entry(port.path, [...new Set(peers.map(peerTitle))].join(', '), [port]),
        ),
      ]
    })
  })
  // A peer of the file can compile to several, each with its own description.
  const byPart = [...groupBy(found, ({ part }) => keyOfPart(part)).values()].map(([first]) => first)
  return [...groupBy(byPart, ({ title }) => title)].map(([title, same]) => {
    const parts = same.map(({ part }) => part)
    const connections = [...new Set(parts.flatMap((part) => past.get(keyOfPart(part)) ?? []))]
    const last = Math.max(0, ...connections.map(({ lastSeen }) => lastSeen))
    const reasons = new Set(connections.flatMap(({ reasons }) => [...reasons].map((reason) => `still ${reason}`)))
    const evidence = [
      last > 0 ? `last used on ${printDay(last)}` : `no connection since ${printDay(start)}`,
      ...reasons,
    ]
    const item = {
      id: itemId('unused', namespace, title),
      kind: 'unused',
      title,
      evidence,
      connections,
      parts,
    } as const
    return parts.every(({ policy }) => isEditable(assessed, policy)) ? item : { ...item, verbs: ['allow'] }
  })
}

/** Nothing can have used a rule that the cluster lacks. Objects without any policy do not show which are applied. */
function isApplied(
  { today }: Assessed,
  { source, direction }: CompiledPolicy,
  peer: PeerMatch | undefined,
  ports: PolicyRule['ports'],
): boolean {
  if (today.policyIndex.policies.length === 0) return true
  const titlesOf = (some: PolicyRule['ports']): readonly string[] => (some === 'any' ? [some] : some.map(portTitle))
  const hasPeer = ({ peers }: PolicyRule): boolean =>
    peers === 'any' || (peer !== undefined && peers.map(textOfPeer).includes(textOfPeer(peer)))
  return (policiesByName(today.policyIndex).get(printRef(source.object)) ?? [])
    .flatMap((applied) => (applied.direction === direction ? applied.rules : []))
    .some((rule) => hasPeer(rule) && titlesOf(ports).some((title) => titlesOf(rule.ports).includes(title)))
}

const policiesByName = memoize(({ policies }: Assessed['policyIndex']) =>
  groupBy(policies, ({ source }) => printRef(source.object)),
)

function isNode({ inventory }: Assessed, peer: PeerMatch): boolean {
  const prefix = prefixOf(peer)
  if (prefix === undefined) return peer.kind === 'own' && /^the entity (?:host|remote-node)$/.test(peer.title ?? '')
  return (
    prefix.length === addressBitsOf(prefix.ip.family) &&
    inventory.index.nodes
      .flatMap(({ addresses, podNetworks = [] }) => [...addresses, ...podNetworks])
      .flatMap((text) => parsePrefixOrIp(text) ?? [])
      .some((range) => containsIp(range, prefix.ip))
  )
}
