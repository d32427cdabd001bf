/** What the comment of a rule says about the traffic and the settings behind its connection. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { printDay } from '#flows/instant'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfAccess, idOfNeed } from '#policies/decisions/ids'
import { countUse } from '#policies/needs/count-use'
import type { ClusterNeeds, Need, Widening } from '#policies/needs/need'

export function evidenceOf(
  { clusterNeeds }: ClusterAssessment,
  need: Need,
  widening: Widening | undefined,
): string | undefined {
  if (idOfAccess(need, widening) === idOfNeed(need)) return describeUse([need]).join('; ')
  // The evidence must not depend on which of the range's connections were decided before.
  return describeUse(needsByRange(clusterNeeds).get(idOfAccess(need, widening)) ?? [need])[0]
}

const maxDeclarations = 3

const needsByRange = memoize(({ all }: ClusterNeeds) =>
  groupBy(
    [...all.values()].filter(({ bundle }) => bundle?.widening !== undefined),
    (need) => idOfAccess(need, need.bundle?.widening),
  ),
)

/** Returns the phrases for a rule's comment. The first element is about the record, and the others name the declarations. */
function describeUse(needs: readonly Need[]): readonly string[] {
  const use = countUse(needs)
  const days = use && [...new Set([printDay(use.firstSeen), printDay(use.lastSeen)])]
  const recorded =
    use && `${pluralize(use.count, 'connection')} ${days?.length === 1 ? 'on' : 'from'} ${days?.join(' to ')}`
  const reasons = [...new Set(needs.flatMap(({ reasons: own }) => [...own]))]
  if (reasons.length > maxDeclarations) reasons.splice(2, reasons.length, `${reasons.length - 2} more declarations`)
  return [recorded ?? 'not recorded', ...reasons]
}
