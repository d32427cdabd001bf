/** Finds the decisions files of a review: all that count, and the one in which a namespace stores new decisions. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { decodeEditable } from '#base/decode-bytes'
import { badArgument, undefinedOnError } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { once } from '#base/memoize'
import { directoryOf } from '#policies/files/policy-manifest'
import { accessFormat } from '#policies/store/access-file'
import type { StoredFile, StoreEntry } from '#policies/store/decision-store'
import { parseAccessOf } from '#policies/store/decision-store'
import {
  accessPathOf,
  decisionsFile,
  decisionsPathOf,
  isMisnamedDecisionsFile,
  isReviewFile,
} from '#policies/store/decisions'
import { parseDecisions } from '#policies/store/decisions-text'
import { chooseDecisionsFile } from '#policies/store/locate-decisions'
import { dirname, join, relative, resolve } from '#system/paths'
import { listDirectory } from '../list-directory'
import { isDirectory } from '../optional-files'
import { isExactFile } from '../path-spelling'
import { rejectUnreachable } from '../policy-directory'
import { type Boundary, isWithin } from '../repository/boundary'
import { isUntrusted, parentsOf } from './find-root'
import type { GroupedRepository } from './group-pieces'
import { earlierFilesOf } from './migrate/earlier-files'
import { isFile } from './trace-policies'

export type DecisionsFinder = {
  /** The file that gets new decisions: the nearest one that exists in or above `home`, or else a new one there. */
  readonly nearest: (home: string, fallbacks?: readonly string[]) => StoredFile
  readonly own: () => readonly StoreEntry[]
  /** The files that the cluster shares with others. */
  readonly included: () => readonly StoredFile[]
  /**
   * The folder of the access file that has a namespace's line, or that gets it as the one file of several namespaces.
   * It is relative to the directory, and is empty or ends with a slash.
   */
  readonly folderOfLines: (namespace: string) => string | undefined
  /** The same as a path. The access file of the directory itself also gets each new namespace. */
  readonly directoryOfLines: (namespace: string) => string | undefined
  readonly atRoot: () => StoredFile
  readonly misnamed: readonly string[]
}

export async function openDecisions(
  repository: GroupedRepository,
  boundary: Boundary,
  isRead: (path: string) => boolean,
): Promise<DecisionsFinder> {
  const { root, directory, declaration } = repository
  const files = new Map<string, StoredFile>()
  const readText = (path: string): string | undefined => {
    if (isUntrusted() && !boundary.contains(path)) throw badArgument(boundary.describe(path))
    return isExactFile(path) ? decodeEditable(readFileSync(path), path) : undefined
  }
  const read = (path: string): StoredFile =>
    getOrAdd(files, resolve(path), () => ({ path, text: readText(path), access: readText(accessPathOf(path)) }))
  const { ignored } = existsSync(directory) ? await listDirectory(directory, isRead) : { ignored: [] }
  const listed = ignored.filter((path) => isReviewFile(path) && isRead(path))
  for (const path of listed) await rejectUnreachable(path)
  const earlier = splitEarlierFiles(earlierFilesOf(repository).map(read))
  const below = [...new Set(listed.filter(isFile).map(decisionsPathOf)), ...earlier.own.map(({ path }) => path)]
  const rootPath = join(directory, decisionsFile)
  const namespacesAt = (path: string): readonly string[] => namespacesOf(read(path))
  const isAtRoot = (path: string): boolean => resolve(path) === resolve(rootPath)
  const pathOfLines = (namespace: string): string | undefined =>
    below.find((path) => namespacesAt(path).includes(namespace)) ??
    below.find((path) => below.length === 1 && !isAtRoot(path) && namespacesAt(path).length > 1)
  const include = (folder: string): StoredFile => {
    const file = read(join(folder, decisionsFile))
    const marker = declaration.marker?.path
    if ((file.text ?? file.access) === undefined)
      throw badArgument(
        `${marker} includes ${folder}, which has no access file and no decisions file; create ${accessPathOf(file.path)} with the line "format ${accessFormat}", or delete the include line`,
      )
    if (namespacesOf(file).length > 0)
      throw badArgument(
        `${accessPathOf(file.path)} has a namespace line, so ${marker} cannot include it; delete that line`,
      )
    return { ...file, isIncluded: true }
  }
  return {
    own: once(() => below.map((path) => ({ file: read(path), isOwn: true }))),
    included: once(() => [...declaration.includes.map(include), ...earlier.shared]),
    folderOfLines(namespace) {
      const path = pathOfLines(namespace)
      return path && directoryOf(relative(directory, path))
    },
    directoryOfLines(namespace) {
      const path = pathOfLines(namespace) ?? below.find((one) => isAtRoot(one) && namespacesAt(one).length > 0)
      return path && dirname(path)
    },
    atRoot: () => read(rootPath),
    misnamed: [
      ...ignored.filter((path) => isMisnamedDecisionsFile(path) && isRead(path)),
      ...declaration.includes.flatMap(misnamedFilesIn),
    ],
    nearest(home, fallbacks = []) {
      const above = parentsOf(resolve(home))
        .filter((one) => isWithin(directory, one))
        .map((one) => join(root, relative(root, one)))
      return chooseDecisionsFile({
        directories: [home, ...above, directory, ...fallbacks],
        fileIn: (one) => read(join(one, decisionsFile)),
        root: read(rootPath),
        fileCount: below.length,
      })
    },
  }
}

/** The command reports a broken file when it reads the lines. */
function namespacesOf(file: StoredFile): readonly string[] {
  return undefinedOnError(() => parseAccessOf(file))?.namespaces ?? []
}

/** A base is shared if its lines name no namespace, or if an overlay has the lines of its namespace too. */
function splitEarlierFiles(files: readonly StoredFile[]): Readonly<Record<'own' | 'shared', readonly StoredFile[]>> {
  const own = files.filter((file, index) => {
    const claimed = files.slice(0, index).flatMap(namespacesOf)
    const namespaces = namespacesOf(file)
    return file.access === undefined || (namespaces.length > 0 && !namespaces.some((name) => claimed.includes(name)))
  })
  return { own, shared: files.filter((file) => !own.includes(file)) }
}

function misnamedFilesIn(folder: string): readonly string[] {
  return (isDirectory(folder) ? readdirSync(folder) : [])
    .filter(isMisnamedDecisionsFile)
    .map((name) => join(folder, name))
}

/** True for a line of a decisions file that is not inherited: an accepted risk, a retired connection or a direction. */
export function isForOneCluster(line: string): boolean {
  // The reader of the whole file reports a mistake, with its place.
  const parsed = undefinedOnError(() => parseDecisions(line, decisionsFile))
  return parsed !== undefined && (parsed.directions.size > 0 || parsed.decisions.some(({ verb }) => verb !== 'deny'))
}
