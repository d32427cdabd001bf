/** Builds the items that give allowed connections their rules back, after an edit has removed the rule that they shared. */

import { admitsAnyClient } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { linesOfWait } from '#policies/decisions/stored-ends'
import { deniedItem } from '#policies/items/codes/connection-denied'
import { viewOfNeed } from '#policies/items/group-access'
import { alone } from '#policies/items/group-needs'
import type { ListedItem } from '#policies/items/item'
import { statedCallOf } from '#policies/needs/group-calls'
import type { Need, Widening } from '#policies/needs/need'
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
 * That is the rule of their group, or the rule for every client of a waiting entrance.
 */
export function itemsOfOtherClients(
  before: ClusterAssessment,
  after: ClusterAssessment,
  { deny, remove }: Chosen,
): readonly ListedItem[] {
  const unwanted = new Set([...deny, ...remove].flatMap(({ connections }) => connections))
  const denied = deny.filter(({ widening }) => widening === undefined).flatMap(({ connections }) => connections)
  const ofMembers = denied.flatMap((need) => statedCallOf(need)?.needs ?? [])
  const behindWaits = [...deny, ...remove].flatMap((item) => allowedBehindWait(before, item))
  const others = [...new Set([...ofMembers, ...behindWaits])].filter(
    (need) =>
      !unwanted.has(need) && before.verdictOf(need).kind === 'allowed' && after.verdictOf(need).kind === 'denied',
  )
  return others.flatMap((need) => itemToAllowAgain(after, need, undefined) ?? [])
}

/** Returns the stored connections of pods to the server of a wait for every client. They have needed no ingress rule so far. */
function allowedBehindWait(assessment: ClusterAssessment, { id, connections }: ListedItem): readonly Need[] {
  if (!linesOfWait(assessment.decisions, id).some(admitsAnyClient)) return []
  return [...assessment.clusterNeeds.all.values()].filter(
    (need) =>
      need.source.owner !== undefined &&
      connections.some(({ target, port }) => target.key === need.target.key && port === need.port) &&
      allowedLinesOfNeed(assessment, need).length > 0,
  )
}
