/** Deletes a whole policy from its file. The other objects of that file stay, and an emptied file leaves its kustomization. */

import { isMap, isSeq } from 'yaml'
import type { ObjectRef } from '#base/finding'
import { findNode, parseNode, removeItem } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import { deletedFile } from '#policies/files/policy-manifest'
import type { Edits } from '#policies/reconcile/edit-policy'
import { editPolicy } from '#policies/reconcile/edit-policy'
import { unlist } from '#policies/reconcile/list-in-kustomization'
import type { PolicyFolder } from '#policies/reconcile/target'

/** Returns false if the policy cannot be taken out of its file, or that file out of its kustomization. */
export function deletePolicy(folder: PolicyFolder, policy: ObjectRef, edits: Edits): boolean {
  const place = findPolicyPlace(folder.files, folder.parsed, policy)
  if (place === undefined) return false
  if (!editPolicy(folder, edits, policy, (text, root) => (root.length === 0 ? '' : withoutItem(text, policy))))
    return false
  const documents = edits.get(place.file) ?? []
  if (documents.some(hasObject)) {
    const stored = splitDocuments(folder.files.get(place.file) ?? '')
    const [first = 0] = headingsOf(stored, place.document)
    edits.set(
      place.file,
      documents.map((text, at) => (first <= at && at < place.document ? '' : text)),
    )
    return true
  }
  edits.set(place.file, [deletedFile])
  return unlist(folder, place.file, edits)
}

/** Returns the numbers of a document, and of those with only comments directly above it. */
export function headingsOf(documents: readonly string[], document: number): readonly number[] {
  const first = documents.slice(0, document).findLastIndex(hasObject) + 1
  return Array.from({ length: document - first + 1 }, (_, at) => first + at)
}

function hasObject(document: string): boolean {
  return /^(?:---[ \t]+|(?!---|\.\.\.)[ \t]*)[^#\s]/m.test(document)
}

/** An earlier deletion can have moved the item, so it is looked up by its name. */
function withoutItem(list: string, { kind, name, namespace }: ObjectRef): string | undefined {
  const items = findNode(parseNode(list), ['items'])
  if (!isSeq(items)) return undefined
  const at = items.items.findIndex(
    (item) =>
      isMap(item) &&
      item.getIn(['metadata', 'name']) === name &&
      (item.get('kind') ?? kind) === kind &&
      (item.getIn(['metadata', 'namespace']) ?? namespace) === namespace,
  )
  if (at < 0) return undefined
  return items.items.length === 1 ? '' : removeItem(list, ['items', at])
}
