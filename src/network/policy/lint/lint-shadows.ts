/** Finds rules without effect: those that another rule covers, and those that an earlier rule shadows. */

import { type Finding, printRef } from '#base/finding'
import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { CompiledPolicy, PolicyRule } from '#network/policy/rules/policy-rule'
import { lintFinding } from '../findings'
import { coversRule, coversSubject } from './covers'
import type { LintContext } from './lint-context'

export type RuleInPolicy = { readonly policy: CompiledPolicy; readonly rule: PolicyRule }

/** A removable rule and the reason. `isolation` names a policy that decides connections before they reach the rule's tier. */
export type IneffectiveRule = RuleInPolicy & {
  readonly because: RuleInPolicy | { readonly isolation: CompiledPolicy }
  readonly isShadowed: boolean
}

export function lintShadowedRules(context: LintContext): readonly Finding[] {
  return findIneffectiveRules(context)
    .filter((one) => !keepsOwnDns(one))
    .map(({ policy, rule, because, isShadowed }) => {
      const isIsolated = 'isolation' in because
      const where = isIsolated
        ? printRef(because.isolation.source.object)
        : because.policy === policy
          ? because.rule.path
          : `${printRef(because.policy.source.object)} ${because.rule.path}`
      const message = isIsolated
        ? `${where} isolates the pods, so no connection reaches this rule`
        : isShadowed
          ? `${where} takes precedence for all of this rule’s traffic, and ${pastOf(because.rule)} it`
          : `${where} ${pastOf(because.rule)} all of this rule’s traffic`
      const hint = isShadowed ? 'delete the rule, or put it before the other' : 'delete the rule'
      const code = isShadowed ? 'policy.shadowed-rule' : 'policy.redundant-rule'
      return lintFinding(code, policy.source, { message, path: rule.path, hint })
    })
}

/** A policy that closes egress cuts off DNS if it is applied before the one that allows DNS, unless it repeats that rule. */
function keepsOwnDns({ policy, rule: { ports }, because, isShadowed }: IneffectiveRule): boolean {
  const isDns =
    ports !== 'any' &&
    ports.every(
      (port) => port.kind === 'range' && [53, 5353].includes(port.range.to) && port.range.from === port.range.to,
    )
  return isDns && !isShadowed && policy.direction === 'egress' && 'policy' in because && because.policy !== policy
}

function pastOf({ action }: PolicyRule): string {
  return { allow: 'allows', deny: 'denies', pass: 'passes on' }[action]
}

/** Reports only what holds for any set of pods. A rule that is covered only by a combination of rules is not detected. */
export function findIneffectiveRules({ policyIndex }: Pick<LintContext, 'policyIndex'>): readonly IneffectiveRule[] {
  return (['ingress', 'egress'] as const).flatMap((direction) => {
    const policies = policyIndex.policies.filter((policy) => policy.direction === direction)
    const rules = policies.flatMap((policy) => policy.rules.map((rule): RuleInPolicy => ({ policy, rule })))
    const index = indexBySubject(rules)
    const isTiered = policyIndex.semantics.hasTiers
    return rules.flatMap((one, place) => {
      const find = one.policy.orderedTier === undefined ? idleInTiers : idleInOrder
      const found = isTiered ? find(one, { place, rules, index, policies }) : idleInCilium(one, { place, index })
      return found === undefined ? [] : [found]
    })
  })
}

type Indexed = RuleInPolicy & { readonly place: number }
type Setting = {
  readonly place: number
  readonly rules: readonly RuleInPolicy[]
  readonly index: (policy: CompiledPolicy) => readonly Indexed[]
  readonly policies: readonly CompiledPolicy[]
}

/** Returns a lookup, cached by subject, of the rules whose subject includes that of a policy. */
function indexBySubject(rules: readonly RuleInPolicy[]): (policy: CompiledPolicy) => readonly Indexed[] {
  const bySubject = new Map<string, readonly Indexed[]>()
  const placed = rules.map(({ policy, rule }, place): Indexed => ({ policy, rule, place }))
  const byNamespace = groupBy(placed, ({ policy }) => namespaceOfSubject(policy))
  const candidatesIn = (namespace: string | undefined): readonly Indexed[] =>
    namespace === undefined ? placed : [namespace, undefined].flatMap((name) => byNamespace.get(name) ?? [])
  return memoize((policy: CompiledPolicy) =>
    getOrAdd(bySubject, JSON.stringify({ ...policy.subject, path: '', detail: '' }), () =>
      candidatesIn(namespaceOfSubject(policy))
        .filter((other) => coversSubject(other.policy.subject, policy.subject))
        .sort((a, b) => a.place - b.place),
    ),
  )
}

