/** Resolves the DIR of a command that works on the files of one cluster, and reads neither its objects nor a record. */

import { badArgument } from '#base/failure'
import { plainPoliciesOf } from '#policies/files/list-plain-directory'
import { namespaceOf } from '#policies/files/policy-manifest'
import { joinStores, ownFilesOf, parseAccessOf, rootFileOf } from '#policies/store/decision-store'
import { rootOf } from '#policies/store/workspace'
import { isDirectory } from '../optional-files'
import { deployedPiecesOf } from './deployed-pieces'
import { type OpenOptions, openPolicies, type PolicyStore } from './open-policies'
import { unplaced } from './trace-policies'
import { unrenderedDirectoriesOf } from './unrendered-lines'

export type EntryDirectory = {
  readonly store: PolicyStore
  /** The namespaces that the directory's objects or access files name, sorted. */
  readonly namespaces: readonly string[]
  /** Those, and the namespaces for which only the manifests have policies. */
  readonly checked: readonly string[]
}

/**
 * `only` is the one namespace that the user has named. Objects without a namespace then go to it, as in the review.
 */
export async function openEntryDirectory(
  directory: string,
  options: OpenOptions,
  only?: string,
): Promise<EntryDirectory> {
  if (!isDirectory(directory))
    throw badArgument(`${directory} is not a directory; name the directory of the policies, or that of their cluster`)
  const store = await openPolicies(directory, options, only)
  if (only === undefined) rejectUnrenderedLines(store)
  const namespaces = namespacesIn(store, only)
  const checked = [...new Set([...namespaces, ...namespacesOfOtherPolicies(store)])].sort()
  // The files of a cluster are read through those of a namespace, also if they have only `namespace *`.
  const standIn = only ?? 'default'
  const isOnlyRoot = checked.length === 0 && rootFileOf(store.filesOf(standIn))?.access !== undefined
  return { store, namespaces, checked: isOnlyRoot ? [standIn] : checked }
}

function namespacesOfOtherPolicies({ repository: { entryPoints } }: PolicyStore): readonly string[] {
  return entryPoints
    .flatMap(({ isSelected, pieces }) => (isSelected ? pieces : []))
    .flatMap(({ policies }) => policies.flatMap(({ object }) => namespaceOf(object) ?? []))
    .filter(isNamespaceName)
}

/** An overlay that fails to render names no namespace, so its lines would be left out without a word. */
function rejectUnrenderedLines({ repository }: PolicyStore): void {
  const [failed] = unrenderedDirectoriesOf(repository)
  if (failed !== undefined)
    throw badArgument(`nothing was done, because ${failed.directory} cannot be rendered: ${failed.reason}`)
}

const isNamespaceName = (name: string): boolean => name !== unplaced && !name.includes('${')

function namespacesIn({ repository, filesOf }: PolicyStore, only: string | undefined): readonly string[] {
  const objects = deployedPiecesOf(repository).flatMap((piece) => piece.objects)
  const rendered = [...new Set(objects.flatMap((object) => namespaceOf(object) ?? []))].filter(isNamespaceName)
  const views = (rendered.length > 0 ? rendered : [only ?? 'default']).map(filesOf)
  const listed = views.map((view) =>
    view.directory === undefined ? [] : plainPoliciesOf(view.files, rootOf(view), view.rendering),
  )
  // The views of one plain directory have the same list.
  const plain = [...new Set(listed)].flat()
  // A namespace that is deployed from elsewhere can have its decisions here.
  const decided = ownFilesOf(joinStores(views)).flatMap((file) => parseAccessOf(file).namespaces)
  return [...new Set([...rendered, ...plain.flatMap((policy) => namespaceOf(policy) ?? []), ...decided])].sort()
}
