/** `access-elsewhere`: another cluster allows a connection or has a group, and this cluster has no sign of it. It never blocks READY. */

import { type Pattern, printPattern } from '#policies/patterns/pattern'
import { type LabeledPods, printGroup } from '#policies/record/pod-groups'
import { itemId } from '#policies/store/item-id'
import { choice } from '../choices'
import type { ListedItem } from '../item'
import { risksOfPattern } from '../pattern-offer'

/** `cluster` is the entry directory of the other cluster. */
export type AccessElsewhere = { readonly kind: 'access-elsewhere'; readonly cluster: string; readonly isGroup: boolean }

export function patternElsewhereItem(
  pattern: Pattern,
  cluster: string,
  namespace: string,
): ListedItem<AccessElsewhere> {
  const text = printPattern(pattern)
  return {
    ...commonFields(text, namespace),
    title: text.replace('->', '→'),
    situation: { kind: 'access-elsewhere', cluster, isGroup: false },
    choices: [choice('allow', { kind: 'allow-pattern' }, risksOfPattern(pattern))],
    patterns: [text],
  }
}

export function groupElsewhereItem(
  group: LabeledPods,
  cluster: string,
  namespace: string,
): ListedItem<AccessElsewhere> {
  const text = printGroup(group)
  return {
    ...commonFields(text, namespace),
    title: `Group ${text}`,
    situation: { kind: 'access-elsewhere', cluster, isGroup: true },
    choices: [choice('allow', { kind: 'state-group', groups: [text], repairs: false })],
    groups: [group],
  }
}

function commonFields(text: string, namespace: string): Omit<ListedItem, 'title' | 'situation' | 'choices'> {
  const id = itemId('fragile', '', `elsewhere ${text}`)
  return { id, namespace, kind: 'fragile', section: 'elsewhere', facts: [], connections: [], parts: [] }
}
