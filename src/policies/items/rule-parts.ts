/** Finds the parts of the rules that match a need. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Prefix } from '#base/prefix'
import { dnsPort } from '#flows/identify-peer'
import type { Labels } from '#flows/ip-owner'
import { ciliumPeerOf } from '#network/cilium/policy/compile/rule'
import type { EndpointPair } from '#network/policy/audit/denials'
import { hasPortNumbers } from '#network/policy/audit/evaluate-flow'
import type { EndpointClass } from '#network/policy/evaluate/endpoint'
import { rulesAtPort } from '#network/policy/evaluate/port-match'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { selectRules } from '#network/policy/evaluate/select-rules'
import type { RuleAtPort } from '#network/policy/evaluate/semantics'
import type { CompiledPolicy, Direction, PeerMatch, PolicyRule, PortMatch } from '#network/policy/rules/policy-rule'
import type { Assessed, EditScope } from '#policies/assessment/namespace-view'
import { editableDirections } from '#policies/assessment/namespace-view'
import type { Need } from '#policies/needs/need'
import { isGuessed, ownersOf } from '#policies/needs/need'
import { hopOf, nextPair } from '#policies/standing/judge-need'
import type { ClassifiedUse, Judging } from '#policies/standing/judging'

import type { RulePart } from './item'

export type AllowingRules = { readonly direction: Direction; readonly matched: readonly RuleAtPort[] }

const firstOfEachClass = memoize((uses: readonly ClassifiedUse[]): readonly ClassifiedUse[] => {
  const keyOf = ({ pair }: ClassifiedUse): string =>
    `${pair.source.of.id} ${pair.target.of.id} ${pair.target.via?.address} ${pair.port}`
  return [...groupBy(uses, keyOf).values()].map(([first]) => first)
})

/** The allow rules that match a need in some directions. */
export function allowingRules(
  assessed: Judging & Pick<Assessed, 'verdictOf'>,
  need: Need,
  directions: readonly Direction[],
  more: readonly ClassifiedUse[] = [],
): readonly AllowingRules[] {
  return directions.map((direction) => ({
    direction,
    matched: allowingRulesByPair(assessed, need, direction, more).flat(),
  }))
}

/** The allow rules of each pair of endpoints of a need. Different rules can allow different addresses or ports of one need. */
export function allowingRulesByPair(
  assessed: Judging & Pick<Assessed, 'verdictOf'>,
  need: Need,
  direction: Direction,
  more: readonly ClassifiedUse[] = [],
): readonly (readonly RuleAtPort[])[] {
  const own = assessed.usesOf(need)
  const all = more.length === 0 ? own : [...own, ...more]
  const skipsProbes = all.some(({ isProbe }) => isProbe) && assessed.verdictOf(need).kind === 'exempt'
  const uses = firstOfEachClass(skipsProbes ? all.filter(({ isProbe }) => !isProbe) : all)
  // A flow lacks the name of its job, which the next pod has.
  const hasJob = ownersOf(need).some(({ isScheduled }) => isScheduled)
  const at = (pair: EndpointPair): readonly RuleAtPort[] => {
    const hop = hopOf(assessed.policyIndex, need, pair, direction)
    return rulesAtPort(selectRules(assessed.policyIndex, direction, hop.ends), hop.at).filter(
      ({ rule }) => rule.action === 'allow',
    )
  }
  return uses.map((use) =>
    hasJob ? [...at(use.pair), ...at(nextPair(assessed, use)).filter(({ isCertain }) => isCertain)] : at(use.pair),
  )
}

/** The allow rules that must go to close a need. */
export function rulesToClose(
  assessed: Judging & Pick<Assessed, 'verdictOf'>,
  need: Need,
  directions: readonly Direction[],
  more: readonly ClassifiedUse[] = [],
): readonly AllowingRules[] {
  return allowingRules(assessed, need, directions, more).map(({ direction, matched }) => ({
    direction,
    matched: rulesThatCount(need, matched),
  }))
}

