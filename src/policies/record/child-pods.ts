/** Names the pods that another pod owns, such as the executors of a Spark driver, so that they are not taken for that pod. */

import { groupBy } from '#base/group-by'
import { generatedParts, possiblyGeneratedParts, withoutGeneratedParts } from '#flows/generated-names'
import { lastingWorkload, type OwnedPod, ownerOfPod, type PodOwners } from './pod-owners'

/** The children that would share one owner with a parent that has no owner itself, with the name of their own. */
export function findMergedChildren(owners: PodOwners, pods: readonly OwnedPod[]): PodOwners['childNames'] {
  const merged = [...groupBy(pods, (pod) => ownerOfPod(owners, pod).key).values()].filter(
    (same) => !same.every(isChild),
  )
  return new Map(
    merged.flatMap((same) => {
      const children = same.filter(isChild)
      const name = nameOfChildren(children)
      return children.map((pod) => [`${pod.namespace}/${pod.name}`, name] as const)
    }),
  )
}

/** Gives a `childName` to each owner that has only such pods. Its key stays, because ids depend on it. */
export function nameChildren(owners: PodOwners, pods: readonly OwnedPod[]): void {
  for (const [owner, same] of groupBy(pods, (pod) => ownerOfPod(owners, pod)))
    if (same.every(isChild)) owner.childName = nameOfChildren(same)
}

export function isChild({ name, workload }: OwnedPod): boolean {
  return (
    workload?.kind === 'Pod' && workload.name !== name && lastingWorkload({ kind: 'Pod', name }).name !== workload.name
  )
}

/** Their own name without its generated parts and its last number, if they agree on one that the parent lacks. */
function nameOfChildren(children: readonly OwnedPod[]): string {
  const areRuns = children.some(({ name }) => generatedParts({ kind: 'Pod', name }).length > 0)
  const partsOf = areRuns ? possiblyGeneratedParts : generatedParts
  const stemOf = (name = ''): string => withoutGeneratedParts({ kind: 'Pod', name }, partsOf).name
  const [name, second] = new Set(children.map((pod) => stemOf(pod.name).replace(/-\d+$/, '')))
  const parent = stemOf(children[0]?.workload?.name)
  return name === undefined || second !== undefined || name === parent ? `${parent}-pods` : name
}
