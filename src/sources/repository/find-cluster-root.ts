/** Recognizes the directory of a cluster, whose Flux or Argo CD objects deploy other directories of its repository. */

import { groupBy } from '#base/group-by'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { isAbsolute, relative } from '#system/paths'
import { isDirectory } from '../optional-files'
import { pathIn } from '../path-spelling'
import { findRoot } from '../policies/find-root'
import { directoriesOfSet } from './expand-application-set'
import { gitOpsTargetsOf, type ObjectsOfKind, valueAtPath } from './targets'

/**
 * Returns the root of the repository, if the paths in the directory's `objects` start there and not at the directory.
 * An export of a cluster already has everything that its objects deploy.
 */
export async function findClusterRoot(directory: string, objects: readonly RawObject[]): Promise<string | undefined> {
  const written = objects.filter(({ value }) => valueAtPath(value, 'metadata', 'uid') === undefined)
  const paths = deployedPathsOf(written).filter(
    (path) => !path.split('/').includes('..') && !isDirectory(pathIn(directory, path)),
  )
  if (paths.length === 0) return undefined
  const top = await findRoot(directory)
  const root = isAbsolute(directory) ? top : relative('.', top) || '.'
  return paths.some((path) => isDirectory(pathIn(root, path))) ? root : undefined
}

/** The path of a Flux Kustomization can be in an artifact, which another of the objects copies from the repository. */
export function deployedPathsOf(objects: readonly RawObject[]): readonly string[] {
  const byKind = groupBy(objects, ({ kind }) => kind)
  const lookUp: ObjectsOfKind = (kind) => (byKind.get(kind) ?? []).map(({ value }) => value)
  return objects.flatMap((object) =>
    object.kind === 'ApplicationSet'
      ? directoriesOfSet(object.value.spec)
      : gitOpsTargetsOf(object, lookUp).flatMap(({ path }) => path ?? []),
  )
}
