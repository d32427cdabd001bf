/** Finds the cluster that the DIR of a command belongs to. Every DIR of a cluster leads to the same directory. */

import { existsSync } from 'node:fs'
import { badArgument, undefinedOnError } from '#base/failure'
import { isAbsolute, join, listRecursively, relative, resolve } from '#system/paths'
import { isDirectory } from '../../optional-files'
import { isExactFile } from '../../path-spelling'
import { findGitRoot, isWithin } from '../../repository/boundary'
import { isAtOrBelow } from '../../repository/glob'
import { readSettings } from '../../repository/settings'
import { findRoot, parentsOf } from '../find-root'
import { listPortolanFiles, type PortolanFiles } from './list-portolan-files'
import { markerPathOf, readMarker, valuesOf, withoutGlob } from './marker'

/** Throws with the list of the clusters if DIR has several. */
export async function findClusterDirectory(given: string): Promise<string> {
  return onlyClusterOf(given, await findClusterDirectories(given))
}

export function onlyClusterOf(given: string, directories: readonly string[]): string {
  const [only = given, second] = directories
  if (second === undefined) return only
  throw badArgument(
    [
      `${given} has ${directories.length} clusters, so nothing was done; name the directory of one:`,
      ...directories.map((directory) => `  ${directory}`),
    ].join('\n'),
  )
}

/**
 * Returns the marked directory in or above DIR, or else those below it, or else those that include it or whose manifests it has.
 * Without any, DIR stands for itself.
 */
export async function findClusterDirectories(given: string): Promise<readonly string[]> {
  if (given === '-') return [given]
  const above = findMarkedParent(given)
  if (above !== undefined) return [above]
  if (!isDirectory(given)) return [given]
  const { root, marked, texts } = await listRepositoryAround(given)
  const below = marked.filter((directory) => isWithin(given, directory))
  if (below.length > 0) return below
  const including = marked.filter((directory) => includesDirectory(directory, given))
  if (including.length > 0) return including
  const isOfManifests = marked.length > 0 && !texts.some((path) => isWithin(given, path)) && hasManifests(given)
  const readers = isOfManifests ? findClustersReading([given], root, marked) : []
  return readers.length > 0 ? readers : [given]
}

/** Returns the marked directories whose `manifests` lines name one of the paths, or a part of one. */
export function findClustersReading(
  paths: readonly string[],
  root: string,
  marked: readonly string[],
): readonly string[] {
  return marked.filter((directory) => paths.some((path) => readsManifestsIn(directory, path, root)))
}

/** The search ends at the root of a Git repository. */
export function findMarkedParent(given: string): string | undefined {
  const limit = findGitRoot(given)
  const found = parentsOf(resolve(given))
    .filter((parent) => limit === undefined || isWithin(limit, parent))
    .find((parent) => isExactFile(markerPathOf(parent)))
  return found === resolve(given) ? given : found && spelledLike(given, found)
}

/** The paths are absolute only if `directory` is. */
export async function listRepositoryAround(directory: string): Promise<PortolanFiles & { readonly root: string }> {
  const root = spelledLike(directory, await findRoot(directory))
  const { exclude } = existsSync(root) ? await readSettings(root) : { exclude: [] }
  return { root, ...listPortolanFiles(root, exclude) }
}

export function spelledLike(model: string, path: string): string {
  return isAbsolute(model) ? resolve(path) : relative('.', path) || '.'
}

/** An empty directory is meant for a new cluster, even if another one reads the whole repository. */
function hasManifests(directory: string): boolean {
  return (undefinedOnError(() => listRecursively(directory)) ?? []).some((path) => /\.(?:ya?ml|json)$/i.test(path))
}

function includesDirectory(directory: string, given: string): boolean {
  return valuesOf(readMarker(directory)?.include).some((value) => resolve(directory, value) === resolve(given))
}

function readsManifestsIn(directory: string, given: string, root: string): boolean {
  const name = relative(root, given)
  return valuesOf(readMarker(directory)?.manifests).some((value) => {
    const pattern = relative(root, join(directory, value)) || '.'
    const head = pattern.split('/').slice(0, name.split('/').length).join('/')
    return isAtOrBelow([pattern, head], name) || isWithin(given, join(root, withoutGlob(pattern)))
  })
}
