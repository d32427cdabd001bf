/** What the line of an allowed connection says besides its access: its id, its title and its evidence. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import { printDay } from '#flows/instant'
import type { LineFacts } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idOfAccess, idOfNeed } from '#policies/decisions/ids'
import { nameOfLine } from '#policies/items/chosen-access'
import { countUse } from '#policies/needs/count-use'
import type { ClusterNeeds, Need, Widening } from '#policies/needs/need'

const maxDeclarations = 3

export function factsOfNeed(
  { clusterNeeds, decisions }: ClusterAssessment,
  need: Need,
  widening: Widening | undefined,
): LineFacts {
  const name = nameOfLine(decisions, need, widening)
  if (name.id === idOfNeed(need)) return { ...name, verb: 'allow', by: 'id', seen: describeUse([need]).join('; ') }
  // The evidence must not depend on which of the range's connections were decided before.
  const ofRange = needsByRange(clusterNeeds).get(idOfAccess(need, widening)) ?? [need]
  return { ...name, verb: 'allow', by: 'id', seen: describeUse(ofRange)[0] }
}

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
