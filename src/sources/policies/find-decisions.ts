/** Finds the decisions files of a review: all that count, and the one in which a namespace stores new decisions. */

import { existsSync, readFileSync } from 'node:fs'
import { badArgument } from '#base/failure'
import { getOrAdd } from '#base/get-or-add'
import { isOnlyShared } from '#policies/assessment/locate-decisions'
import type { NamespaceInput } from '#policies/assessment/workspace'
import { decisionsFile, isMisnamedDecisionsFile } from '#policies/decisions/decisions'
import { basename, dirname, join, relative, resolve } from '#system/paths'
import { listDirectory } from '../list-directory'
import { isExactFile } from '../path-spelling'
import { rejectUnreachable } from '../policy-directory'
import { type Boundary, isWithin } from '../repository/boundary'
import { isUntrusted, parentsOf } from './find-root'
import type { GroupedRepository } from './group-pieces'
import { isFile } from './trace-policies'

type File = NamespaceInput['decisions']

export type DecisionsFinder = {
  /** The nearest file that exists, or else the first of `places`. The search goes up to `limit`, and then to `fallbacks`. */
  readonly nearest: (places: readonly string[], limit: string, fallbacks?: readonly string[]) => File
  readonly all: (foreignDirectories: readonly string[]) => NonNullable<NamespaceInput['allDecisions']>
  readonly atRoot: () => File
  readonly misnamed: readonly string[]
}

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
  return {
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
