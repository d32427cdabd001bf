/** The ports on which the kubelet probes the pods of each workload. */

import { addToGroup } from '#base/group-by'
import { once } from '#base/memoize'
import type { Context } from '#diagnosis/context/context'
import { podOfSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import { workloadOfPod } from '#flows/pod-workload'
import { resolvePort } from '#objects/model/pod'
import { ownerOfPod, type PodOwner, type PodOwners } from './pod-owners'

/** The function returns undefined for a workload that is not in the input. */
export function probePorts(
  { cluster }: Context,
  owners: PodOwners,
): (owner: PodOwner) => readonly number[] | undefined {
  const byOwner = once((): ReadonlyMap<string, readonly number[]> => {
    const found = new Map<string, number[]>()
    for (const set of podSetsOf(cluster).values()) {
      const pod = podOfSet(set)
      const workload = set.pods.length > 0 ? workloadOfPod(pod.meta) : set.meta
      const { key } = ownerOfPod(owners, { ...pod.meta, workload })
      found.set(key, found.get(key) ?? [])
      // A mesh rewrites the probes of the pod, and not those of the template.
      for (const { port } of [...(set.settings?.probes ?? []), ...(pod.settings?.probes ?? [])])
        addToGroup(found, key, resolvePort(pod, port) ?? 0)
    }
    return found
  })
  return ({ key }) => byOwner().get(key)
}