function namespaceOfSubject({ subject }: CompiledPolicy): string | undefined {
  return subject.kind === 'pods' && 'name' in subject.namespaces ? subject.namespaces.name : undefined
}

function idleInTiers(one: RuleInPolicy, setting: Setting): IneffectiveRule | undefined {
  const { policy, rule } = one
  const others = setting.index(policy)
  if (policy.tier === 'normal') {
    const twin = others.find((other) => other.policy.tier === 'normal' && supersedes(other, one, setting.place))
    if (twin !== undefined) return { ...one, because: twin, isShadowed: false }
  }
  const before = others.find((other) => goesBefore(other, one, setting))
  if (before !== undefined) {
    return { ...one, because: before, isShadowed: before.rule.action !== rule.action }
  }
  if (policy.tier !== 'baseline') return undefined
  const isolation = setting.policies.find(
    (other) => other.tier === 'normal' && other.isolates && coversSubject(other.subject, policy.subject),
  )
  return isolation === undefined ? undefined : { ...one, because: { isolation }, isShadowed: true }
}

/** For engines that order all rules: a rule has no effect if an earlier one covers it and no Pass rule can skip that one. */
function idleInOrder(one: RuleInPolicy, { place, rules, index }: Setting): IneffectiveRule | undefined {
  const tierOf = ({ policy: { orderedTier } }: RuleInPolicy): string => `${orderedTier?.stage} ${orderedTier?.name}`
  const isReached = (other: Indexed): boolean =>
    [one, other].every(({ policy }) => policy.orderedTier?.defaultAction !== 'unknown') &&
    !rules.some((third, at) => at <= other.place && third.rule.action === 'pass' && tierOf(third) === tierOf(other))
  const before = index(one.policy).find(
    (other) =>
      other.place < place &&
      coversRule(other.rule, one.rule) &&
      (other.policy !== one.policy || other.rule.path !== one.rule.path) &&
      (tierOf(other) === tierOf(one) || isReached(other)),
  )
  return before && { ...one, because: before, isShadowed: before.rule.action !== one.rule.action }
}

/** Of two equivalent rules, the later one is reported. */
function supersedes(other: Indexed, one: RuleInPolicy, place: number): boolean {
  if (other.place === place || other.rule.action !== one.rule.action || !coversRule(other.rule, one.rule)) return false
  return (
    other.place < place ||
    !(coversRule(one.rule, other.rule) && coversSubject(one.policy.subject, other.policy.subject))
  )
}

const rank = { admin: 0, normal: 1, baseline: 2 } as const

/** True when `other` always decides first. A Pass rule shadows only its own tier, because evaluation continues in the next. */
function goesBefore(other: Indexed, one: RuleInPolicy, { rules }: Setting): boolean {
  if (other.policy.tier === 'normal' || !isEarlier(other, one) || !coversRule(other.rule, one.rule)) return false
  if (other.policy.tier === one.policy.tier) return true
  const passes = rules.some(
    (third) => third.policy.tier === other.policy.tier && third.rule.action === 'pass' && !isEarlier(other, third),
  )
  return other.rule.action !== 'pass' && !passes
}

/** The order of policies with equal priority is undefined. */
function isEarlier(other: RuleInPolicy, one: RuleInPolicy): boolean {
  if (other.policy === one.policy) return other.policy.rules.indexOf(other.rule) < one.policy.rules.indexOf(one.rule)
  if (other.policy.tier !== one.policy.tier) return rank[other.policy.tier] < rank[one.policy.tier]
  return other.policy.tier !== 'normal' && other.policy.priority < one.policy.priority
}

/**
 * In Cilium, deny rules take precedence regardless of order. Allow rules that match the same traffic can still differ in
 * L7 or authentication settings.
 */
function idleInCilium(
  one: RuleInPolicy,
  { place, index }: Pick<Setting, 'place' | 'index'>,
): IneffectiveRule | undefined {
  if (one.policy.tier !== 'normal' || one.rule.consequences !== undefined) return undefined
  const others = index(one.policy).filter(
    ({ policy, rule }) => policy.tier === 'normal' && rule.consequences === undefined,
  )
  const denial = others.find(({ rule }) => rule.action === 'deny' && coversRule(rule, one.rule))
  if (denial !== undefined && one.rule.action === 'allow') return { ...one, because: denial, isShadowed: true }
  const twin = others.find((other) => supersedes(other, one, place))
  return twin === undefined ? undefined : { ...one, because: twin, isShadowed: false }
}
