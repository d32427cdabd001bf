/** Compares the lines of a namespace with the rules of Portolan's policies, in both directions. */

import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import { accessIn, directions, peerSideOf, subjectSideOf } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { beyond, within } from '#policies/access/beyond'
import type { Compilation } from '#policies/compile/compile'
import { compile } from '#policies/compile/compile'
import type { CompiledRule, RuleHome } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import { homeOfPermit } from '#policies/compile/permit-forms'
import type { MarkedAccess } from '#policies/files/rule-marks'
import { findMarkedAccess } from '#policies/files/rule-marks'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { hasOwnDefaultDeny } from './namespace-state'
import type { WrittenRule } from './own-policies'
import { beyondRules, rulesOfPolicy, writtenRulesOf } from './own-policies'
import { printedRulesOf } from './rule-digest'
import type { ReconcileTarget } from './target'
import { policiesOfFolder } from './target'

export type LineComparison = {
  readonly compiled: Compilation
  /** The compiled rules that the policies lack. */
  readonly missing: readonly CompiledRule[]
  /** The directions whose default deny is missing. */
  readonly unclosed: readonly Direction[]
  /** The rules that were compiled from a line which has since been changed or deleted. */
  readonly stale: readonly StaleRule[]
  /** The rules without a line that a person may have added or changed. */
  readonly unlisted: readonly WrittenRule[]
  /** Those that no line can express. */
  readonly inexpressible: readonly WrittenRule[]
}

/** `marks` are the decisions that its comment names. A rule for cluster DNS has none. */
export type StaleRule = { readonly rule: WrittenRule; readonly marks: readonly MarkedAccess[] }

export function compareLines(target: ReconcileTarget, line: NamespaceLine, lines: NamespaceLines): LineComparison {
  const unclosed = directions.filter((one) => line[one] === 'closed' && !hasOwnDefaultDeny(target, one))
  return { ...compareRules(target, lines), unclosed }
}

export function compareRules(target: ReconcileTarget, lines: NamespaceLines): Omit<LineComparison, 'unclosed'> {
  const { platform } = target
  const compiled = compile(lines, platform)
  const own = writtenRulesOf(target).filter(({ home }) => home.kind !== 'host')
  const present = new Set(own.map((rule) => keyOfPlaced(rule)))
  const absent = [...compiled.rules].flatMap(([key, rule]) =>
    present.has(key) || rule.home.kind === 'host' ? [] : rule,
  )
  const others = beyond(
    own.filter((rule) => !compiled.rules.has(keyOfPlaced(rule)) && !compiled.covered().has(keyOfPlaced(rule))),
    allowedBy(lines.notes.filter(({ by }) => by === 'accepted')),
  )
  const stale = findStale(target, lines, compiled, others)
  const gone = new Set(stale.map(({ rule }) => rule))
  const missing =
    absent.length === 0
      ? []
      : beyondRules([...own.filter((rule) => !gone.has(rule)), ...hostedRulesOf(target, lines)], platform)(absent)
  const edited = others.filter((rule) => !gone.has(rule))
  const exceeding = edited.length === 0 ? [] : beyondRules([...compiled.rules.values()], platform)(edited)
  const isExpressible = (rule: WrittenRule): boolean =>
    rule[peerSideOf(rule)].kind !== 'other' && rule[subjectSideOf(rule)].kind === 'pods'
  // A rule inside a missing one is what a person has narrowed that one to.
  const narrowed = within(edited, missing)
  return {
    compiled,
    missing: withDnsCopies(missing, absent),
    stale,
    unlisted: [...new Set([...exceeding, ...narrowed])].filter(isExpressible),
    inexpressible: exceeding.filter((rule) => !isExpressible(rule)),
  }
}

/** A line with `in` has its rule in a handwritten policy. While such a rule and its line exist, its access is not missing. */
function hostedRulesOf(target: ReconcileTarget, { permits }: NamespaceLines): readonly WrittenRule[] {
  return within(
    writtenRulesOf(target).filter(({ home }) => home.kind === 'host'),
    permits.filter((permit) => homeOfPermit(permit).kind === 'host'),
  )
}

/** The default deny covers a workload's copy of the DNS rule, which has no permits. A policy that gains egress rules still gets it. */
function withDnsCopies(missing: readonly CompiledRule[], absent: readonly CompiledRule[]): readonly CompiledRule[] {
  const clients = new Set(
    missing.flatMap(({ direction, client }) => (direction === 'egress' ? printAccessEnd(client) : [])),
  )
  const copies = absent.filter(({ permits, client }) => permits.length === 0 && clients.has(printAccessEnd(client)))
  return [...new Set([...missing, ...copies])]
}

export function hasRuleDifferences({ missing, unclosed, stale }: LineComparison): boolean {
  return missing.length + unclosed.length + stale.length > 0
}

/** Returns those of the rules without a line that are denied, or that Portolan has printed, as their digest shows. */
function findStale(
  target: ReconcileTarget,
  { permits, notes }: NamespaceLines,
  compiled: Compilation,
  rules: readonly WrittenRule[],
): readonly StaleRule[] {
  if (rules.length === 0) return []
  const unlisted = new Set(rules)
  const denied = new Set(within(rules, notes.filter(({ verb }) => verb === 'deny').flatMap(accessIn)))
  const queries = permits.filter(({ facts }) => facts.by === 'platform')
  const permitsById = groupBy(permits, ({ facts, direction }) => `${facts.id} ${direction}`)
  return policiesOfFolder(target).flatMap((policy) => {
    const own = rulesOfPolicy(policy).filter((rule) => unlisted.has(rule))
    if (own.length === 0) return []
    const printed = printedRulesOf(target, policy)
    const marksOf = groupBy(findMarkedAccess({ ...target, policies: [policy] }), ({ access }) => access)
    const isStale = ({ rule, marks }: StaleRule): boolean => {
      if (denied.has(rule) || compiled.denied.has(keyOfPlaced(rule))) return true
      // A workload's policy repeats the rule for cluster DNS only while it has egress rules of its own.
      if (rule.home.kind !== 'namespace' && within([rule], queries).length > 0) return true
      const named = marks.flatMap(({ id }) => permitsById.get(`${id} ${rule.direction}`) ?? [])
      // Without digests, only a comment that names a deleted line shows that the rule was compiled.
      if (printed === undefined) return marks.length > 0 && named.length === 0
      const { rulePath, peerPath } = rule.source
      return (printed.has(rulePath) || printed.has(peerPath)) && !isCopied(rule, named)
    }
    return own.map((rule) => ({ rule, marks: marksOf.get(rule.source) ?? [] })).filter(isStale)
  })
}

/** A person who copies a rule to another workload copies its digest too. `named` are the permits of the lines in its comment. */
function isCopied({ home }: WrittenRule, named: readonly Permit[]): boolean {
  const isOfOther = (other: RuleHome): boolean =>
    home.kind === 'workload' && other.kind === 'workload' && other.workload !== home.workload
  return named.length > 0 && named.map(homeOfPermit).every(isOfOther)
}
