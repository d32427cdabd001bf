/** Finds the folders of the cluster's directory whose policies a change keeps, and takes from their deployer. */

import { dirname, relative } from '#system/paths'
import type { GroupedRepository } from '../group-pieces'
import type { Piece } from '../trace-policies'

/** The paths are relative to the root of the repository. */
export function withdrawnFoldersOf({ base, root, ownFiles, entryPoints }: GroupedRepository): readonly string[] {
  if (base === undefined) return []
  const before = policyFilesOf(
    base.root,
    base.pieces.filter(({ by }) => by !== undefined),
  )
  const after = policyFilesOf(
    root,
    entryPoints.flatMap(({ isSelected, pieces }) => (isSelected ? pieces : [])),
  )
  const withdrawn = ownFiles.map((path) => relative(root, path)).filter((path) => before.has(path) && !after.has(path))
  return [...new Set(withdrawn.map((path) => dirname(path)))]
}

function policyFilesOf(root: string, pieces: readonly Piece[]): ReadonlySet<string> {
  return new Set(pieces.flatMap(({ policies }) => policies.map(({ object }) => relative(root, object.origin.file))))
}
