/** Tells the next server of a crawler from the first servers of a client that has only begun to call many. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Assessed } from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { periodOf } from '#policies/needs/keeps-changing'
import type { Need } from '#policies/needs/need'
import { isRecorded } from '#policies/needs/need'
import { activityOf } from '#policies/needs/owner-activity'
import { dayMicros } from '#policies/record/traffic'

/** A client's servers have begun to change once it has called this many. */
const minServers = 3
/** A client that calls many servers within this time of its first flow has always done so. */
const startMicros = 3 * dayMicros

/** True for a further address, name or port of a peer that is known to keep changing. Each of those is new, and none is news. */
export function isOfKnownChangingPeer(view: Assessed, need: Need): boolean {
  const { bundle, source, target } = need
  if (bundle?.widening === undefined) return false
  if (bundle.widening.peer === undefined || source.owner === undefined || target.owner !== undefined) return true
  const starts = startsByBundle(view).get(bundle.key) ?? []
  const changingSince = starts.slice(0, minServers).at(-1) ?? 0
  const clientSince = activityOf(view.clusterNeeds, source.owner)?.firstSeen ?? 0
  return (
    changingSince < clientSince + startMicros ||
    periodOf(need.facts).from > changingSince + dayMicros ||
    allowedLinesOfNeed(view, need).length > 0
  )
}

/** Returns the sorted times at which the needs of each bundle began. */
const startsByBundle = memoize(({ needs }: Assessed): ReadonlyMap<string | undefined, readonly number[]> => {
  const bundled = needs.filter((need) => need.bundle?.widening !== undefined && isRecorded(need))
  return new Map(
    [...groupBy(bundled, ({ bundle }) => bundle?.key)].map(([key, members]) => [
      key,
      members.map(({ facts }) => periodOf(facts).from).sort((a, b) => a - b),
    ]),
  )
})
