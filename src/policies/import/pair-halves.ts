/** Turns the imported rules into connections. Each end keeps exactly its access, so two halves are never intersected. */

import { groupBy } from '#base/group-by'
import { selectsAll } from '#network/policy/evaluate/describe-policy'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access, AccessEnd } from '#policies/access/access'
import { namespaceOfEnd, peerSideOf, podsIn, subjectSideOf } from '#policies/access/access'
import { printAccess } from '#policies/access/access-text'
import { isSameEnd } from '#policies/access/beyond'
import { endsMayOverlap } from '#policies/access/overlap'
import type { PlacedAccess } from '#policies/compile/compiled-rule'
import type { WrittenRule } from '#policies/reconcile/own-policies'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import { deniesByDefault } from '#policies/store/lines/namespace-line'
import type { RuleComparison } from './compare-rules'

/** One client, one server and one port of a line. */
export type ImportedConnection = Access & {
  /** Set if the other end does not admit it, and so must get no rule. */
  readonly only: Direction | undefined
  /** The name that Cilium's DNS proxy passes. */
  readonly lookup: string | undefined
  /** The namespaces whose policies get a rule for it. */
  readonly namespaces: readonly string[]
  readonly sources: readonly WrittenRule[]
}

export type HalvesSetting = {
  /** The namespaces that have a line after the import. */
  readonly lines: ReadonlyMap<string, NamespaceLine>
  /** The rules that Portolan's policies have already. */
  readonly compiled: readonly PlacedAccess[]
  /** The rules for cluster DNS that the `namespace` lines stand for. */
  readonly implied: readonly PlacedAccess[]
  /** The pods that the policies of a direction isolate, whoever wrote them. */
  readonly isolated: (direction: Direction) => readonly AccessEnd[]
  readonly compare: RuleComparison
}

export function pairHalves(rules: readonly WrittenRule[], setting: HalvesSetting): readonly ImportedConnection[] {
  const { compiled, implied, compare } = setting
  // A rule of a policy that stays does not count. A copy of it would bypass its HTTP rule, and outlive it.
  const beyondAdmitted = compare([...rules, ...compiled])
  const halves = compare(implied)(rules).map((rule) => {
    const others = otherHalvesOf(rule, setting)
    const isPlain = others !== undefined && beyondAdmitted(others).length === 0
    return { rule, isPlain, written: isPlain ? [rule, ...others] : [rule] }
  })
  const plain = halves.filter(({ isPlain }) => isPlain)
  const single = halves.filter(({ isPlain }) => !isPlain)
  const lacking = new Set(compare(plain.flatMap(({ written }) => written))(single.map(({ rule }) => rule)))
  const kept = [...plain, ...single.filter(({ rule }) => lacking.has(rule))]
  const keyOf = ({ rule, isPlain }: (typeof kept)[number]): string =>
    `${printAccess(rule)} ${rule.lookup} ${isPlain || rule.direction}`
  return [...groupBy(kept, keyOf).values()].map((same) => {
    const [{ rule, isPlain }] = same
    const subjects = same.flatMap(({ written }) => written).map((half) => half[subjectSideOf(half)])
    return {
      client: rule.client,
      server: rule.server,
      ports: rule.ports,
      only: isPlain ? undefined : rule.direction,
      lookup: rule.lookup,
      namespaces: [...new Set(subjects.flatMap((subject) => namespaceOfEnd(subject) ?? []))],
      sources: same.map((half) => half.rule),
    }
  })
}

/** Returns the rules that a line without `only` has at the other end. It is undefined if no such line is exact there. */
function otherHalvesOf(rule: WrittenRule, { lines, isolated }: HalvesSetting): readonly PlacedAccess[] | undefined {
  const side = peerSideOf(rule)
  const peer = rule[side]
  if (peer.kind !== 'pods') return []
  const direction = rule.direction === 'egress' ? 'ingress' : 'egress'
  const named = namespaceOfEnd(peer)
  // A line has no rule in the namespaces that it selects by their labels.
  if (named === undefined && !selectsAll(peer.namespaces)) return []
  const closed = [...lines.values()].filter(
    (line) => (named ?? line.name) === line.name && deniesByDefault(line, direction),
  )
  // The line would give these pods a rule as soon as their namespace has a line too.
  const isIsolatedByHand = isolated(direction).some(
    (subject) => !closed.some(({ name }) => name === namespaceOfEnd(subject)) && endsMayOverlap(subject, peer),
  )
  const hasFurtherLabels = named !== undefined && !isSameEnd(peer, podsIn(named, peer.pods))
  if (isIsolatedByHand || hasFurtherLabels || rule.lookup !== undefined) return undefined
  return closed.map(({ name }) => ({ ...rule, direction, [side]: podsIn(name, peer.pods) }))
}
