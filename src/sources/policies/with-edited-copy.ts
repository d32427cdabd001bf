/** A scratch copy of a repository with some edits, which shows what they would deploy before any file is written. */

import { cpSync, lstatSync, statSync } from 'node:fs'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { basename, join, relative, resolve } from '#system/paths'
import { isFile } from '../optional-files'
import { writeFiles } from '../policy-directory'
import { unrelatedNames } from '../render-cache'
import { isWithin, realPathOf } from '../repository/boundary'
import { withScratchDirectory } from '../run-render-tool'

/** Turns a path of the repository into that of the copy. Any other path stays as it is. */
export type InCopy = (path: string) => string

export function withEditedCopy<Result>(
  root: string,
  edits: PolicyFiles,
  use: (inCopy: InCopy) => Promise<Result>,
): Promise<Result> {
  return withScratchDirectory(async (scratch) => {
    const [real, copy] = [realPathOf(root), join(scratch, basename(resolve(root)))]
    const inCopy: InCopy = (path) =>
      isWithin(real, realPathOf(path)) ? join(copy, relative(real, realPathOf(path))) : path
    const filter = (path: string): boolean =>
      !unrelatedNames.includes(basename(path)) &&
      (lstatSync(path).isSymbolicLink() || statSync(path).isDirectory() || isFile(path))
    cpSync(real, copy, { recursive: true, verbatimSymlinks: true, filter })
    writeFiles(copy, new Map([...edits].map(([path, text]) => [relative(copy, inCopy(path)), text])))
    return use(inCopy)
  })
}
