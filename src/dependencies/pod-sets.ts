/** The pods that share their settings: those of one workload. */
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster } from '#model/cluster'
import { refOf } from '#model/meta'
import type { Pod } from '#model/pod'
import type { Workload } from '#model/workload'
import { ownerOf } from '#policy/evaluate/pod-owner'

export type PodSet = Omit<Workload, 'kind'> & { readonly pods: readonly Pod[] }

/** By `Kind namespace/name`. */
export const podSetsOf = memoize((cluster: Cluster): ReadonlyMap<string, PodSet> => {
  const pods = groupBy(cluster.pods.values(), (pod) => printRef(ownerOf(cluster, pod)))
  return new Map(
    [...cluster.workloads].map(([key, one]) => [key, { ...one, pods: pods.get(printRef(refOf(one.meta))) ?? [] }]),
  )
})

export const podSetsByNamespace = memoize((cluster: Cluster) =>
  groupBy(podSetsOf(cluster).values(), ({ meta }) => meta.namespace),
)
