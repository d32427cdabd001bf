/** `request-denied`: Cilium's proxy denied HTTP requests on a connection that the policies allow. */

import type { Assessed } from '#policies/assessment/namespace-view'
import { idOfNeed } from '#policies/decisions/ids'
import { needTitle } from '#policies/needs/need'
import { acceptance } from '../choices'
import { evidenceFacts } from '../facts'
import type { Item, ListedItem } from '../item'

/** Each request is a method and a path. The list is empty if the record has neither. */
export type RequestDenied = { readonly kind: 'request-denied'; readonly requests: readonly string[] }

export function deniedRequestItems(views: readonly Assessed[]): readonly ListedItem<RequestDenied>[] {
  return views.flatMap((view) =>
    itemsOf(view).flatMap((item) => (view.decisions.byId.has(item.id) ? [] : { ...item, namespace: view.namespace })),
  )
}

/** The item belongs to the end whose proxy denied. Its id includes the requests, so that an acceptance hides no other. */
function itemsOf({ namespace, needs, since }: Assessed): readonly Item<RequestDenied>[] {
  return needs.flatMap((need): readonly Item<RequestDenied>[] => {
    if (need.source.kind === 'public') return []
    const recent = need.facts.flatMap(({ deniedRequest, isEgress, lastSeen }) =>
      lastSeen >= since && (isEgress ? need.source : need.target).owner?.namespace === namespace
        ? (deniedRequest ?? [])
        : [],
    )
    if (recent.length === 0) return []
    const requests = [...new Set(recent)].filter((request) => request !== '').sort()
    const id = idOfNeed(need, 'denied', ` requests ${requests.join(' ')}`)
    const title = needTitle(need)
    return [
      {
        id,
        kind: 'denied',
        section: 'blocked',
        title,
        situation: { kind: 'request-denied', requests },
        facts: evidenceFacts([need]),
        choices: [acceptance],
        connections: [],
        parts: [],
        accepts: [{ namespace, id, subject: `the denied requests of ${title}` }],
      },
    ]
  })
}
