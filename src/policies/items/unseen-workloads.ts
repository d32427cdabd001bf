/** Finds the workloads about which the record says too little. */

import type { Assessed } from '#policies/assessment/namespace-view'
import type { PodOwner } from '#policies/record/pod-owners'

/** The workloads of the namespace about which the record says too little, with the reason. */
export function unseenWorkloads(assessed: Assessed): ReadonlyMap<PodOwner, string> {
  const { inventory, namespace, lastRecorded, since } = assessed
  const unseen = new Map<PodOwner, string>()
  for (const owner of inventory.byLabel.get(namespace) ?? []) {
    const start = owner.isScheduled ? 0 : since
    const isSeen = (lastRecorded.get(owner) ?? -1) >= start || owner.captured.some(({ until }) => until >= start)
    const silence =
      owner.isPeer && !owner.isRecorded
        ? 'only its peers recorded it'
        : owner.isScheduled
          ? 'no run was recorded'
          : 'it has no recorded flows in this period'
    if (!isSeen && owner.running.size > 0) unseen.set(owner, silence)
  }
  return unseen
}
