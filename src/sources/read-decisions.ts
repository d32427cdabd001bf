/** Reads the decisions of `policy review` that lie among the given policies. */

import { readFileSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { decisionsOfFiles } from '#policies/assessment/workspace'
import { type Decisions, decisionsFile } from '#policies/decisions/decisions'
import { listDirectory } from './list-directory'

/** Each path is a directory, or a file beside the decisions. */
export async function readDecisions(paths: readonly string[]): Promise<Decisions> {
  const statOf = (path: string): ReturnType<typeof statSync> => statSync(path, { throwIfNoEntry: false })
  const found = new Set<string>()
  for (const path of paths.filter((one) => one !== '-')) {
    const candidates = statOf(path)?.isDirectory()
      ? (await listDirectory(path)).ignored
      : [join(dirname(path), decisionsFile)]
    for (const file of candidates) if (basename(file) === decisionsFile && statOf(file)?.isFile()) found.add(file)
  }
  return decisionsOfFiles([...found].map((path) => ({ path, text: readFileSync(path, 'utf8') })))
}
