/** The facts that relate the connections of an item to patterns. */

import { distinctValues } from '#base/distinct-values'
import type { Assessed } from '#policies/assessment/namespace-view'
import { endsOfGroups, patternOfNeed } from '#policies/decisions/pattern-of-need'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import type { Need, Widening } from '#policies/needs/need'
import type { Fact } from './facts'

const maxPatterns = 3

export function guaranteeFacts(view: Assessed, needs: readonly Need[]): readonly Fact[] {
  const facts = needs.flatMap((need): readonly Fact[] => {
    const guarantee = guaranteeAgainst(view, need)?.text
    if (guarantee === undefined) return []
    const exception = patternOfNeed(view.inventory, need, undefined) ?? null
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
