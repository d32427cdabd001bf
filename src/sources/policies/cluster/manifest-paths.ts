/** The files and directories from which a command reads the objects of a declared cluster. */

import { existsSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import type { ParsedText } from '#objects/manifests/parse-text'
import { isKustomization } from '#policies/files/policy-manifest'
import { join, listRecursively, relative } from '#system/paths'
import { isDirectory, isFile, tryReadFile } from '../../optional-files'
import { type ObjectSource, objectSourceAt } from '../../read-from'
import type { ReadOptions } from '../../read-text'
import { isRenderRoot } from '../../render-directory'
import { findGitRoot, isWithin } from '../../repository/boundary'
import { deployedPathsOf } from '../../repository/find-cluster-root'
import { matchesGlob } from '../../repository/glob'
import { readAsSingleUnit } from '../../repository/read-as-one'
import { spelledLike } from './find-cluster'
import { type Marker, valuesOf, withoutGlob } from './marker'

/** The directory comes last, so that its objects replace other versions. Nothing outside `root` is read. */
export function manifestPathsOf(directory: string, marker: Marker | undefined, root: string): readonly string[] {
  const named = valuesOf(marker?.manifests)
    .map((value) => join(directory, value))
    .flatMap((path) =>
      isWithin(path, root) ? root : isWithin(root, path) ? expandPath(root, relative(root, path)) : [],
    )
  const own = spelledLike(directory, directory)
  const others = [...new Set(named.map((path) => spelledLike(directory, path)))].filter((path) => !isWithin(own, path))
  const outermost = others.filter((path) => !others.some((other) => other !== path && isWithin(other, path)))
  return [...outermost, own].filter(existsSync)
}

/** A file of `manifests` can be the root Application or the Flux Kustomization of a cluster, which stands for all that it deploys. */
export function manifestSourceAt(path: string, root: string, options: ReadOptions): ObjectSource {
  const readInRepository = (): Promise<ParsedText> =>
    readAsSingleUnit(spelledLike(path, root), options, relative(root, path))
  return async (progress) => {
    if (relative(root, path) !== '' && hasBaseWithoutGit(path)) return readInRepository()
    const read = await objectSourceAt(path, options)(progress)
    const deploysOthers = isFile(path) && !isRenderRoot(path) && deployedPathsOf(read.value).length > 0
    return deploysOthers ? readInRepository() : read
  }
}

/** Without Git, a directory that is read by itself is a whole repository, so its overlays could not reach their bases. */
function hasBaseWithoutGit(path: string): boolean {
  if (!isDirectory(path) || findGitRoot(path) !== undefined) return false
  return listRecursively(path).some((name) => isKustomization(name) && tryReadFile(join(path, name))?.includes('../'))
}

/** Returns the paths that a glob matches. It is relative to `root`. */
export function expandPath(root: string, pattern: string): readonly string[] {
  const start = withoutGlob(pattern)
  if (start === pattern) return [join(root, pattern)].filter(existsSync)
  return (undefinedOnError(() => listRecursively(join(root, start))) ?? [])
    .map((path) => join(start, path))
    .filter((name) => !/(?:^|\/)\.[^./]/.test(name) && matchesGlob(pattern, name))
    .map((name) => join(root, name))
}
