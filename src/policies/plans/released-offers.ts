/** The ids under which 0.9.0 offered one connection for all pods with some labels. Each still stores its pattern. */

import { distinctValues } from '#base/distinct-values'
import { groupBy } from '#base/group-by'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { mergedKeysOf } from '#policies/decisions/ids'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import type { Item } from '#policies/items/item'
import { labelOffers, patternsOfNeed } from '#policies/items/pattern-offer'
import { theInternet } from '#policies/needs/address-ranges'
import { lastingRangeOf } from '#policies/needs/lasting-range'
import { type GroupCall, homeOf, type Side, sides } from '#policies/needs/need'
import type { PatternEnd } from '#policies/patterns/pattern'
import { labelsOfProgram, labelsOfVersions } from '#policies/record/choose-labels'
import { selectorOfLabels } from '#policies/record/required-labels'
import { isValidSelector, type PodInventory } from '#policies/record/select-pods'
import { itemId } from '#policies/store/item-id'

/** Returns the offers with these ids, which no review lists any more. */
export function releasedOffers(assessment: ClusterAssessment, ids: readonly string[]): readonly Item[] {
  const { inventory, clusterNeeds } = assessment
  const calls = new Set([...clusterNeeds.all.values()].flatMap(({ groupCall }) => groupCall ?? []))
  return [...calls].flatMap((call) => {
    const needs = call.needs.filter((need) => assessment.standingOf(need) === 'denied')
    const view = needs[0] && viewOfNeed(assessment, needs[0])
    if (view === undefined) return []
    const [sources = [], targets = []] = sides.map((side) => formerEnds(inventory, call, side))
    const pairs = sources.flatMap((source) => targets.map((target) => ({ source, target }))).slice(0, -1)
    return [...groupBy(needs, ({ port }) => port).values()].flatMap((same) => {
      const [need] = same
      const item = { ...deniedItem(view, alone(need)), members: same.map((one) => deniedItem(view, alone(one))) }
      const outside = need.target.owner === undefined ? [theInternet, lastingRangeOf(inventory, need)] : []
      const offers = [...new Set([undefined, need.bundle?.widening, ...outside])].flatMap((widening) =>
        pairs.flatMap((ends) => labelOffers(item, patternsOfNeed(view, need, widening, ends), [])),
      )
      // The connection of merged workloads had the labels that they share.
      const merged = mergedKeysOf(need).flatMap((key) =>
        offers.slice(0, 1).map((offer) => ({ ...offer, id: itemId('denied', homeOf(need), key) })),
      )
      return [...offers, ...merged].filter(({ id }) => ids.includes(id))
    })
  })
}

/** Returns the labels that an offer can have had at one end. The last stands for the end itself. */
function formerEnds(
  inventory: PodInventory,
  { groups, needs }: GroupCall,
  side: Side,
): readonly (PatternEnd | undefined)[] {
  const group = groups[side]
  const [first, ...others] = new Set(needs.flatMap((need) => need[side].owner ?? []))
  if (group === undefined || first === undefined) return [undefined]
  const members = [first, ...others] as const
  const choices = [group.labels, labelsOfProgram(inventory, members), labelsOfVersions(inventory, members)]
  const ends = choices.flatMap((labels) =>
    labels && isValidSelector(selectorOfLabels(labels))
      ? ({ kind: 'labels', namespace: group.namespace, labels } as const)
      : [],
  )
  return [...distinctValues(ends), undefined]
}
