/** Writes the files of a command, unless another process is writing them, or has changed them since they were read. */
import type { PolicyFiles } from '#policies/files/parse-policies'
import { rejectChangedFiles, rejectOtherWriters, writeFiles } from '#sources/policy-directory'
import { dirname, relative } from '#system/paths'

/** `edits` has the new texts and `read` those that the review has read, each by its absolute path. */
type Write = { readonly edits: PolicyFiles; readonly read: PolicyFiles; readonly root: string }

export function saveFiles(directory: string, { edits, read, root }: Write): void {
  writeFiles(directory, new Map([...edits].map(([path, text]) => [relative(directory, path), text])), () => {
    rejectOtherWriters([...read.keys(), ...edits.keys()].map((path) => dirname(path)))
    rejectChangedFiles(root, read, [...edits.keys()])
  })
}
