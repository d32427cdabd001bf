/** Notices the files that come, change or go while a review waits for its user. Its result would not be that of the files on disk. */

import { existsSync, statSync } from 'node:fs'
import { badArgument } from '#base/failure'
import { isKustomization, mayHavePolicy } from '#policies/files/policy-manifest'
import { isReviewFile } from '#policies/store/decisions'
import { resolve } from '#system/paths'
import { listDirectory } from '../list-directory'
import { readSmallFile } from '../repository/read-kustomizations'

/** The size and the modification time of each file that has content, by its absolute path. */
export type DirectoryState = ReadonlyMap<string, string>

export async function readDirectoryState(
  directory: string,
  isRead: (path: string) => boolean,
): Promise<DirectoryState> {
  const { files, ignored } = existsSync(directory) ? await listDirectory(directory, isRead) : { files: [], ignored: [] }
  return new Map(
    [...files, ...ignored.filter(isAlwaysInput)].filter(isRead).flatMap((path) => {
      const stats = statSync(path, { throwIfNoEntry: false })
      return stats?.isFile() && stats.size > 0 ? [[resolve(path), `${stats.size} ${stats.mtimeMs}`] as const] : []
    }),
  )
}

/** Throws for a difference that can change the review. `texts` are the files that it has read, which count only by their content. */
export async function rejectChangedState(
  before: DirectoryState,
  after: DirectoryState,
  texts: ReadonlyMap<string, string>,
): Promise<void> {
  for (const path of new Set([...before.keys(), ...after.keys()])) {
    if (before.get(path) === after.get(path)) continue
    const [old, text] = [texts.get(path), await readSmallFile(path)]
    if (text !== undefined && text === old) continue
    // A file of flows can grow beside the policies.
    if (!isAlwaysInput(path) && ![old, text].some((one) => one !== undefined && mayHavePolicy(one))) continue
    const change = before.has(path) ? 'changed' : 'is new: the directory changed'
    throw badArgument(`${path} ${change} during the review, so no file was written; review again`)
  }
}

function isAlwaysInput(path: string): boolean {
  return /\.ya?ml$/i.test(path) || isReviewFile(path) || isKustomization(path)
}
