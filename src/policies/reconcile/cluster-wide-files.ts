/** The files of Portolan's cluster-wide policies. Such a policy has no namespace, so it is deployed with the policies of one. */

import { badRequest } from '#diagnosis/context/query-error'
import { splitDocuments } from '#policies/files/parse-policies'
import { deletedFile, directoryOf } from '#policies/files/policy-manifest'
import type { Edits } from './edit-policy'
import { unlist } from './list-in-kustomization'
import type { PolicyFolder } from './target'

/** A directory that kubectl applies as it is has the policies at its root. `present` is the file that the policy has. */
export function clusterWideDirectoryOf({ parsed: { home, rendering } }: PolicyFolder, present = ''): string {
  return rendering !== undefined || home.kustomization !== undefined ? home.directory : directoryOf(present)
}

/** Orders the namespaces that can edit these files. The best one gets its new files beside them. */
export function rankAsHomeOf({ files, parsed }: PolicyFolder, paths: readonly string[]): number {
  if (!paths.every((path) => files.has(path))) return 2
  return paths.every((path) => directoryOf(path) === parsed.home.directory) ? 0 : 1
}

export function pathOfPolicy({ parsed }: PolicyFolder, name: string): string {
  return parsed.manifests.get(name)?.origin.file ?? ''
}

/** Throws unless the policy has a file of its own that may be edited. */
export function ownFileOf(folder: PolicyFolder, name: string): string {
  const file = pathOfPolicy(folder, name)
  const text = folder.files.get(file)
  const isAlone = text !== undefined && splitDocuments(text).filter((one) => /^[^#\s-]/m.test(one)).length === 1
  const lock = folder.parsed.locks.get(name) ?? (isAlone ? undefined : 'it does not have a file of its own')
  if (lock !== undefined)
    throw badRequest(`no file was changed, because ${name} in ${folder.root}${file} cannot be edited: ${lock}`)
  return file
}

export function deleteListedFile(folder: PolicyFolder, path: string, edits: Edits): void {
  if (!unlist(folder, path, edits))
    throw badRequest(`no file was changed, because ${folder.root}${path} cannot be taken out of its kustomization`)
  edits.set(path, [deletedFile])
}
