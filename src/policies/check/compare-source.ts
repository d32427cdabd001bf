/** Compares the lines of a cluster's files with their policies, and names the connections that differ. */

import { memoize } from '#base/memoize'
import type { Access } from '#policies/access/access'
import { subjectSideOf } from '#policies/access/access'
import { accessSides } from '#policies/access/access-line'
import { beyond, isSameEnd, within } from '#policies/access/beyond'
import type { LineComparison } from '#policies/reconcile/compare-lines'
import { compareLines } from '#policies/reconcile/compare-lines'
import { writtenRulesOf } from '#policies/reconcile/own-policies'
import { settleLines } from '#policies/reconcile/settle-lines'
import type { CompiledNamespace } from '#policies/reconcile/target-of-files'
import { compiledNamespaceOf } from '#policies/reconcile/target-of-files'
import type { Permit } from '#policies/store/permits'
import { wordsOfAccess, workloadsOfStore } from '#policies/store/relate-ends'
import type { Workspace } from '#policies/store/workspace'
import { storeOf } from '#policies/store/workspace'
import type { RuleChanges } from './verdict'

export type ComparedNamespace = CompiledNamespace & {
  readonly comparison: LineComparison
}

/** Compares the lines of each namespace that has the present format with its policies. */
export function compareSource(
  workspace: Workspace,
  today: string,
  namespaces: Iterable<string> = workspace.keys(),
): readonly ComparedNamespace[] {
  const names = [...namespaces]
  const settled = settleLines(workspace, names, today)
  return names.flatMap((namespace) => {
    const compiled = compiledNamespaceOf(settled, namespace)
    return compiled === undefined ? [] : { ...compiled, comparison: comparisonOf(compiled) }
  })
}

export const comparisonOf = memoize(
  ({ target, line, lines }: CompiledNamespace): LineComparison => compareLines(target, line, lines),
)

export function describeDifferences(workspace: Workspace, compared: readonly ComparedNamespace[]): RuleChanges {
  const table = workloadsOfStore(storeOf(workspace))
  const titleOf = (rule: Access): string => wordsOfAccess(table, rule).join(' → ')
  const isCall = ({ facts }: Permit): boolean => facts.by !== 'platform' && facts.lookups === undefined
  const outsideTitleOf = (rule: Access, title: string | undefined): string =>
    (accessSides.some((side) => rule[side].kind === 'range') && title?.replace(' -> ', ' → ')) || titleOf(rule)
  const changes = compared.map(({ comparison: { missing, stale, compiled }, target, lines }) => {
    const kept = writtenRulesOf(target).filter(({ home }) => home.kind !== 'host')
    const opened = beyond(missing, kept).flatMap((rule) =>
      rule.permits
        .filter(isCall)
        .slice(0, 1)
        .map(({ facts }) => outsideTitleOf(rule, facts.title)),
    )
    const lost = new Set(
      beyond(
        stale.map(({ rule }) => rule),
        [...compiled.rules.values()],
      ),
    )
    const closed = stale
      .filter(({ rule }) => lost.has(rule))
      .map(({ rule, marks: [mark] }) => {
        // The line of its comment stays, so the rule has other pods than that says, as after an edit of a selector.
        const isOfPods = accessSides.every((side) => rule[side].kind === 'pods')
        if (
          isOfPods &&
          lines.permits.some(({ facts, direction }) => facts.id === mark?.id && direction === rule.direction)
        )
          return titleOf(rule)
        const title =
          mark?.by === 'pattern' && mark.title ? mark.title.replace(' -> ', ' → ') : outsideTitleOf(rule, mark?.title)
        const side = subjectSideOf(rule)
        // The comment of a group's rule names the member that it was allowed for.
        const isOfGroup = rule.home.kind !== 'workload' && mark?.by !== 'pattern' && mark?.by !== 'baseline'
        const ends = title.split(' → ')
        const own =
          isOfGroup && side === 'client' ? [wordsOfAccess(table, rule)[0], ...ends.slice(1)].join(' → ') : title
        const isNarrowed = [...compiled.rules.values()].some(
          (one) => one.server.kind === 'range' && isSameEnd(one[side], rule[side]) && within([one], [rule]).length > 0,
        )
        return isNarrowed ? `a part of the rule for ${own}` : own
      })
    return { opened, closed }
  })
  const ofDns = compared.filter(lacksDnsRule).map(({ line }) => `${line.name}/* → cluster DNS`)
  return {
    opened: [...[...new Set(changes.flatMap(({ opened }) => opened))].sort(), ...ofDns],
    closed: [...new Set(changes.flatMap(({ closed }) => closed))].sort(),
    defaultDenies: compared.flatMap(({ line, comparison }) =>
      comparison.unclosed.map((direction) => `${direction} of ${line.name}`),
    ),
  }
}

/** A missing default deny is named as a whole. */
function lacksDnsRule({ comparison: { missing, unclosed }, target }: ComparedNamespace): boolean {
  const queries = missing.filter(({ permits }) => permits.some(({ facts }) => facts.by === 'platform'))
  return !unclosed.includes('egress') && beyond(queries, writtenRulesOf(target)).length > 0
}
