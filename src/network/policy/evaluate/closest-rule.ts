/** Finds the rule that is probably meant to allow a denied connection: one that fails in a single part. */

import type { PeerMatch, PodsMatch, PolicyRule } from '#network/policy/rules/policy-rule'
import { matchesSelector } from '#objects/model/selector'
import { classOf } from './classify'
import { failingPartOfName } from './closest-name-rule'
import {
  describePolicy,
  describePorts,
  describeProtocolAndPort,
  describeRule,
  explainMismatch,
  selectsAll,
} from './describe-policy'
import type { EndpointClass } from './endpoint'
import type { PolicyIndex } from './policy-index'
import { matchesPort } from './port-match'
import type { ClosestRule } from './result'
import { matchPeer } from './select-rules'
import type { DirectionRules, FailingPart, ProtocolAndPort } from './semantics'

/** The parts that show best that the rule is meant for the connection come first. */
const ranks: readonly FailingPart['part'][] = ['ignored-label', 'address-range', 'namespace', 'port', 'label', 'name']

export function closestRuleOf(
  policyIndex: PolicyIndex,
  directionRules: DirectionRules,
  at: ProtocolAndPort,
): ClosestRule | undefined {
  const candidates = directionRules.policies.flatMap((policy) =>
    policy.rules.flatMap((rule) =>
      failingPartsOf(policyIndex, rule, directionRules, at).map((failing) => ({ policy, rule, ...failing })),
    ),
  )
  // Of two rules for other ports, the one that names the peer is closer.
  const rankOf = ({ part, rule }: (typeof candidates)[number]): number =>
    2 * ranks.indexOf(part) + Number(rule.peers === 'any')
  const [closest] = candidates.toSorted((a, b) => rankOf(a) - rankOf(b))
  if (closest === undefined) return undefined
  const { policy, rule, why, fix } = closest
  const name = `${describePolicy(policy)} ${describeRule(rule)}`
  const { object, origin } = policy.source
  return { object, origin, path: rule.path, sentence: `the closest rule is ${name}: ${why}`, fix: `in ${name}, ${fix}` }
}

function failingPartsOf(
  policyIndex: PolicyIndex,
  { action, peers, ports, notPorts, subjects, condition }: PolicyRule,
  { peer, portNames }: DirectionRules,
  at: ProtocolAndPort,
): readonly FailingPart[] {
  if (action !== 'allow' || (notPorts?.length ?? 0) + (subjects?.length ?? 0) > 0 || condition !== undefined) return []
  const hasPeer = peers === 'any' || peers.some((one) => matchPeer(policyIndex, one, peer) === 'yes')
  if (ports === 'any' || ports.some((one) => matchesPort(one, at, portNames)))
    return hasPeer ? [] : peers.flatMap((one) => failingPartOfPeer(policyIndex, one, peer) ?? [])
  // Nearly every pod has a rule for DNS, which is not meant for its other calls.
  const isForDns = ports.some((one) => one.kind === 'range' && one.range.from === 53 && one.range.to === 53)
  // Before DNAT, the port of a rule depends on its peer.
  if (!hasPeer || at.port === 0 || at.selectorPort !== undefined || (isForDns && at.port !== 53)) return []
  const wanted = describeProtocolAndPort(at)
  const why = `it matches this peer, but allows only ${describePorts(ports)}`
  return [{ part: 'port', why, fix: `add ${wanted} to the ports` }]
}

function failingPartOfPeer(policyIndex: PolicyIndex, peer: PeerMatch, of: EndpointClass): FailingPart | undefined {
  const dnsName = of.endpoint.kind === 'address' ? of.endpoint.dnsName : undefined
  if (dnsName !== undefined && peer.kind === 'names') return failingPartOfName(peer.names, dnsName)
  if (dnsName !== undefined && peer.kind === 'own') return policyIndex.semantics.failingPartOf?.(peer, of)
  if (of.kind !== 'pod') return undefined
  const failing =
    peer.kind === 'own'
      ? policyIndex.semantics.failingPartOf?.(peer, of)
      : peer.kind === 'pods'
        ? failingSelector(peer, of)
        : undefined
  // A rule that selects other pods by their labels is meant for those.
  return failing?.part === 'label' && matchesSomePod(policyIndex, peer) ? undefined : failing
}

function matchesSomePod(policyIndex: PolicyIndex, peer: PeerMatch): boolean {
  for (const pod of policyIndex.cluster.pods.values())
    if (matchPeer(policyIndex, peer, classOf(policyIndex, { kind: 'pod', pod })) !== 'no') return true
  return false
}

function failingSelector({ namespaces, pods }: PodsMatch, of: EndpointClass): FailingPart | undefined {
  const ofNamespace =
    'name' in namespaces
      ? namespaces.name !== of.namespace &&
        `without a namespaceSelector it matches only pods of namespace ${namespaces.name}`
      : explainMismatch(namespaces.selector, of.namespaceLabels)
  if (matchesSelector(pods, of.labels)) {
    if (!ofNamespace || selectsAll(pods)) return undefined
    const why =
      'name' in namespaces
        ? ofNamespace
        : `its namespaceSelector does not match namespace ${of.namespace}, where ${ofNamespace}`
    return { part: 'namespace', why, fix: `select the namespace with kubernetes.io/metadata.name: ${of.namespace}` }
  }
  const wrong = Object.entries(pods.matchLabels).filter(([key, value]) => of.labels[key] !== value)
  if (ofNamespace || wrong.length > 1) return undefined
  const why = `its podSelector does not match the pod, where ${explainMismatch(pods, of.labels)}`
  return { part: 'label', why, fix: 'correct that label if the rule is meant for this pod' }
}
