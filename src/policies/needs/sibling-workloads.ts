/** An operator can create a Deployment for each replica of one role, and replace it by one with another name. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Workload } from '#flows/ip-owner'
import type { Cluster } from '#objects/model/cluster'
import { commonLabels } from '#policies/record/compare-labels'
import { isRoleKey } from '#policies/record/label-meanings'
import { hasTemplateKind, type PodOwner, type PodOwners, printOwner } from '#policies/record/pod-owners'

type Objects = { readonly inventory: PodOwners; readonly context: { readonly cluster: Cluster } }

/** `all` includes the deleted ones. */
export type Siblings = {
  readonly key: string
  readonly ownerKind: string
  readonly all: readonly [PodOwner, ...PodOwner[]]
}

export function siblingsOf({ inventory, context }: Objects, owner: PodOwner): Siblings | undefined {
  return knownSiblings(inventory.byKey)(context.cluster).get(owner)
}

export function controllerOf({ context }: Pick<Objects, 'context'>, owner: PodOwner): Workload | undefined {
  return context.cluster.workloads.get(printOwner(owner))?.meta.ownerReferences.find(({ controller }) => controller)
}

const knownSiblings = memoize((owners: PodOwners['byKey']) =>
  memoize((cluster: Cluster): ReadonlyMap<PodOwner, Siblings> => {
    const found = new Map<PodOwner, Siblings>()
    for (const [key, all] of groupBy([...owners.values()].filter(hasTemplateKind), roleOf)) {
      const present = all.filter(({ running }) => running.size > 0)
      if (key === undefined || present.length < 2) continue
      const [first, ...others] = present.map((owner) => controllerOf({ context: { cluster } }, owner))
      if (first === undefined || others.some((other) => other?.name !== first.name)) continue
      const siblings = { key, ownerKind: first.kind, all }
      for (const owner of all) found.set(owner, siblings)
    }
    return found
  }),
)

/** Equal for workloads with the same labels for their role, whose names differ only in a counter or a letter at the end. */
function roleOf({ namespace, kind, name, labelSets }: PodOwner): string | undefined {
  const stem = name.replace(/-(?:\d+|[a-z]{1,2})$/, '')
  if (stem === name) return undefined
  const role = Object.entries(commonLabels([...labelSets.values()])).filter(([key]) => isRoleKey(key))
  return role.length === 0 ? undefined : JSON.stringify([namespace, kind, stem, role])
}
