/**
 * Compares a written path with the names on disk, with one result on every system.
 * Windows and macOS ignore letter case, and Windows accepts backslashes. Deployers run on Linux, which does neither.
 */

import { existsSync, readdirSync, statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { basename, dirname, isAbsolute, join, posix, rootOf, withSlashes } from '#system/paths'
import { isFile } from './optional-files'

/** PATH_MAX of Linux. */
const maxPathLength = 4096

/** Characters of Unicode's private use area, which keep this system from finding a file that Linux would not find. */
const backslashMark = '\uf05c'
const otherCaseMark = '\uf000'

/**
 * Joins a directory with a path that a repository contains, or with a well-known file name.
 * The result exists only if Linux would find it, so the code that uses it needs no check of its own.
 * Use it to read files, and pass it through `asWritten` to print or hash it.
 */
export function pathIn(directory: string, ...parts: readonly string[]): string {
  const written = posix.join('.', ...parts)
  if (withSlashes(written) !== written) return join(directory, written.replaceAll('\\', backslashMark))
  const path = join(directory, written)
  if (!existsSync(path) || correctCase(directory, written) === written) return path
  return join(dirname(path), otherCaseMark + basename(path))
}

/** Restores the spelling of a path from `pathIn`. */
export function asWritten(path: string): string {
  return path.replaceAll(backslashMark, '\\').replaceAll(otherCaseMark, '')
}

/** Returns a path of the user in the letter case of the files that this system finds for it. The rest stays as typed. */
export function pathOnDisk(typed: string): string {
  const root = rootOf(typed)
  const names: string[] = []
  for (const name of withSlashes(typed).slice(root.length).split('/')) {
    const parent = join(root + names.join('/'))
    names.push(existsSync(join(parent, name)) ? nameOnDisk(parent, name) : name)
  }
  return root + names.join('/')
}

/** Returns a relative path as Linux needs it: with forward slashes, and with the letter case of each name that exists. */
export function correctSpelling(directory: string, path: string): string {
  if (isAbsolute(path) || path.length > maxPathLength) return path
  return correctCase(directory, path.replaceAll('\\', '/'))
}

function correctCase(directory: string, path: string): string {
  const names: string[] = []
  for (const name of path.split('/')) names.push(nameOnDisk(join(directory, ...names), name))
  return names.join('/')
}

/** True if the path is a file whose name has this letter case. */
export function isExactFile(path: string): boolean {
  return isFile(path) && nameOnDisk(dirname(path), basename(path)) === basename(path)
}

/** Returns the name itself, unless the directory has it only in another letter case. */
export function nameOnDisk(directory: string, name: string): string {
  const [lower, upper] = [name.toLowerCase(), name.toUpperCase()]
  const has = (spelling: string): boolean => existsSync(join(directory, spelling))
  // A directory can have thousands of files, and need not be listed if it distinguishes letter case.
  if (lower === upper || (has(name) && !has(name === upper ? lower : upper))) return name
  const names = undefinedOnError(() => namesIn(directory)) ?? new Set<string>()
  return names.has(name) ? name : ([...names].find((one) => one.toLowerCase() === lower) ?? name)
}

type DirectoryListing = { readonly version: string; readonly names: ReadonlySet<string> }

const listings = new Map<string, DirectoryListing>()

/** FAT has the coarsest timestamps. A directory that changed within this time can change again and keep its timestamp. */
const timestampStepMs = 2000

/** Lists a directory once for all of its files, and again after it has changed. */
function namesIn(directory: string): ReadonlySet<string> {
  const { ino, mtimeMs, ctimeMs } = statSync(directory)
  const version = `${ino} ${mtimeMs} ${ctimeMs}`
  const known = listings.get(directory)
  if (known?.version === version) return known.names
  const isSettled = Date.now() - mtimeMs > timestampStepMs
  const names = new Set(readdirSync(directory))
  if (isSettled) listings.set(directory, { version, names })
  return names
}
