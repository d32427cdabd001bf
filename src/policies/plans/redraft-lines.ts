/**
 * An allowed connection can share the rule of a denied one: the selector of their Service, or a handwritten rule.
 * This finds the lines that then need a rule of their own. It adds no access that a line did not have.
 */

import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { denialsAround, isDeniedByUser } from '#policies/decisions/decided-needs'
import { isInDeniedNamespace } from '#policies/decisions/stored-ends'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import type { ListedItem } from '#policies/items/item'
import type { Need, Widening } from '#policies/needs/need'
import { ownersOf } from '#policies/needs/need'
import type { Chosen } from './choose-items'

/** Returns an item for each connection that has a line and works in `before`, and that `after` cuts without denying it. */
export function itemsToRedraft(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { deny, remove }: Chosen,
): readonly ListedItem[] {
  const closed = [...deny, ...remove].filter(({ kind }) => kind === 'denied').flatMap(({ connections }) => connections)
  const [unwanted, ports] = [new Set(closed), new Set(closed.map(({ port }) => port))]
  const isAllowed = (need: Need): boolean =>
    ports.has(need.port) && ownersOf(need).length === 2 && allowedLinesOfNeed(before, need).length > 0
  return [...(unwanted.size === 0 ? [] : before.clusterNeeds.all.values())]
    .filter((need) => !unwanted.has(need) && isAllowed(need) && need.bundle?.widening?.ports === undefined)
    .filter((need) => before.verdictOf(need).kind === 'allowed' && after.verdictOf(need).kind === 'denied')
    .filter((need) => denialsAround(after, need).length === 0 && !isInDeniedNamespace(after, need))
    .flatMap((need) => itemOfNeed(after, need, undefined) ?? [])
}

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
