/**
 * Finds the label key by which a program marks every pod that it starts, such as `tekton.dev/taskRun`.
 * The run or the user decides the values of labels, but the program decides their keys. So a key outlasts every value.
 */

import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import { commonKeys } from './compare-labels'
import { hasWrittenTemplate, isCommonKey, isPartOfName } from './label-meanings'
import type { PodOwner, PodOwners } from './pod-owners'

/** `isSeen` says whether the policy engine can select on a label key. */
export type SelectableOwners = Pick<PodOwners, 'byKey' | 'byLabel'> & { readonly isSeen: (key: string) => boolean }

/** The owners of one kind that a program has started get the same key, in every namespace. */
export function programKeyOf({ byKey, isSeen }: SelectableOwners, owner: PodOwner): string | undefined {
  const ranked = getOrAdd(keysByKind(byKey), owner.kind, () => rankKeys(byKey.values(), owner.kind))
  return ranked.find((key) => keysOf(owner).includes(key) && isSeen(key))
}

const keysByKind = memoize((_owners: PodOwners['byKey']) => new Map<string, readonly string[]>())

const keysOf = memoize(({ labelSets }: PodOwner) => commonKeys([...labelSets.values()]))

/** The key that most owners have comes first, and then the one with most values, because no user sets that. */
function rankKeys(known: Iterable<PodOwner>, kind: string): readonly string[] {
  const byKey = new Map<string, PodOwner[]>()
  for (const owner of known) for (const key of keysOf(owner)) if (!isCommonKey(key)) addToGroup(byKey, key, owner)
  const candidates = [...byKey].flatMap(([key, all]) => {
    const owners = all.filter((owner) => owner.kind === kind)
    const hasDomain = key.includes('/')
    const isOfPeople = !hasDomain && all.some((owner) => owner.kind !== kind && hasWrittenTemplate(owner))
    const values = new Set(owners.flatMap((owner) => valuesOf(owner, key)))
    const tellsRunsApart = values.size > 1 && owners.every(({ hasRuns }) => hasRuns)
    if (isOfPeople || !(tellsRunsApart || owners.some((owner) => identifiesRun(owner, key)))) return []
    return { key, owners: owners.length, domain: Number(hasDomain), values: values.size }
  })
  return candidates
    .sort((a, b) => b.owners - a.owners || b.values - a.values || b.domain - a.domain || compareText(a.key, b.key))
    .map(({ key }) => key)
}

function identifiesRun(owner: PodOwner, key: string): boolean {
  const values = valuesOf(owner, key)
  return owner.runKeys.has(key) || new Set(values).size > 1 || values.some((value) => isPartOfName(owner, value))
}

function valuesOf({ labelSets }: PodOwner, key: string): readonly string[] {
  return [...labelSets.values()].flatMap((labels) => labels[key] ?? [])
}
