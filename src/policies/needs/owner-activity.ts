/** When the pods of an owner had any traffic. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { PodOwner } from '#policies/record/pod-owners'
import { countUse, type UseCounts } from './count-use'
import { type ClusterNeeds, type Need, ownersOf } from './need'

export function activityOf(needs: ClusterNeeds, owner: PodOwner): UseCounts | undefined {
  return activities(needs)(owner)
}

/**
 * Like `activityOf`, without what clients recorded of their calls to its Services.
 * Those calls count for each present backend, also if they are older than it.
 */
export function ownActivityOf(needs: ClusterNeeds, owner: PodOwner): UseCounts | undefined {
  return ownActivities(needs)(owner)
}

const activities = memoize((needs: ClusterNeeds) =>
  memoize((owner: PodOwner) => countUse(needsByOwner(needs).get(owner) ?? [])),
)

const ownActivities = memoize((needs: ClusterNeeds) =>
  memoize((owner: PodOwner) =>
    countUse((needsByOwner(needs).get(owner) ?? []).map((need) => ({ facts: ownFactsOf(need, owner) }))),
  ),
)

function ownFactsOf({ source, standIn, uses, facts }: Need, owner: PodOwner): Need['facts'] {
  if (source.owner === owner) return facts
  if (standIn !== undefined) return []
  return uses.some(({ pair }) => pair.target.via !== undefined) ? facts.filter(({ isEgress }) => !isEgress) : facts
}

const needsByOwner = memoize(({ all }: ClusterNeeds): ReadonlyMap<PodOwner, readonly Need[]> => {
  const byOwner = new Map<PodOwner, Need[]>()
  for (const need of all.values())
    if (need.inheritedFrom === undefined) for (const owner of ownersOf(need)) addToGroup(byOwner, owner, need)
  return byOwner
})
