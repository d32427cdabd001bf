/** Writes the files of a review so that neither a kill nor a second review leaves a call allowed that nobody has allowed. */

import type { PolicyFiles } from '#policies/files/parse-policies'
import { isDecisionsFile } from '#policies/store/decisions'
import { withWaitLinesOf } from '#policies/store/decisions-text'
import { rejectChangedFiles, rejectOtherWriters, writeFiles } from '#sources/policy-directory'
import { dirname, relative } from '#system/paths'

/** `edits` has the new texts and `read` those that the review has read, each by its absolute path. */
type Write = { readonly edits: PolicyFiles; readonly read: PolicyFiles; readonly root: string }

export function writeEdits(directory: string, { edits, read, root }: Write): void {
  const write = (files: Iterable<readonly [string, string]>, confirm?: () => void): void =>
    writeFiles(directory, new Map([...files].map(([path, text]) => [relative(directory, path), text])), confirm)
  // A wait that ends keeps its line until its rule is gone, or its answer is stored.
  const interim = new Map(
    [...edits].map(([path, text]) => [
      path,
      isDecisionsFile(path) ? withWaitLinesOf(read.get(path) ?? '', text) : text,
    ]),
  )
  write(interim, () => {
    rejectOtherWriters([...read.keys(), ...edits.keys()].map((path) => dirname(path)))
    rejectChangedFiles(root, read, [...edits.keys()])
  })
  write([...edits].filter(([path, text]) => interim.get(path) !== text))
}
