/** Finds the workloads about which the record says too little. */

import { isFromManifest, type Pod } from '#objects/model/pod'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isSilentTestPod } from '#policies/assessment/packet-tests'
import { groupStandingFor, membersOfSet } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'

/** `only-as-peer` is a workload that only the flows of its peers name. */
export type Silence = 'only-as-peer' | 'no-run' | 'no-flows'

/** The workloads of the namespace about which the record says too little, with the reason. */
export function unseenWorkloads(
  assessed: Pick<Assessed, 'inventory' | 'lastRecorded' | 'namespace' | 'since'>,
): ReadonlyMap<PodOwner, Silence> {
  const { inventory, namespace, lastRecorded, since } = assessed
  const unseen = new Map<PodOwner, Silence>()
  for (const owner of inventory.byLabel.get(namespace) ?? []) {
    // The Job of a running `policy verify` exists before an agent has reported its pods.
    if (isSilentTestPod(owner)) continue
    const start = owner.isScheduled ? 0 : since
    const isSeen = (lastRecorded.get(owner) ?? -1) >= start || owner.captured.some(({ until }) => until >= start)
    const silence = owner.isPeer && !owner.isRecorded ? 'only-as-peer' : owner.isScheduled ? 'no-run' : 'no-flows'
    if (!isSeen && owner.running.size > 0 && !isLikeRecordedMember(inventory, owner)) unseen.set(owner, silence)
  }
  return unseen
}

/** True if an unseen workload had no pod that could send. Otherwise the recording has missed its pods. */
export function didNotRun({ coverage }: Pick<Assessed, 'coverage'>, owner: PodOwner, why: Silence): boolean {
  const isRunning = (pod: Pod): boolean => !isFromManifest(pod) && pod.phase === 'Running'
  return why !== 'only-as-peer' && !coverage.workloads.get(owner)?.pods.some(isRunning)
}

/** True if the record of its stated group stands for a workload. A CronJob can need more. */
export function isLikeRecordedMember(inventory: PodInventory, owner: PodOwner): boolean {
  const group = groupStandingFor(inventory, owner)
  if (group === undefined || owner.kind === 'CronJob') return false
  return membersOfSet(inventory, group).some(
    (other) => other !== owner && other.isRecorded && other.kind === owner.kind,
  )
}
