/** Finds the decisions files of a review: all that count, and the one in which a namespace stores new decisions. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { badArgument } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import { isOnlyShared } from '#policies/assessment/locate-decisions'
import type { NamespaceInput } from '#policies/assessment/workspace'
import { decisionsFile, isDecisionsFile, isMisnamedDecisionsFile } from '#policies/decisions/decisions'
import { basename, dirname, join, relative, resolve } from '#system/paths'
import { listDirectory } from '../list-directory'
import { isDirectory } from '../optional-files'
import { isExactFile } from '../path-spelling'
import { rejectUnreachable } from '../policy-directory'
import { type Boundary, isWithin } from '../repository/boundary'
import { isUntrusted, parentsOf } from './find-root'
import type { GroupedRepository } from './group-pieces'
import { isFile, type Piece } from './trace-policies'

type File = NamespaceInput['decisions']

export type DecisionsFinder = {
  /** The nearest file that exists, or else the first of `places`. The search goes up to `limit`, and then to `fallbacks`. */
  readonly nearest: (places: readonly string[], limit: string, fallbacks?: readonly string[]) => File
  readonly all: (foreignDirectories: readonly string[]) => NonNullable<NamespaceInput['allDecisions']>
  readonly atRoot: () => File
  readonly misnamed: readonly string[]
  /** The files in and above the directories that these pieces read, such as the base of an overlay. */
  readonly inheritedBy: (pieces: readonly Piece[], foreignDirectories: readonly string[]) => InheritedFiles
}

type InheritedFiles = { readonly files: readonly File[]; readonly misnamed: readonly string[] }

export async function openDecisions(
  { root, directory }: GroupedRepository,
  boundary: Boundary,
  isRead: (path: string) => boolean,
): Promise<DecisionsFinder> {
  const files = new Map<string, File>()
  const read = (path: string): File => {
    if (isUntrusted() && !boundary.contains(path)) throw badArgument(boundary.describe(path))
    return getOrAdd(files, resolve(path), () => ({
      path,
      text: isExactFile(path) ? readFileSync(path, 'utf8') : undefined,
    }))
  }
  const { ignored } = existsSync(directory) ? await listDirectory(directory, isRead) : { ignored: [] }
  const listed = ignored.filter((path) => basename(path) === decisionsFile && isRead(path))
  for (const path of listed) await rejectUnreachable(path)
  const below = listed.filter(isFile)
  const lists = new Map<string, ReturnType<DecisionsFinder['all']>>()
  const rootPath = join(directory, decisionsFile)
  const isHome = (path: string): boolean =>
    isExactFile(path) && !(resolve(path) === resolve(rootPath) && isOnlyShared(read(path), below.length))
  const listings = new Map<string, readonly string[]>()
  const listIn = (folder: string): readonly string[] =>
    getOrAdd(listings, folder, () =>
      isWithin(root, folder) ? listDecisionFiles(join(root, relative(root, folder)), boundary) : [],
    )
  return {
    inheritedBy(pieces, foreignDirectories) {
      const paths = [...new Set(pieces.flatMap(directoriesOf))]
        .flatMap(listIn)
        .filter((path) => !foreignDirectories.some((one) => isWithin(one, dirname(path))))
      return { files: paths.filter(isDecisionsFile).map(read), misnamed: paths.filter(isMisnamedDecisionsFile) }
    },
    atRoot: () => read(rootPath),
    misnamed: ignored.filter((path) => isMisnamedDecisionsFile(path) && isRead(path)),
    nearest(places, limit, fallbacks = []) {
      const above = parentsOf(resolve(places[0] ?? ''))
        .filter((one) => isWithin(limit, one))
        .map((one) => join(root, relative(root, one)))
      const candidates = [...places, ...above, directory, ...fallbacks].map((one) => join(one, decisionsFile))
      return read(candidates.find(isHome) ?? candidates[0] ?? '')
    },
    all: (foreignDirectories) =>
      getOrAdd(lists, foreignDirectories.join('\n'), () =>
        below.map((path) => ({
          file: read(path),
          isForeign: foreignDirectories.some((one) => isWithin(one, dirname(path))),
        })),
      ),
  }
}

/** The absolute paths of the directories that a piece reads, and of their parents. */
const directoriesOf = memoize(({ slots }: Piece): readonly string[] => {
  const own = new Set(slots.flatMap(({ directory, files }) => [directory, ...files.map((file) => dirname(file))]))
  return [...new Set([...own].flatMap((one) => [resolve(one), ...parentsOf(resolve(one))]))]
})

/** The decisions file of one directory, and the files that are probably meant as one. */
function listDecisionFiles(directory: string, boundary: Boundary): readonly string[] {
  if (!boundary.contains(directory) || !isDirectory(directory)) return []
  return readdirSync(directory)
    .filter((name) => isDecisionsFile(name) || (isMisnamedDecisionsFile(name) && !/\.(?:ya?ml|json)$/i.test(name)))
    .map((name) => join(directory, name))
    .filter(isFile)
}
