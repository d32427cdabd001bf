/** Finds the directories that cannot matter for a new `allow` line, so that the command need not parse them. */

import { statSync } from 'node:fs'
import { undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { accessFile } from '#policies/access/access-line'
import { decisionsFile, isReviewFile } from '#policies/store/decisions'
import { basename, dirname, join, resolve } from '#system/paths'
import { listDirectory, manifestFileName } from '../../list-directory'
import { isRenderRoot } from '../../render-directory'
import { isWithin } from '../../repository/boundary'
import { whyExcessive } from '../../repository/excessive-file'
import type { ReadBytes } from '../../tree-reader'
import type { FolderLines } from './related-folders'
import { findRelatedFolders } from './related-folders'
import { createShapeCheck } from './shape-check'

export type UnrelatedDirectories = {
  /** Absolute paths. */
  readonly directories: readonly string[]
  /** The text of each of their files, by its absolute path. */
  readonly texts: ReadonlyMap<string, string>
}

export const noUnrelated: UnrelatedDirectories = { directories: [], texts: new Map() }

/** The texts of one directory by their file names. The reviewed directory itself has the name ''. */
type Folders = ReadonlyMap<string, ReadonlyMap<string, string>>

/**
 * `ends` are the namespaces of the new line. The result is empty unless nothing else in the repository is a manifest,
 * and each subdirectory has valid policies for only the namespace of its name.
 */
export async function findUnrelated(
  root: string,
  directory: string,
  ends: readonly string[],
  readBytes: ReadBytes,
): Promise<UnrelatedDirectories> {
  const top = resolve(directory)
  const folders = await readFolders(resolve(root), top, readBytes)
  if (folders === undefined || !ends.some((end) => folders.get(end)?.has(accessFile))) return noUnrelated
  const lines = [...folders].map(
    ([name, texts]): FolderLines => ({ name, access: texts.get(accessFile), decisions: texts.get(decisionsFile) }),
  )
  const related = findRelatedFolders(lines, ends)
  const unrelated = lines.filter(({ name }) => !related.has(name))
  // A command that needs objects reads the directory again, so a small saving would not pay.
  if (unrelated.length <= related.size) return noUnrelated
  const check = createShapeCheck()
  const hasValidPolicies = (name: string, texts: ReadonlyMap<string, string>): boolean =>
    check.arePoliciesOf(
      name,
      [...texts].flatMap(([file, text]) => (isReviewFile(file) ? [] : text)),
    )
  if (!unrelated.every(check.areLinesOfFolder) || ![...folders].every(([name, own]) => hasValidPolicies(name, own)))
    return noUnrelated
  const directories = unrelated.map(({ name }) => join(top, name))
  const texts = directories.flatMap((path) =>
    [...(folders.get(basename(path)) ?? [])].map(([file, text]) => [`${path}/${file}`, text] as const),
  )
  return { directories, texts: new Map(texts) }
}

/** Returns undefined for any other layout. The reader of the whole directory also reports the files that cannot be read. */
async function readFolders(root: string, top: string, readBytes: ReadBytes): Promise<Folders | undefined> {
  let hasLink = false
  const listing = await listDirectory(root, () => {
    hasLink = true
    return false
  }).catch(() => undefined)
  if (listing === undefined || hasLink) return undefined
  const ignored = new Set(listing.ignored)
  const folders = new Map<string, Map<string, string>>([['', new Map()]])
  const isHarmless = (path: string): boolean => {
    if (!manifestFileName.test(path)) return true
    // Of the hidden files, only the settings are read.
    if (ignored.has(path)) return basename(path).startsWith('.') && !basename(path).startsWith('.portolan')
    if (path.endsWith('.gz') || isWithin(top, path) || whyExcessive(path, readBytes) !== undefined) return false
    return !/kind|apiVersion|\0/i.test(readBytes(path).toString())
  }
  const take = (path: string): boolean => {
    const [parent, file] = [dirname(path), basename(path)]
    const name = parent === top ? '' : dirname(parent) === top ? basename(parent) : undefined
    if (isRenderRoot(path)) return false
    if (!isReviewFile(file) && (!name || ignored.has(path) || !/\.ya?ml$/.test(file))) return isHarmless(path)
    if (name === undefined) return !isWithin(top, path)
    if (!isSmallFile(path)) return false
    getOrAdd(folders, name, () => new Map()).set(file, readBytes(path).toString())
    return true
  }
  // The order of the listing is that in which the lines of two files count.
  return undefinedOnError(() => [...listing.ignored, ...listing.files].every(take)) ? folders : undefined
}

/** A pipe would block the read. */
function isSmallFile(path: string): boolean {
  const stats = statSync(path)
  return stats.isFile() && stats.size < 1024 * 1024
}
