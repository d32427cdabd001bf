/** Edits the text of a policy in place, and keeps its comments. */

import { type ObjectRef, printRef } from '#base/finding'
import { sha256Hex } from '#base/hash'
import { isRecord } from '#base/json'
import type { Direction } from '#network/policy/rules/policy-rule'
import { appendItems, type YamlPath } from '#policies/files/edit-yaml'
import { splitDocuments } from '#policies/files/parse-policies'
import { findPolicyPlace } from '#policies/files/policy-files'
import type { CommentedPolicy, CommentedRule } from '#policies/rules/policy-text'
import type { PolicyFolder } from './target'

/** The documents of each changed or new file. */
export type Edits = Map<string, string[]>

export const policyTypeOf = { ingress: 'Ingress', egress: 'Egress' } as const

/** Returns false, and changes nothing, if the policy's text cannot be edited in place. */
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

export function appendRules(
  view: Pick<PolicyFolder, 'files' | 'parsed'>,
  edits: Edits,
  host: ObjectRef,
  policy: CommentedPolicy,
  closed: readonly Direction[],
): boolean {
  const spec = view.parsed.manifests.get(printRef(host))?.value.spec
  const listed: readonly unknown[] = isRecord(spec) && Array.isArray(spec.policyTypes) ? spec.policyTypes : []
  // A new policy type would also put the rules into effect that the policy already has for it.
  const isDormant = (direction: Direction): boolean =>
    listed.length > 0 &&
    !listed.includes(policyTypeOf[direction]) &&
    isRecord(spec) &&
    Object.keys(spec[direction] ?? []).length > 0
  if (closed.some(isDormant)) return false
  return editPolicy(view, edits, host, (original, root) => {
    let text: string | undefined = original
    for (const direction of closed) {
      // An applied policy keeps the types that were once defaulted, so a new direction must be explicit.
      const types = listed.length > 0 ? [policyTypeOf[direction]] : direction === 'egress' ? ['Ingress', 'Egress'] : []
      const added = types.filter((type) => !listed.includes(type)).map((rule) => ({ comments: [], rule }))
      if (host.kind === 'NetworkPolicy' && added.length > 0)
        text &&= appendItems(text, [...root, 'spec'], 'policyTypes', added)
      text &&= appendItems(text, [...root, 'spec'], direction, (policy[direction] ?? []).map(withOwnLastLine))
    }
    return text
  })
}

/** Git keeps the equal last lines of two conflicting rules only once, and the first rule would lose its ports. */
export function withOwnLastLine(rule: CommentedRule): CommentedRule {
  return { ...rule, mark: sha256Hex(JSON.stringify(rule.rule), 4).toLowerCase() }
}
