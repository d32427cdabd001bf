/** Tells the usual needs of a namespace from the unusual ones, and the unexplained among those. */

import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { trafficOfGroup } from '#policies/needs/group-calls'
import { isDeclared, isRecorded, type Need, namespacesOf } from '#policies/needs/need'
import { findIrregularity, type Irregularity, lacksExplanation } from '#policies/needs/routine'
import { isStated } from '#policies/record/pod-groups'

/**
 * Returns the reason why a need is not usual, if there is one.
 * `facts` can be the traffic of a whole range, for which `need` stands. A new member of a stated group has the group's routine.
 */
export function irregularityOf(
  assessed: EditScope & Pick<Assessed, 'needs' | 'period'>,
  need: Need,
  facts = need.facts,
): Irregularity | undefined {
  const isFromOtherNamespace =
    namespacesOf(need).length > 1 && removableObstacles(assessed, need).some(({ direction }) => direction === 'ingress')
  const own = findIrregularity(assessed, facts === need.facts ? need : { ...need, facts }, isFromOtherNamespace)
  const isOfStatedGroups = own !== undefined && Object.values(need.groupCall?.groups ?? {}).every(isStated)
  const ofGroup = isOfStatedGroups && trafficOfGroup(assessed.clusterNeeds, need)
  return ofGroup ? findIrregularity(assessed, { ...need, facts: ofGroup }, isFromOtherNamespace) : own
}

/** True for a recorded connection that is new, rare or failing, and that neither a setting nor the record explains. */
export function isUnexplained(
  assessed: EditScope & Pick<Assessed, 'needs' | 'period'>,
  need: Need,
  facts = need.facts,
): boolean {
  if (!isRecorded(need) || isDeclared(need) || need.bundle?.isStandard) return false
  return lacksExplanation(irregularityOf(assessed, need, facts))
}
