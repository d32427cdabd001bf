/** Finds the workloads that the title of an end names. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { PodOwner, PodOwners } from '#policies/record/pod-owners'

/** Returns the workloads that have a title. Two of different kinds can share one. */
export function ownersWithTitle(inventory: PodOwners, title: string): readonly PodOwner[] {
  return ownersByTitle(inventory).get(title) ?? []
}

const ownersByTitle = memoize(
  ({ byKey }: PodOwners): ReadonlyMap<string, readonly PodOwner[]> =>
    groupBy(byKey.values(), ({ namespace, name }) => `${namespace}/${name}`),
)
