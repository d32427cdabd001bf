/** A denial can take away a rule that other connections have shared. This finds those that get a rule of their own. */

import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { undecidedItems } from '#policies/items/codes/connection-undecided'
import { viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import { outrankedNeedsOf } from '#policies/items/inside-wider'
import type { ListedItem } from '#policies/items/item'
import { statedCallOf } from '#policies/needs/group-calls'
import type { Need, Widening } from '#policies/needs/need'
import { ownersOf } from '#policies/needs/need'
import type { Chosen } from './choose-items'

/** Returns an item for each wanted connection that works in `before`, and no longer in `after`. */
export function itemsOfOthers(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { deny, remove }: Chosen,
): readonly ListedItem[] {
  const closed = [...deny, ...remove].filter(({ kind }) => kind === 'denied')
  const unwanted = new Set([
    ...closed.flatMap(({ connections }) => connections),
    ...deny.flatMap((item) => outrankedNeedsOf(viewOf(before, item.namespace), item)),
  ])
  const ofGroups = new Set(
    deny.filter(({ widening }) => widening === undefined).flatMap((item) => wantedOfGroup(before, item)),
  )
  const ports = new Set([...unwanted].map(({ port }) => port))
  const isWanted = (need: Need): boolean =>
    ofGroups.has(need) ||
    (ports.has(need.port) && ownersOf(need).length === 2 && allowedLinesOfNeed(before, need).length > 0)
  const cut = [...(unwanted.size === 0 ? [] : before.clusterNeeds.all.values())].filter(
    (need) =>
      !unwanted.has(need) &&
      isWanted(need) &&
      before.verdictOf(need).kind === 'allowed' &&
      after.verdictOf(need).kind === 'denied',
  )
  return cut.flatMap((need) => itemOfNeed(after, need, undefined) ?? [])
}

/**
 * Returns the calls that share a group's rule with the item. A rule that only a wait has given allows none of them for good.
 * An undecided call that only passes through the rule stays a question.
 */
function wantedOfGroup(assessment: ClusterAssessment, { connections }: ListedItem): readonly Need[] {
  const needs = [...new Set(connections.flatMap((need) => statedCallOf(need)?.needs ?? []))]
  const isOnlyWaiting = needs
    .flatMap((need) => allowedLinesOfNeed(assessment, need))
    .every(({ verb }) => verb === 'wait')
  return isOnlyWaiting ? [] : needs.filter((need) => !isPassingUndecided(assessment, need))
}

function isPassingUndecided(assessment: ClusterAssessment, need: Need): boolean {
  const view = viewOfNeed(assessment, need)
  return view !== undefined && allowedLinesOfNeed(assessment, need).length === 0 && undecidedNeedsOf(view).has(need)
}

const undecidedNeedsOf = memoize(
  (view: Assessed) => new Set(undecidedItems(view).flatMap(({ connections }) => connections)),
)

/** Returns the item that allows one need, unless it has ended, is denied by the user, or has no reviewed end. */
export function itemOfNeed(
  assessment: ClusterAssessment,
  need: Need,
  widening: Widening | undefined,
): ListedItem | undefined {
  const view = viewOfNeed(assessment, need)
  if (view === undefined || need.obsolete !== undefined || isDeniedByUser(assessment, need)) return undefined
  const { alternative: _, ...item } = deniedItem(view, alone(need))
  return { ...item, namespace: view.namespace, widening }
}
