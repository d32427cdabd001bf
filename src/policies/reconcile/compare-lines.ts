/** Compares the lines of a namespace with the rules of Portolan's policies, in both directions. */

import { groupBy } from '#base/group-by'
import type { Direction } from '#network/policy/rules/policy-rule'
import { accessIn, directions, peerSideOf, subjectSideOf } from '#policies/access/access'
import { allowedBy } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { beyond, within } from '#policies/access/beyond'
import type { Compilation } from '#policies/compile/compile'
import { compile } from '#policies/compile/compile'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { keyOfPlaced } from '#policies/compile/compiled-rule'
import type { MarkedAccess } from '#policies/files/older-rules'
import { findMarkedAccess } from '#policies/files/older-rules'
import type { NamespaceLine } from '#policies/store/lines/namespace-line'
import type { NamespaceLines, Permit } from '#policies/store/permits'
import { linesOfPermits } from '#policies/store/permits'
import { hasOwnDefaultDeny } from './namespace-state'
import type { WrittenRule } from './own-policies'
import { beyondRules, rulesOfPolicy, writtenRulesOf } from './own-policies'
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
  /** The rules without a line that a person may have added. */
  readonly unlisted: readonly WrittenRule[]
  /** Those that no line can express. */
  readonly inexpressible: readonly WrittenRule[]
}

/** `marks` are the decisions that its comment names. A rule for cluster DNS has none. */
export type StaleRule = { readonly rule: WrittenRule; readonly marks: readonly MarkedAccess[] }

/** `stored` are the lines before a typed or deleted group, or an answer, was applied to them. */
export function compareLines(
  target: ReconcileTarget,
  line: NamespaceLine,
  lines: NamespaceLines,
  stored = lines,
): LineComparison {
  const compiled = compile(lines, target.platform)
  const own = writtenRulesOf(target).filter(({ home }) => home.kind !== 'host')
  const present = new Set(own.map((rule) => keyOfPlaced(rule)))
  const absent = [...compiled.rules].flatMap(([key, rule]) =>
    present.has(key) || rule.home.kind === 'host' ? [] : rule,
  )
  const others = own.filter(
    (rule) => !compiled.rules.has(keyOfPlaced(rule)) && !compiled.covered.has(keyOfPlaced(rule)),
  )
  const { stale, unknown } = splitByComment(target, { compiled, lines, stored, absent }, others)
  const gone = new Set(stale.map(({ rule }) => rule))
  const accepted = allowedBy(lines.notes.filter(({ by }) => by === 'accepted'))
  const exceeding = beyond(beyondRules([...compiled.rules.values()], target.platform)(unknown), accepted)
  const isExpressible = (rule: WrittenRule): boolean =>
    rule[peerSideOf(rule)].kind !== 'other' && rule[subjectSideOf(rule)].kind === 'pods'
  return {
    compiled,
    missing: withDnsCopies(
      beyondRules(
        own.filter((rule) => !gone.has(rule)),
        target.platform,
      )(absent),
      absent,
    ),
    unclosed: directions.filter((direction) => line[direction] === 'closed' && !hasOwnDefaultDeny(target, direction)),
    stale,
    unlisted: exceeding.filter(isExpressible),
    inexpressible: exceeding.filter((rule) => !isExpressible(rule)),
  }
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

type ComparedLines = {
  readonly compiled: Compilation
  readonly lines: NamespaceLines
  readonly stored: NamespaceLines
  readonly absent: readonly CompiledRule[]
}

/** Only its comment tells the rule of a deleted line from one that a person has added. */
function splitByComment(
  target: ReconcileTarget,
  { compiled, lines, stored, absent }: ComparedLines,
  rules: readonly WrittenRule[],
): { readonly stale: readonly StaleRule[]; readonly unknown: readonly WrittenRule[] } {
  if (rules.length === 0) return { stale: [], unknown: [] }
  const policies = policiesOfFolder(target).filter((policy) =>
    rulesOfPolicy(policy).some((rule) => rules.includes(rule)),
  )
  const marksOf = groupBy(findMarkedAccess({ ...target, policies }), ({ access }) => access)
  const idsOf = (own: readonly Permit[]): ReadonlySet<string> =>
    new Set(own.map(({ facts, direction }) => `${facts.id} ${direction}`))
  const [allowed, changed] = [idsOf(lines.permits), idsOf(absent.flatMap(({ permits }) => permits))]
  const queries = lines.permits.filter(({ facts }) => facts.by === 'platform')
  const accepted = allowedBy(lines.notes.filter(({ by }) => by === 'accepted'))
  const denied = lines.notes.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
  const former = compile(stored, target.platform).rules
  const isStale = (rule: WrittenRule): boolean => {
    if (within([rule], accepted).length > 0) return false
    if (compiled.denied.has(keyOfPlaced(rule)) || within([rule], denied).length > 0) return true
    if (former.has(keyOfPlaced(rule))) return true
    const marks = marksOf.get(rule.source) ?? []
    // A workload's policy repeats the rule for cluster DNS only while it has egress rules of its own.
    if (marks.length === 0) return rule.home.kind !== 'namespace' && within([rule], queries).length > 0
    // A person who copies a rule copies its comment too. The line of that comment then still has its own rule.
    const isCopy = marks.map(({ id }) => `${id} ${rule.direction}`).some((key) => allowed.has(key) && !changed.has(key))
    return !isCopy || isFormerRuleOf(rule, marks, lines)
  }
  const stale = rules.filter(isStale)
  return {
    stale: stale.map((rule) => ({ rule, marks: marksOf.get(rule.source) ?? [] })),
    unknown: rules.filter((rule) => !stale.includes(rule)),
  }
}

/** True if the rule lies inside the line that its comment names, as after a denial or a group was deleted or typed. */
function isFormerRuleOf(rule: WrittenRule, marks: readonly MarkedAccess[], { permits }: NamespaceLines): boolean {
  const own = permits.filter(({ facts }) => marks.some(({ id }) => id === facts.id))
  return within([rule], allowedBy(linesOfPermits(own))).length > 0
}
