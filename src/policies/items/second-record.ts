/**
 * A short record under the applied policies tests them, and does not replace the record from which they were written.
 * So it need not show a pod start or a job's run again, for an object that is older than those policies.
 */

import { memoize } from '#base/memoize'
import { parseInstant } from '#flows/instant'
import type { Meta } from '#objects/model/meta'
import { closedToday } from '#policies/assessment/denied-today'
import type { Assessed } from '#policies/assessment/namespace-view'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { lastChangeIn } from '#policies/standing/contradiction'
import { itemId } from '#policies/store/item-id'

export function wasReviewedBefore(assessed: Assessed, owner: PodOwner): boolean {
  return isOlderThanPolicies(assessed, assessed.context.cluster.workloads.get(printOwner(owner))?.meta)
}

export function isOlderThanPolicies(assessed: Assessed, meta: Meta | undefined): boolean {
  const createdAt = parseInstant(meta?.creationTimestamp ?? '')
  if (createdAt === undefined || !isSecondRecord(assessed)) return false
  return createdAt <= lastChangeIn(assessed.today, assessed.namespace)
}

const isSecondRecord = memoize((assessed: Assessed): boolean => {
  const { isBrief, namespace, decisions } = assessed
  const hasAcceptedLength = decisions.acceptances.has(itemId('unseen', namespace, `length ${namespace}`))
  return isBrief && hasAcceptedLength && closedToday(assessed).length > 0
})
