/** `release-unread`: a release of a remote chart, which the cluster lacks, will start in a closed namespace. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/store/item-id'
import { acceptance } from '../choices'
import type { Item } from '../item'

export type ReleaseUnread = { readonly kind: 'release-unread' }

export function newReleaseItems({
  input,
  namespace,
}: Pick<Assessed, 'input' | 'namespace'>): readonly Item<ReleaseUnread>[] {
  const names = new Set(input.rendering?.unread?.flatMap(({ name, isNew }) => (isNew ? name : [])))
  return [...names].map((name) => newReleaseItem(namespace, name))
}

export function newReleaseItem(namespace: string, name: string): Item<ReleaseUnread> {
  const id = itemId('unseen', namespace, name)
  return {
    id,
    kind: 'unseen',
    section: 'unseen',
    title: name,
    situation: { kind: 'release-unread' },
    facts: [],
    choices: [acceptance],
    connections: [],
    parts: [],
    accepts: [{ namespace, id, subject: name }],
  }
}
