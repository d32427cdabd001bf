/** Tells the usual needs of a namespace from the unusual ones, and the unexplained among those. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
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

/**
 * Returns one need for each workload of a range, with all of its traffic there. Each address or port of a changing group is new
 * or rare by itself, and only their sum shows whether the workload has always made such calls.
 */
export function unitsOfRange(needs: readonly Need[]): ReadonlyMap<Need, Need['facts']> {
  // The pods of such a range replace each other too.
  const isOfNamespaces = needs[0]?.bundle?.widening?.peer?.kind === 'pods'
  const recorded = needs.filter(isRecorded)
  const units = groupBy(recorded, ({ source }) => (isOfNamespaces ? undefined : source.owner))
  return new Map(
    [...units.values()].map((same) => [same.find(isDeclared) ?? same[0], same.flatMap(({ facts }) => facts)]),
  )
}

/** Returns a test for the needs of a range whose traffic is explained as a whole, as the item of that range shows it. */
export const explainedRangeTest = memoize((assessed: EditScope & Pick<Assessed, 'needs' | 'period'>) => {
  const ranges = groupBy(
    assessed.needs.filter(({ bundle }) => bundle?.widening !== undefined),
    ({ bundle }) => bundle?.key,
  )
  const isExplained = memoize((needs: readonly Need[]): boolean =>
    [...unitsOfRange(needs)].every(([unit, facts]) => !isUnexplained(assessed, unit, facts)),
  )
  return ({ bundle }: Need): boolean => {
    const range = bundle && ranges.get(bundle.key)
    return range !== undefined && isExplained(range)
  }
})
