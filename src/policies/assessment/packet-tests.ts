/** What a review leaves out of a running `policy verify`. */

import { memoize } from '#base/memoize'
import { omitPolicies } from '#diagnosis/context/platform/enforcement'
import { hasTestLabel, isTestPolicy } from '#flows/packet-test'
import type { Cluster } from '#objects/model/cluster'
import type { PodOwner } from '#policies/record/pod-owners'

/** Returns the same object if the cluster has no such policy, which keeps what was computed for it. */
export const withoutTestPolicies = memoize((cluster: Cluster): Cluster => {
  const policies = [...cluster.networkPolicies.values()].filter(isTestPolicy)
  return policies.length === 0 ? cluster : omitPolicies(cluster, policies)
})

/** True for the pods of a test, unless a flow shows that they do something else. A broker stores none of their attempts. */
export function isSilentTestPod({ kind, labelSets, isRecorded, isPeer }: PodOwner): boolean {
  // An agent names a pod after its owner, which is a Job or the test's namespace.
  const hasKindOfTest = kind === 'Pod' || kind === 'Job' || kind === 'Namespace'
  return hasKindOfTest && !isRecorded && !isPeer && labelSets.size > 0 && [...labelSets.values()].every(hasTestLabel)
}
