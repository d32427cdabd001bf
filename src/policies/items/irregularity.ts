/** Tells the usual needs of a namespace from the unusual ones, and the unexplained among those. */

import type { EditScope } from '#policies/assessment/namespace-view'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { type Need, namespacesOf } from '#policies/needs/need'
import { findIrregularity, type Irregularity } from '#policies/needs/routine'

/** `facts` can be the traffic of a whole family, for which `need` stands. */
export function irregularityOf(
  assessed: EditScope & Pick<Assessed, 'needs' | 'period'>,
  need: Need,
  facts = need.facts,
): Irregularity | undefined {
  const isGuest =
    namespacesOf(need).length > 1 && removableObstacles(assessed, need).some(({ direction }) => direction === 'ingress')
  return findIrregularity(assessed, facts === need.facts ? need : { ...need, facts }, isGuest)
}

const unexplainedCodes: ReadonlySet<Irregularity['code'] | undefined> = new Set(['one-day', 'new', 'rare', 'failing'])

/** True for a recorded connection that is new, rare or failing, and that neither a setting nor the record explains. */
export function isUnexplained(
  assessed: EditScope & Pick<Assessed, 'needs' | 'period'>,
  need: Need,
  facts = need.facts,
): boolean {
  if (need.facts.length === 0 || need.reasons.size > 0 || need.group?.isStandard) return false
  return unexplainedCodes.has(irregularityOf(assessed, need, facts)?.code)
}
