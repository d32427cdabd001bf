/** Groups the entry points of a repository that declares no cluster for them. It only proposes: the user names each cluster. */

import { memoize } from '#base/memoize'
import { isNetworkPolicy, keyOfObject } from '#policies/files/policy-manifest'
import { realPathOf } from '../../repository/boundary'
import { isWorkload } from '../cluster/select-entries'
import { type EntryPoint, type GroupedRepository, isUnplaced, slotsIn } from '../group-pieces'
import { clusterNameOf, usesOfFiles } from './entry-paths'

export type EntryGroup = readonly [EntryPoint, ...EntryPoint[]]

/** Without rivals, all entry points are one cluster. Otherwise only those with the same name are. */
export function groupEntries(repository: GroupedRepository, entries: readonly EntryPoint[]): readonly EntryGroup[] {
  const hasRivals = entries.some((entry) => entries.some((other) => areRivals(entry, other)))
  const groups: [EntryPoint, ...EntryPoint[]][] = []
  for (const entry of entries) {
    const fits = (member: EntryPoint): boolean =>
      !hasRivals ||
      (!areRivals(entry, member) && clusterNameOf(repository, entry) === clusterNameOf(repository, member))
    const group = groups.find((members) => members.every(fits))
    if (group === undefined) groups.push([entry])
    else group.push(entry)
  }
  return groups
}

/** True if one cluster does not run both: they have an object or the file of a workload in common, or two destinations. */
export function areRivals(first: EntryPoint, second: EntryPoint): boolean {
  if (first === second) return false
  if (first.isDeclared && second.isDeclared && first.cluster !== second.cluster) return true
  const claims = claimsOf(second)
  for (const claim of claimsOf(first)) if (claims.has(claim)) return true
  return false
}

const claimsOf = memoize(({ pieces }: EntryPoint): ReadonlySet<string> => {
  const objects = pieces.flatMap((piece) => piece.objects)
  const exclusive = objects.filter(
    (object) => isWorkload(object) || isNetworkPolicy(object) || /^(?:Kustomization|Application)$/.test(object.kind),
  )
  return new Set([
    ...exclusive.map((object) => keyOfObject(object) + (isUnplaced(object) ? object.origin.file : '')),
    ...objects.filter(isWorkload).map(({ origin }) => origin.file),
  ])
})

/** Returns the entry points, and all that must be imported with them because they share a file of policies. */
export function withSharers(repository: GroupedRepository, entries: readonly EntryPoint[]): readonly EntryPoint[] {
  const all = new Set(entries)
  for (const entry of all)
    for (const { source } of entry.pieces.flatMap(({ policies }) => policies))
      for (const use of (source && usesOfFiles(repository).get(realPathOf(source.origin.file))) ?? [])
        if (![...all].some((member) => wraps(use.entry, member))) all.add(use.entry)
  return [...all]
}

/**
 * True if nothing deploys `outer`, and it has only what a deployer of `inner` has, as a kustomization that collects applications for a test.
 * It needs no cluster of its own, because it gets the new folders with them.
 */
export function wraps(outer: EntryPoint, inner: EntryPoint): boolean {
  if (outer.isDeclared || !inner.isDeclared) return false
  const shared = new Set(slotsIn(inner).flatMap(({ files }) => files))
  const tops = new Set(inner.pieces.flatMap(({ by, slots: [top] }) => (by && top?.kustomization) ?? []))
  const keys = claimsOf(inner)
  const policies = outer.pieces
    .flatMap((piece) => piece.policies)
    .filter(({ object }) => shared.has(object.origin.file))
  return (
    slotsIn(outer).some(({ kustomization = '' }) => tops.has(kustomization)) &&
    policies.every(({ object }) => isUnplaced(object) || keys.has(keyOfObject(object)))
  )
}
