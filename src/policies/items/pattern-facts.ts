/** The facts that relate the connections of an item to patterns. */

import { distinctValues } from '#base/distinct-values'
import { judgeGuarantee } from '#policies/assessment/judge-guarantees'
import type { Assessed } from '#policies/assessment/namespace-view'
import { endsOfGroups, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { guaranteeAgainst, guaranteesAgainstNewPods, isTunnelToWaypoint } from '#policies/decisions/stated-patterns'
import type { Need, Widening } from '#policies/needs/need'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Fact } from './facts'

const maxPatterns = 3

/**
 * Returns the first guarantee for which an edit that allows this need would be refused.
 * A pod that does not exist yet counts only while the files keep the guarantee.
 */
export function guaranteeAgainstRule(view: Assessed, need: Need): StatedPattern | undefined {
  const isKept = (guarantee: StatedPattern): boolean =>
    judgeGuarantee(view.assessment, guarantee, [['files', view.policyIndex]]).kind !== 'violated'
  return guaranteeAgainst(view, need) ?? guaranteesAgainstNewPods(view, need).find(isKept)
}

export function guaranteeFacts(view: Assessed, needs: readonly Need[]): readonly Fact[] {
  const facts = needs.flatMap((need): readonly Fact[] => {
    const guarantee = guaranteeAgainstRule(view, need)?.text
    if (guarantee === undefined) return []
    const isForNewPod = guaranteeAgainst(view, need) === undefined
    const carried = isForNewPod && isTunnelToWaypoint(need) ? { ports: { from: 1, to: 65_535 } } : undefined
    const exception = patternOfNeed(view.inventory, need, carried) ?? null
    if (isForNewPod) return [{ kind: 'new-pod-against-guarantee', guarantee, exception }]
    return [{ kind: 'against-guarantee', guarantee, exception: exception === guarantee ? null : exception }]
  })
  return facts.slice(0, maxPatterns)
}

/** Returns the patterns of a wide offer as facts, or nothing if there are too many to list them all. */
export function offeredPatternFacts(
  { inventory, namedGroupsOf }: Pick<Assessed, 'inventory' | 'namedGroupsOf'>,
  needs: readonly Need[],
  widening: Widening | undefined,
): readonly Fact[] {
  if (widening?.peer === undefined && widening?.ports === undefined) return []
  const patterns = distinctValues(
    needs.flatMap((need) => patternOfNeed(inventory, need, widening, endsOfGroups(namedGroupsOf(need))) ?? []),
  )
  return patterns.length > maxPatterns ? [] : patterns.map((pattern) => ({ kind: 'offered-pattern', pattern }))
}
