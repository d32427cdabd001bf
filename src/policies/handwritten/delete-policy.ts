/** Deletes a whole policy from its file. The other objects of that file stay, and an emptied file leaves its kustomization. */

import { isMap, isSeq } from 'yaml'
import type { ObjectRef } from '#base/finding'
import type { RawObject } from '#objects/manifests/text/raw-object'
import { findNode, parseNode, removeItem } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPlaceAt, findPolicyPlace, type PolicyPlace } from '#policies/files/policy-files'
import { deletedFile, refOfManifest } from '#policies/files/policy-manifest'
import type { Edits } from '#policies/reconcile/edit-policy'
import { unlist } from '#policies/reconcile/list-in-kustomization'
import type { PolicyFolder } from '#policies/reconcile/target'

/** Returns false if the policy cannot be taken out of its file, or that file out of its kustomization. */
export function deletePolicy(folder: PolicyFolder, policy: ObjectRef, edits: Edits): boolean {
  const place = findPolicyPlace(folder.files, folder.parsed, policy)
  if (place === undefined) return false
  const stored = splitDocuments(folder.files.get(place.file) ?? '')
  const documents = withoutPolicy(edits.get(place.file) ?? stored, stored, place, policy)
  if (documents === undefined) return false
  const isEmpty = !documents.some(hasObject)
  edits.set(place.file, isEmpty ? [deletedFile] : [...documents])
  return !isEmpty || unlist(folder, place.file, edits)
}

/** Returns the text of a file without some of its policies, or undefined if one cannot be taken out. */
export function withoutPolicies(text: string, policies: readonly RawObject[]): string | undefined {
  const stored = splitDocuments(text)
  const files = new Map(policies.map(({ origin }) => [origin.file, text]))
  let documents: readonly string[] | undefined = stored
  for (const policy of policies) {
    const place = findPlaceAt(files, policy.origin, refOfManifest(policy))
    documents = place && documents && withoutPolicy(documents, stored, place, refOfManifest(policy))
  }
  return documents?.some(hasObject) === false ? deletedFile : documents?.join('')
}

/** The comments above the policy go with it. `stored` are the documents before any edit. */
function withoutPolicy(
  documents: readonly string[],
  stored: readonly string[],
  { document, root }: PolicyPlace,
  policy: ObjectRef,
): readonly string[] | undefined {
  const rest = root.length === 0 ? '' : withoutItem(documents[document] ?? '', policy)
  if (rest === undefined) return undefined
  const [first = 0] = headingsOf(stored, document)
  return documents.with(document, rest).map((text, at) => (first <= at && at < document ? '' : text))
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
