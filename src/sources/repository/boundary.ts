/** Decides which paths belong to a repository. Its files can come from a stranger, so nothing else is read. */

import { existsSync, readdirSync } from 'node:fs'
import { getOrAdd } from '#base/get-or-add'
import { basename, dirname, isAbsolute, join, relative, resolve, resolveLinks } from '#system/paths'
import { isDirectory } from '../optional-files'
import { asWritten } from '../path-spelling'
import { unrelatedNames } from '../render-cache'

export type Boundary = {
  readonly directory: string
  /** Follows symbolic links. The path need not exist. */
  readonly contains: (path: string) => boolean
  /** Returns a path at or below `path` that leads outside the repository. */
  readonly outerLinkIn: (path: string) => string | undefined
  /** Whether a file, or a directory with all its links, is in the repository. */
  readonly containsAll: (path: string) => boolean
  /** Returns the path relative to the repository, with forward slashes. */
  readonly nameOf: (path: string) => string
  /** Returns the reason why a path outside the repository is not read. */
  readonly describe: (path: string) => string
}

/**
 * Returns the tests for which paths may be read.
 * If `directory` is below the root of a Git repository, a relative path can lead to the rest of that repository. A link cannot.
 */
export function createBoundary(directory: string, realPathOfFile = realPathOf): Boundary {
  const root = realPathOf(directory)
  const gitRoot = findGitRoot(root) ?? root
  const contains = (path: string): boolean => {
    const isWrittenInside = [directory, root].some((one) => isWithin(one, path))
    const [limit, real] = [isWrittenInside ? root : gitRoot, realPathOfFile(path)]
    return isWithin(limit, real) && !relative(limit, real).toLowerCase().split('/').includes('.git')
  }
  const nameOf = (path: string): string => asWritten(relative(directory, path)) || '.'
  const boundary: Boundary = {
    directory,
    contains,
    containsAll: (path) => boundary.outerLinkIn(path) === undefined,
    nameOf,
    describe: (path) => `${nameOf(path)} leads outside the repository, and is not read`,
    outerLinkIn: (path) => {
      if (!contains(path)) return path
      const queue = new Map([[realPathOf(path), path]])
      for (const parent of queue.values()) {
        for (const entry of isDirectory(parent) ? readdirSync(parent, { withFileTypes: true }) : []) {
          const own = join(parent, entry.name)
          if (unrelatedNames.includes(entry.name)) continue
          if (entry.isSymbolicLink() && !contains(own)) return own
          if (!entry.isFile() && !queue.has(realPathOf(own))) queue.set(realPathOf(own), own)
        }
      }
      return undefined
    },
  }
  return boundary
}

export function findGitRoot(directory: string): string | undefined {
  const path = resolve(directory)
  if (existsSync(join(path, '.git'))) return path
  return dirname(path) === path ? undefined : findGitRoot(dirname(path))
}

/** Resolves the links in the part of the path that exists. */
export function realPathOf(path: string): string {
  const full = resolve(path)
  try {
    return resolveLinks(full)
  } catch {
    return dirname(full) === full ? full : join(realPathOf(dirname(full)), basename(full))
  }
}

/** For one read of a tree, which tests each of its files several times. A write must see the links as they are then. */
export function rememberRealPaths(): typeof realPathOf {
  const known = new Map<string, string>()
  return (path) => getOrAdd(known, path, () => realPathOf(path))
}

export function isWithin(directory: string, path: string): boolean {
  // A review compares thousands of paths, and most are written with their directory.
  if (directory !== '' && path.startsWith(`${directory}/`) && !path.includes('..')) return true
  const rest = relative(directory, path)
  return rest.split('/')[0] !== '..' && !isAbsolute(rest)
}
