/** The policies that `generate` writes, by the pods that they select. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import { matchesSelector } from '#objects/model/selector'
import type { PodOwner } from '#policies/record/pod-owners'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { TargetWorkload, WorkloadRuleDrafts } from '#policies/rules/workload-drafts'
import { emptyRuleDrafts } from '#policies/rules/workload-drafts'
import { keyOfWorkload } from '#policies/store/lines/workload-line'

export type WorkloadPolicies = {
  readonly all: readonly WorkloadRuleDrafts[]
  /** Returns the workload's own policy or, if there is none, those whose selector matches its pods. */
  readonly ofOwner: (owner: PodOwner) => readonly WorkloadRuleDrafts[]
  readonly ofRecorder: (pod: LocalEndpoint) => readonly WorkloadRuleDrafts[]
}

export function createWorkloadPolicies(inventory: PodInventory, targets: readonly TargetWorkload[]): WorkloadPolicies {
  const all = targets.map(emptyRuleDrafts)
  const byWorkload = new Map(all.map((one) => [keyOfWorkload(one.target), one]))
  const byNamespace = groupBy(all, ({ target }) => target.namespace)
  const ofOwner = memoize(({ key, namespace, labelSets }: PodOwner): readonly WorkloadRuleDrafts[] => {
    const own = byWorkload.get(key)
    const selects = ({ target }: WorkloadRuleDrafts): boolean =>
      [...labelSets.values()].some((labels) => matchesSelector(target.selector, labels))
    return own === undefined ? (byNamespace.get(namespace) ?? []).filter(selects) : [own]
  })
  const ofRecorder = ({ namespace, isHostNetwork, ...pod }: LocalEndpoint): readonly WorkloadRuleDrafts[] => {
    const found = namespace === null ? [] : ofOwner(ownerOfPod(inventory, { ...pod, namespace }))
    // Policies do not apply to host-network pods. They get rules only if the user asked for their policy by name.
    return isHostNetwork ? found.filter(({ target }) => target.isHostNetwork) : found
  }
  return { all, ofOwner, ofRecorder }
}
