/** Finds the workloads of a cluster that a selector matches, in the terms of an access file. */

import { memoize } from '#base/memoize'
import { matchesSelector } from '#objects/model/selector'
import type { SelectedPods } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { servedPortsOf } from '#policies/reach/service-ports'
import { ownerOfPod } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { SelectedWorkload, WorkloadPod } from '#policies/source/lines-setting'
import { selectorEndOf } from './workload-ends'

/** The end must name one namespace. */
export function findSelectedWorkloads(assessment: ClusterAssessment, end: SelectedPods): readonly SelectedWorkload[] {
  const { inventory } = assessment
  return (inventory.byLabel.get(namespaceOfEnd(end) ?? '') ?? []).flatMap((owner) => {
    const matches = [...owner.labelSets.values()].map((labels) => matchesSelector(end.pods, labels))
    if (!matches.includes(true)) return []
    const { namespace, name, kind } = owner
    const selectors = [selectorEndOf(assessment, owner) ?? []].flat()
    const workload = { namespace, name, kind, selectors, ports: servedPortsOf(inventory, owner) }
    return { workload, isWhole: !matches.includes(false) }
  })
}

export const workloadPodsOf = memoize((inventory: PodInventory): readonly WorkloadPod[] =>
  inventory.index.pods
    .filter(({ isDead, isHostNetwork }) => !isDead && !isHostNetwork)
    .map((pod) => {
      const { namespace, kind, name } = ownerOfPod(inventory, pod)
      return { namespace, kind, name, labels: pod.labels, ports: pod.ports }
    }),
)
