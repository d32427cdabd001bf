/** A pipeline can push one directory of a repository as an OCI artifact, and the paths of its Kustomizations then start there. */

import { posix } from '#system/paths'
import type { RepositoryParts } from './repository-parts'
import type { LocatePath } from './targets'

/**
 * `definer` is the file or the directory that has the Kustomizations, and the pushed directory must be one of its parents.
 * A path stays as it is if the root has it, or unless exactly one parent has it.
 */
export function locatingPushed({ isDirectory }: Pick<RepositoryParts, 'isDirectory'>, definer: string): LocatePath {
  return (path) => {
    if (path === '.' || isDirectory(path)) return path
    const names = definer.split('/')
    const [only, second] = names.map((_, at) => posix.join(...names.slice(0, at + 1), path)).filter(isDirectory)
    return only !== undefined && second === undefined ? only : path
  }
}
