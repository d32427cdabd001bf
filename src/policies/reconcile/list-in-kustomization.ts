/** Keeps the kustomization of a directory in step with the policy files that a plan adds or deletes. */

import { isScalar, isSeq } from 'yaml'
import type { ObjectRef } from '#base/finding'
import { printRef } from '#base/finding'
import { badRequest } from '#diagnosis/context/query-error'
import { appendItems, findNode, parseNode, removeItem } from '#policies/files/edit-yaml'
import { parseGeneratedKustomization, printKustomization } from '#policies/files/kustomization-text'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile, directoryOf, isKustomization } from '#policies/files/policy-manifest'
import type { Edits } from './edit-policy'
import type { PolicyFolder } from './target'

/** Lists each new file in the kustomization of its directory, if that has one. */
export function listInKustomization({ files, parsed, root }: PolicyFolder, edits: Edits): void {
  const { kustomization } = parsed.home
  const isNew = (path: string): boolean => (files.get(path) ?? deletedFile) === deletedFile && path.endsWith('.yaml')
  const added = [...edits.keys()].filter((path) => isNew(path) && !isKustomization(path)).sort()
  if (kustomization === undefined || added.length === 0) return
  const text = edits.get(kustomization)?.join('') ?? files.get(kustomization) ?? ''
  const names = added.map((path) => path.slice(kustomization.lastIndexOf('/') + 1))
  const generated = parseGeneratedKustomization(text)
  // In a sorted list, two branches rarely add their files at the same place.
  if (generated !== undefined) {
    edits.set(kustomization, [printKustomization([...generated, ...names])])
    return
  }
  const prefix = /^ *- +["']?\.\//m.test(text) ? './' : ''
  const items = names.map((name) => ({ comments: [], rule: prefix + name }))
  const listed = appendItems(
    /^\s*[^#\s]/m.test(text) ? text : `${text}\nresources:\n`.trimStart(),
    [],
    'resources',
    items,
  )
  if (listed === undefined)
    throw badRequest(`cannot add files to the resources of ${root}${kustomization}; make them a plain list`)
  edits.set(kustomization, [listed])
}

/** Returns false, and changes nothing, if a kustomization would still list the file. */
export function unlist({ files, parsed }: Pick<PolicyFolder, 'files' | 'parsed'>, file: string, edits: Edits): boolean {
  const unlisted = new Map<string, string>()
  for (const path of [...files.keys()].filter(isKustomization)) {
    const text = edits.get(path)?.join('') ?? files.get(path) ?? ''
    const resources = findNode(parseNode(text), ['resources'])
    const isFile = (item: unknown): boolean =>
      isScalar(item) && directoryOf(path) + String(item.value).replace(/^\.\//, '') === file
    const place = isSeq(resources) ? resources.items.findIndex(isFile) : -1
    const edited = place < 0 ? text : removeItem(text, ['resources', place], '[]')
    if (edited === undefined) return false
    if (edited !== text) unlisted.set(path, edited)
  }
  // The kustomization that lists it is not among the files.
  if (unlisted.size === 0 && parsed.home.kustomization !== undefined) return false
  for (const [path, text] of unlisted) edits.set(path, [text])
  return true
}

/** Deletes a policy of a kind that the API server rejects without a rule. */
export function deleteEmptiedPolicy(
  view: Pick<PolicyFolder, 'files' | 'parsed'>,
  policy: ObjectRef,
  edits: Edits,
): void {
  const place = findPolicyPlace(view.files, view.parsed, policy)
  const rest = (place && edits.get(place.file)?.with(place.document, '')) ?? []
  if (
    place === undefined ||
    place.root.length > 0 ||
    (rest.join('') === deletedFile && !unlist(view, place.file, edits))
  )
    throw badRequest(`${printRef(policy)} would have no rule, which the API server rejects; delete that policy by hand`)
  edits.set(place.file, rest)
}
