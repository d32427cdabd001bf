/**
 * Compares a written path with the names on disk, with one result on every system.
 * Windows and macOS ignore letter case, and Windows accepts backslashes. Deployers run on Linux, which does neither.
 */

import { existsSync, readdirSync, statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { basename, dirname, isAbsolute, join } from '#system/paths'
import { isFile } from './optional-files'

/** PATH_MAX of Linux. */
const maxPathLength = 4096

/** Returns a relative path as Linux needs it: with forward slashes, and with the letter case of each name that exists. */
export function correctSpelling(directory: string, path: string): string {
  if (isAbsolute(path) || path.length > maxPathLength) return path
  const names: string[] = []
  for (const name of path.split(/[\\/]/)) names.push(nameOnDisk(join(directory, ...names), name))
  return names.join('/')
}

export function isMisspelled(directory: string, path: string): boolean {
  return correctSpelling(directory, path) !== path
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
