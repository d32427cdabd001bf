/** Finds the repository that a directory belongs to. */

import { type Dirent, readdirSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { undefinedOnError } from '#base/failure'
import { isKustomization } from '#policies/files/policy-manifest'
import { clusterFile } from '#policies/store/decisions'
import { dirname, join, resolve } from '#system/paths'
import { pathIn } from '../path-spelling'
import { findGitRoot, isWithin } from '../repository/boundary'
import { isRemote, readDocuments, readSmallFile } from '../repository/read-kustomizations'
import { readMarker, valuesOf, withoutGlob } from './cluster/marker'

const maxLevels = 6
const maxEntries = 2000

export const isUntrusted = (): boolean => process.env.PORTOLAN_UNTRUSTED === '1'

/**
 * Returns the root of the repository around a directory.
 * Without Git, the repository is as large as the references between the files around the directory show.
 */
export async function findRoot(directory: string): Promise<string> {
  let root = resolve(directory)
  const gitRoot = findGitRoot(root)
  // A repository of dotfiles is no reason to read the whole home directory.
  if (isUntrusted() || (gitRoot !== undefined && gitRoot !== resolve(homedir()))) return gitRoot ?? root
  root = aroundDeclaredPaths(root)
  const parents = parentsOf(root, maxLevels).filter(mayBeProject)
  let around = { top: root, files: [] as readonly string[] }
  for (const top of parents) {
    const files = listFiles(top, (name) => name === clusterFile || /\.ya?ml$|^Kustomization$/.test(name))
    if (files === undefined) break
    around = { top, files }
  }
  const links = (await Promise.all(around.files.map(linksOf))).flat().filter(({ base }) => isWithin(around.top, base))
  for (let last = ''; last !== root;) {
    last = root
    for (const { from, to, base } of links)
      if (isWithin(root, from) || isWithin(root, to) || isWithin(to, root))
        while (![from, to, base].every((one) => isWithin(root, one))) root = dirname(root)
  }
  return root
}

/** Returns the nearest directory that also contains the paths of the directory's marker. */
function aroundDeclaredPaths(directory: string): string {
  const paths = declaredPathsOf(directory)
  // A copy of the directory alone must not make Portolan read the home directory.
  const parents = [directory, ...parentsOf(directory).filter(mayBeProject)]
  return parents.find((parent) => paths.every((path) => isWithin(parent, path))) ?? directory
}

function declaredPathsOf(directory: string): readonly string[] {
  const marker = readMarker(directory)
  return [...valuesOf(marker?.manifests), ...valuesOf(marker?.include)].map((value) =>
    resolve(directory, withoutGlob(value)),
  )
}

const mayBeProject = (directory: string): boolean => !isWithin(directory, homedir()) && !isWithin(directory, tmpdir())

/** Returns the directory, and then up to `count` of its parents. */
export function parentsOf(directory: string, count = Number.POSITIVE_INFINITY): readonly string[] {
  return count === 0 || dirname(directory) === directory
    ? [directory]
    : [directory, ...parentsOf(dirname(directory), count - 1)]
}

export function commonParentOf(root: string, folders: readonly string[]): string {
  const [first = root] = folders
  return parentsOf(first).find((parent) => folders.every((folder) => isWithin(parent, folder))) ?? root
}

/** `base` contains both ends. */
type Link = { readonly from: string; readonly to: string; readonly base: string }

async function linksOf(from: string): Promise<readonly Link[]> {
  const parents = parentsOf(dirname(from))
  const link = (to: string): Link => ({ from, to, base: parents.find((one) => isWithin(one, to)) ?? '/' })
  if (from.endsWith(clusterFile)) return (undefinedOnError(() => declaredPathsOf(dirname(from))) ?? []).map(link)
  if (from.endsWith('Chart.yaml')) return [link(dirname(from))]
  if (isKustomization(from))
    return (await readDocuments(from))
      .flatMap((spec) => [spec.resources, spec.bases, spec.components].flat())
      .flatMap((entry) => (typeof entry !== 'string' || isRemote(entry) ? [] : link(resolve(dirname(from), entry))))
  const text = (await readSmallFile(from)) ?? ''
  if (!/fluxcd\.io|argoproj\.io/.test(text)) return []
  return [...text.matchAll(/\b(?:path|chart): *["']?(?:\.\/)?(\w[\w./-]*)/g)].flatMap(([, path = '']) => {
    const base = parents.find((one) => entriesOf(pathIn(one, path)).length > 0)
    return base === undefined ? [] : { from, to: resolve(base, path), base }
  })
}

/** Lists the wanted files below a directory, or returns undefined if the tree is too large to search. */
function listFiles(top: string, isWanted: (name: string) => boolean): readonly string[] | undefined {
  const [files, queue] = [[] as string[], [top]]
  let count = 0
  for (const parent of queue)
    for (const entry of entriesOf(parent)) {
      if (++count > maxEntries) return undefined
      if (entry.isDirectory() && !/^\.|^node_modules$/.test(entry.name)) queue.push(join(parent, entry.name))
      else if (entry.isFile() && isWanted(entry.name)) files.push(join(parent, entry.name))
    }
  return files
}

function entriesOf(directory: string): readonly Dirent[] {
  return undefinedOnError(() => readdirSync(directory, { withFileTypes: true })) ?? []
}
