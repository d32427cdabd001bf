/** When each workload had traffic, for the flows that a review of one namespace does not keep. */

import { getOrAdd } from '#base/get-or-add'
import type { Period } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import { type OwnedPod, ownerOfPod, type PodOwner, type PodOwners } from './pod-owners'

/** One pod of each workload, with the first and the last flow of all its pods. */
export type WorkloadActivity = Map<string, { readonly pod: OwnedPod; from: Instant; until: Instant }>

/** Extends the periods of the workloads at both ends of a flow. */
export function addActivity(activity: WorkloadActivity, { pod, peer, firstSeen, lastSeen }: ObservedFlow): void {
  const ends = peer?.kind === 'pod' && peer.cluster === undefined ? [pod, peer] : [pod]
  for (const { namespace, name, workload } of ends) {
    if (namespace === null || workload === null) continue
    const known = getOrAdd(activity, `${namespace}/${workload.kind}/${workload.name}`, () => ({
      pod: { namespace, name, workload },
      from: firstSeen,
      until: lastSeen,
    }))
    known.from = Math.min(known.from, firstSeen)
    known.until = Math.max(known.until, lastSeen)
  }
}

/** Returns the period of each owner, which can stand for several workloads, such as the Jobs of a CronJob. */
export function activityByOwner(activity: WorkloadActivity, owners: PodOwners): ReadonlyMap<PodOwner, Period> {
  const periods = new Map<PodOwner, Period>()
  for (const { pod, ...period } of activity.values()) {
    const owner = ownerOfPod(owners, pod)
    periods.set(owner, periodAround(period, periods.get(owner)))
  }
  return periods
}

/** Returns the shortest period that includes both. */
export function periodAround(first: Period, second: Period = first): Period {
  return { from: Math.min(first.from, second.from), until: Math.max(first.until, second.until) }
}
