/** Reads the decisions of `policy review` that lie among the given policies. */

import { statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { decodeEditable } from '#base/decode-bytes'
import { accessFile } from '#policies/access/access-line'
import type { StoredFile } from '#policies/store/decision-store'
import type { Decisions } from '#policies/store/decisions'
import { accessPathOf, decisionsFile, decisionsPathOf, isReviewFile } from '#policies/store/decisions'
import { decisionsOfFiles } from '#policies/store/join-decisions'
import { dirname } from '#system/paths'
import { explainFileError } from './explain-file-error'
import { listDirectory } from './list-directory'
import { pathIn } from './path-spelling'
import { isForOneCluster } from './policies/find-decisions'
import { findInheritedDecisions } from './policies/find-inherited-decisions'

export async function readDecisions(paths: readonly string[]): Promise<Decisions> {
  return decisionsOfFiles(await readDecisionFiles(paths))
}

export type DecisionFiles = readonly StoredFile[]

/**
 * Each path is a directory, or a file beside the decisions.
 * With the result of an `earlier` call, the inherited files are read again without a new render to find them.
 */
export async function readDecisionFiles(paths: readonly string[], earlier?: DecisionFiles): Promise<DecisionFiles> {
  const statOf = (path: string): ReturnType<typeof statSync> => statSync(path, { throwIfNoEntry: false })
  const found = new Set<string>()
  for (const path of paths.filter((one) => one !== '-')) {
    const candidates = statOf(path)?.isDirectory()
      ? (await listDirectory(path)).ignored
      : [decisionsFile, accessFile].map((name) => pathIn(dirname(path), name))
    for (const file of candidates) if (isReviewFile(file) && statOf(file)?.isFile()) found.add(decisionsPathOf(file))
  }
  const read = async (path: string): Promise<string | undefined> =>
    statOf(path) &&
    readFile(path).then(
      (bytes) => decodeEditable(bytes, path),
      async (error: unknown) => {
        throw await explainFileError(path, error)
      },
    )
  const inherited = earlier?.map(({ path }) => path) ?? []
  if (earlier === undefined)
    for (const path of paths.filter((one) => one !== '-' && statOf(one)?.isDirectory()))
      inherited.push(...(await findInheritedDecisions(path)))
  return Promise.all(
    [...new Set([...found, ...inherited])].map(async (path) => {
      const [text, access] = await Promise.all([read(path), read(accessPathOf(path))])
      return {
        path,
        // Empty lines keep the line numbers.
        text: found.has(path) ? text : text?.replaceAll(/.+/g, (line) => (isForOneCluster(line) ? '' : line)),
        // In an earlier format, the decisions file has every denial.
        access: /^\W*format\s+[12]\b/m.test(access ?? '') && !/^format\s+3\b/m.test(access ?? '') ? undefined : access,
      }
    }),
  )
}
