/** Replaces the text of one policy among the documents of its file. */

import type { ObjectRef } from '#base/finding'
import type { YamlPath } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import type { PolicyFolder } from './target'

/** The documents of each changed or new file. */
export type Edits = Map<string, string[]>

export const policyTypeOf = { ingress: 'Ingress', egress: 'Egress' } as const

/** Returns false, and changes nothing, if the policy's text cannot be edited. */
export function editPolicy(
  { files, parsed }: Pick<PolicyFolder, 'files' | 'parsed'>,
  edits: Edits,
  policy: ObjectRef,
  edit: (text: string, root: YamlPath) => string | undefined,
): boolean {
  const place = findPolicyPlace(files, parsed, policy)
  if (place === undefined) return false
  const documents = edits.get(place.file) ?? [...splitDocuments(files.get(place.file) ?? '')]
  const edited = edit(documents[place.document] ?? '', place.root)
  if (edited !== undefined) edits.set(place.file, documents.with(place.document, edited))
  return edited !== undefined
}
