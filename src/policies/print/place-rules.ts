/** Finds the policy for each new rule. A policy is never renamed, because `kubectl apply` would leave the old one. */

import { getOrAdd } from '#base/get-or-add'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import { subjectSideOf } from '#policies/access/access'
import type { EditablePolicy } from '#policies/access/access-of'
import { subjectOfPolicy } from '#policies/access/access-of'
import { printAccessEnd } from '#policies/access/access-text'
import type { CompiledRule } from '#policies/compile/compiled-rule'
import { generatedPoliciesOf } from '#policies/reconcile/generated-policies'
import { homeOfPolicy, isDefaultDeny, rulesOfPolicy } from '#policies/reconcile/own-policies'
import { kindOfRule } from '#policies/reconcile/policy-kinds'
import type { PrintedKind, ReconcileTarget } from '#policies/reconcile/target'
import { fitInOnePolicy, namesOfRules } from './pack-names'

export type PlacedRules = {
  readonly byPolicy: ReadonlyMap<EditablePolicy, readonly CompiledRule[]>
  /** The rules for every pod that go into a new default deny. */
  readonly byDefaultDeny: readonly CompiledRule[]
  readonly unplaced: readonly CompiledRule[]
}

/** Rules that share a policy. */
type RulesOfPolicy = { readonly kind: PrintedKind; readonly rules: readonly [CompiledRule, ...CompiledRule[]] }

/** `closes` are the directions that get a default deny. */
export function placeRules(
  view: ReconcileTarget,
  rules: readonly CompiledRule[],
  closes: readonly Direction[],
): PlacedRules {
  const byPolicy = new Map<EditablePolicy, CompiledRule[]>()
  const [byDefaultDeny, unplaced]: [CompiledRule[], CompiledRule[]] = [[], []]
  for (const group of groupByPolicy(view, rules)) {
    const [{ home, direction }] = group.rules
    const host = findHost(view, group)
    if (home.kind === 'namespace' && closes.includes(direction) && group.kind === view.kind)
      byDefaultDeny.push(...group.rules)
    else if (host === undefined) unplaced.push(...group.rules)
    else getOrAdd(byPolicy, host, (): CompiledRule[] => []).push(...group.rules)
  }
  return { byPolicy, byDefaultDeny, unplaced }
}

/** Returns the groups in one order, so that two policies with one name get their suffixes in the same way. */
export function groupByPolicy(view: ReconcileTarget, rules: readonly CompiledRule[]): readonly RulesOfPolicy[] {
  if (rules.length === 0) return []
  const kindOf = (rule: CompiledRule): PrintedKind => kindOfRule(view, rule)
  const keyOf = (rule: CompiledRule): string => {
    const { home, direction } = rule
    const subject = printAccessEnd(rule[subjectSideOf(rule)])
    return [subject, home.kind, nameOfKind(kindOf(rule)), home.kind === 'workload' ? '' : direction].join(' ')
  }
  return [...groupBy(rules, keyOf)]
    .sort(([first], [second]) => compareText(first, second))
    .map(([, same]) => ({ kind: kindOf(same[0]), rules: same }))
}

function nameOfKind(kind: PrintedKind): string {
  return typeof kind === 'string' ? kind : kind.kind.toLowerCase()
}

function findHost(view: ReconcileTarget, { kind, rules }: RulesOfPolicy): EditablePolicy | undefined {
  const [rule] = rules
  const hosts = hostsBySubject(view).get(`${rule.home.kind} ${printAccessEnd(rule[subjectSideOf(rule)])}`) ?? []
  return hosts.find((policy) => {
    if (policy.meta.kind.toLowerCase() !== nameOfKind(kind)) return false
    if (rule.home.kind !== 'workload' && !view.surroundings.isolatedBy(policy).includes(rule.direction)) return false
    return (
      typeof kind === 'string' ||
      fitInOnePolicy(view.surroundings, kind, namesOfRules([...rulesOfPolicy(policy), ...rules]))
    )
  })
}

/** Portolan's policies that can take a rule. The default deny comes first. */
const hostsBySubject = memoize((view: ReconcileTarget): ReadonlyMap<string | undefined, readonly EditablePolicy[]> => {
  const policies = (view.parsed.templated.length === 0 ? generatedPoliciesOf(view) : []).toSorted(
    (a, b) => Number(isDefaultDeny(b)) - Number(isDefaultDeny(a)) || compareText(a.meta.name, b.meta.name),
  )
  return groupBy(policies, (policy) => {
    const subject = subjectOfPolicy(policy)
    return subject && `${homeOfPolicy(policy, subject).kind} ${printAccessEnd(subject)}`
  })
})
