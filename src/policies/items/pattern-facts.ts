/** The facts that relate the connections of an item to patterns. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { patternOfNeed } from '#policies/decisions/pattern-of-need'
import { guaranteeAgainst } from '#policies/decisions/stated-patterns'
import type { Need, Widening } from '#policies/needs/need'
import { distinctValues, type Fact } from './facts'

const maxPatterns = 3

export function guaranteeFacts(
  view: Pick<Assessed, 'decisions' | 'inventory' | 'policyIndex'>,
  needs: readonly Need[],
): readonly Fact[] {
  const facts = needs.flatMap((need): readonly Fact[] => {
    const guarantee = guaranteeAgainst(view, need)?.text
    if (guarantee === undefined) return []
    const exception = patternOfNeed(view.inventory, need) ?? null
    return [{ kind: 'against-guarantee', guarantee, exception: exception === guarantee ? null : exception }]
  })
  return facts.slice(0, maxPatterns)
}

/** It has nothing if the patterns would not be all of the offer. */
export function offeredPatternFacts(
  { inventory }: Pick<Assessed, 'inventory'>,
  needs: readonly Need[],
  widening: Widening | undefined,
): readonly Fact[] {
  if (widening?.peer === undefined && widening?.ports === undefined) return []
  const patterns = distinctValues(needs.flatMap((need) => patternOfNeed(inventory, need, widening) ?? []))
  return patterns.length > maxPatterns ? [] : patterns.map((pattern) => ({ kind: 'offered-pattern', pattern }))
}
