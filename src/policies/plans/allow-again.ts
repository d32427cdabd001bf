/** Builds the items that give allowed connections their rules back, after an edit has removed the rule that they shared. */

import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import type { Item, ListedItem } from '#policies/items/item'
import { wasAllowed } from '#policies/items/was-allowed'
import { statedCallOf } from '#policies/needs/group-calls'
import { keyOfServerPort, type Need, type Widening } from '#policies/needs/need'
import type { Chosen } from './choose-items'

/** Returns the item that allows one need, unless it has ended, is denied by the user, or has no reviewed end. */
export function itemToAllowAgain(
  assessment: ClusterAssessment,
  need: Need,
  widening: Widening | undefined,
): ListedItem | undefined {
  const view = viewOfNeed(assessment, need)
  if (view === undefined || need.obsolete !== undefined || isDeniedByUser(assessment, need)) return undefined
  const { alternative: _, ...item } = deniedItem(view, alone(need))
  return { ...item, namespace: view.namespace, widening }
}

/**
 * Returns the items for the wanted connections that lose a shared rule, because another connection is denied.
 * That is the rule of their group, or an entrance's rule for every client.
 */
export function itemsOfOtherClients(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { deny, remove }: Chosen,
): readonly ListedItem[] {
  const unwanted = new Set([...deny, ...remove].flatMap(({ connections }) => connections))
  const ofMembers = deny.filter(({ widening }) => widening === undefined).flatMap((item) => wantedOfGroup(before, item))
  const ofEntrances = [...before.clusterNeeds.all.values()]
    .filter(sharesEntranceWith([...deny, ...remove]))
    .filter((need) => need.source.owner !== undefined && allowedLinesOfNeed(before, need).length > 0)
  const others = [...new Set([...ofMembers, ...ofEntrances])].filter(
    (need) =>
      !unwanted.has(need) && before.verdictOf(need).kind === 'allowed' && after.verdictOf(need).kind === 'denied',
  )
  return others.flatMap((need) => itemToAllowAgain(after, need, undefined) ?? [])
}

/** Returns the calls that share a group's rule with the item. A rule that only a wait has written allows none of them for good. */
function wantedOfGroup(assessment: ClusterAssessment, { id, connections }: ListedItem): readonly Need[] {
  const needs = [...new Set(connections.flatMap((need) => statedCallOf(need)?.needs ?? []))]
  const isOnlyWaiting =
    linesOfWait(assessment.decisions, id).some(({ groups }) => groups?.length) &&
    needs.flatMap((need) => allowedLinesOfNeed(assessment, need)).every(({ verb }) => verb === 'wait')
  return isOnlyWaiting ? needs.filter((need) => wasAllowed(assessment, need)) : needs
}

/** Returns a test for the calls to a port that one of these items opens to every client. They need no ingress rule of their own. */
export function sharesEntranceWith(items: readonly Item[]): (need: Need) => boolean {
  const entrances = items.flatMap(({ connections }) => connections).filter(({ source }) => source.role === 'any-client')
  const ports = new Set(entrances.map(keyOfServerPort))
  return (need) => ports.has(keyOfServerPort(need))
}
