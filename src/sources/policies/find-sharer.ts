/** Finds what else deploys a file, which an edit would change too. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { dirname, join } from '#system/paths'
import type { EntryPoint, GroupedRepository } from './group-pieces'
import type { Piece } from './trace-policies'

type PathUse = {
  readonly path: string
  readonly namespace: string | undefined
  readonly entry: EntryPoint
  readonly piece: Piece
}

/**
 * Names the deployments that share a path, if there are several.
 * An entry point that only collects what is deployed, such as one that a test builds, shares a file only if it
 * has another namespace.
 */
export function findSharer(
  repository: GroupedRepository,
  path: string,
  chosen: EntryPoint | undefined,
): string | undefined {
  const excluded = repository.excludedUsers.get(join(path)) ?? repository.excludedUsers.get(dirname(path))
  if (excluded !== undefined) return excluded
  const uses = usesOf(repository).get(path) ?? []
  const environments = uses.find(({ piece }) => piece.values)?.piece.values?.unused ?? []
  if (environments.length > 0) return `the release of ${joinWithLimit(environments, 3)}`
  const isDeployed = ({ isDeclared, isOmitted, isSample }: EntryPoint): boolean =>
    isDeclared || (chosen?.isDeclared === false && (!isOmitted || chosen.isOmitted) && (!isSample || chosen.isSample))
  const [first, second] = uses.filter(({ entry }) => isDeployed(entry))
  // Another repository or a person can deploy an overlay that this one does not, whatever its name is.
  const top = first?.piece.slots[0]?.kustomization
  const sibling = uses.find(
    ({ piece }) => top !== undefined && piece.slots.every(({ kustomization }) => kustomization !== top),
  )
  const other =
    second ?? sibling ?? uses.find(({ namespace }) => namespace !== undefined && namespace !== first?.namespace)
  if (first === undefined || other === undefined) return undefined
  return [first, other]
    .map(({ piece, entry }) => (first.entry === other.entry && piece.by?.owner) || entry.name)
    .join(' with ')
}

const usesOf = memoize(({ entryPoints }: GroupedRepository) => {
  const uses: PathUse[] = []
  for (const entry of entryPoints)
    for (const piece of entry.pieces.filter(({ isSample }) => !isSample))
      for (const slot of piece.slots)
        for (const path of [slot.kustomization ?? slot.directory, ...slot.files])
          uses.push({ path, namespace: slot.namespace ?? piece.by?.namespace, entry, piece })
  return groupBy(uses, ({ path }) => path)
})
