/** Adds and removes the resources of a kustomization, and keeps the rest of its text. */

import { isScalar, isSeq } from 'yaml'
import { appendItems, findNode, parseNode, removeItem } from '#policies/files/edit-yaml'
import { dirname, join, relative } from '#system/paths'
import { cannotMove, type MoveDraft, readDraft } from './draft'

export function listResource(draft: MoveDraft, kustomization: string, path: string): void {
  const text = readDraft(draft, kustomization) ?? ''
  if (indexOf(text, kustomization, path) >= 0) return
  const item = { comments: [], rule: relative(dirname(kustomization), path) }
  draft.edits.set(kustomization, appendItems(text, [], 'resources', [item]) ?? rejectList(kustomization))
}

export function unlistResource(draft: MoveDraft, kustomization: string, path: string): void {
  const text = readDraft(draft, kustomization) ?? ''
  const index = indexOf(text, kustomization, path)
  if (index >= 0)
    draft.edits.set(kustomization, removeItem(text, ['resources', index], '[]') ?? rejectList(kustomization))
}

function indexOf(text: string, kustomization: string, path: string): number {
  const resources = findNode(parseNode(text), ['resources'])
  const isPath = (item: unknown): boolean =>
    isScalar(item) && relative(join(dirname(kustomization), String(item.value)), path) === ''
  return isSeq(resources) ? resources.items.findIndex(isPath) : -1
}

function rejectList(kustomization: string): never {
  throw cannotMove(`the resources of ${kustomization} cannot be edited; make them a plain list`)
}