/** Every rule for a DNS name may match a bare address. Such a rule counts only if no other one certainly admits the address. */
export function rulesThatCount(need: Need, matched: readonly RuleAtPort[]): readonly RuleAtPort[] {
  if (need.target.owner !== undefined || need.target.kind === 'name' || isGuessed(need)) return matched
  const certain = matched.filter(({ isCertain }) => isCertain)
  return certain.length > 0 ? certain : matched
}

export function narrowestOf(matched: readonly RuleAtPort[]): readonly RulePart[] {
  return distinct(
    [...groupBy(matched, ({ rule }) => rule).values()].flatMap((same): readonly RulePart[] => {
      const [{ policy, rule }] = same
      const ports = new Set(same.flatMap((one) => one.ports))
      const isShared = rule.ports !== 'any' && ports.size < rule.ports.length
      const paths = new Set(same.flatMap(({ peers }) => peers.map(({ path }) => path)))
      const bystanders = rule.peers === 'any' ? [] : rule.peers.filter(({ path }) => !paths.has(path))
      return isShared
        ? [...ports].map(({ path }) => ({ policy, path, bystanders }))
        : same.flatMap(({ peers }) => peerParts(policy, rule, peers))
    }),
  )
}

/** A pod in a namespace that no rule names. */
export function strangerOf(
  { policyIndex, unlabeledPod: { endpoint, of } }: Pick<Assessed, 'policyIndex' | 'unlabeledPod'>,
  labels: Labels = {},
): EndpointClass {
  if (endpoint.kind !== 'pod') return of
  return classOf(policyIndex, {
    kind: 'pod',
    pod: { ...endpoint.pod, meta: { ...endpoint.pod.meta, namespace: 'any namespace', labels } },
  })
}

/** Returns the path of the rule as it is written. Cilium compiles each of its proxied port groups separately. */
export const pathOfRule = ({ path }: PolicyRule): string => path.replace(/\.(?:toPorts|icmps)\[\d+\]$/, '')
export const keyOfPart = ({ policy, path }: RulePart): string => `${printRef(policy.source.object)} ${path}`

export function peerParts(policy: CompiledPolicy, rule: PolicyRule, peers: readonly PeerMatch[]): readonly RulePart[] {
  return (peers.length === 0 ? [pathOfRule(rule)] : peers.map(({ path }) => path)).map((path) => ({ policy, path }))
}

export function partsOf(rules: readonly AllowingRules[]): readonly RulePart[] {
  return distinct(
    rules.flatMap(({ matched }) => matched.flatMap(({ policy, rule, peers }) => peerParts(policy, rule, peers))),
  )
}

/**
 * True for the ports of DNS, and for a protocol without ports.
 * Flows do not show every DNS query and ping, so a lack of them proves nothing about such a port.
 */
export function isRarelyRecorded(port: PortMatch): boolean {
  return !hasPortNumbers(port.protocol ?? 'TCP') || (port.kind === 'range' && [dnsPort, 5353].includes(port.range.from))
}

export function isNodeEntity(peer: PeerMatch): boolean {
  return peer.kind === 'own' && (peer.entity === 'host' || peer.entity === 'remote-node')
}

export function prefixOf(peer: PeerMatch | undefined): Prefix | undefined {
  const cilium = peer?.kind === 'own' ? ciliumPeerOf(peer) : undefined
  return peer?.kind === 'addresses' ? peer.cidr : cilium?.kind === 'prefix' ? cilium.prefix : undefined
}

/** The address range of a peer. Unlike `prefixOf`, this includes a /0 that Cilium compiles to its world identity. */
export function addressRangeOf(peer: PeerMatch): Prefix | undefined {
  const cilium = peer.kind === 'own' ? ciliumPeerOf(peer) : undefined
  return cilium?.kind === 'labels' ? cilium.cidr : prefixOf(peer)
}

export function distinct(parts: readonly RulePart[]): readonly RulePart[] {
  return [...new Map(parts.map((part) => [keyOfPart(part), part])).values()]
}

/** Returns the narrowest parts of the rules that admit these connections, at each end that a decision may edit. */
export function partsAdmitting(view: Judging & EditScope, connections: readonly Need[]): readonly RulePart[] {
  const rules = connections.flatMap((need) => rulesToClose(view, need, editableDirections(view, need)))
  return narrowestOf(rules.flatMap(({ matched }) => matched))
}
