/** `decisions-uncopied`: a default deny lacks the present decisions, so the cluster cannot tell an intended block from an outage. */

import { joinWithLimit } from '#base/text'
import { itemId } from '#policies/store/item-id'
import { choice } from '../choices'
import type { ListedItem } from '../item'

export type DecisionsUncopied = {
  readonly kind: 'decisions-uncopied'
  /** The namespaces whose default deny has no copy. */
  readonly missing: readonly string[]
  /** Those whose copy differs from the decisions. */
  readonly stale: readonly string[]
}

export const uncopiedId = itemId('fragile', '', 'copy of the decisions')

/** One item covers all namespaces. */
export function uncopiedItems(
  missing: readonly string[],
  stale: readonly string[],
): readonly ListedItem<DecisionsUncopied>[] {
  const namespaces = [...missing, ...stale].sort()
  if (namespaces[0] === undefined) return []
  return [
    {
      id: uncopiedId,
      namespace: namespaces[0],
      kind: 'fragile',
      section: 'fragile',
      title: `the policies of ${joinWithLimit(namespaces, 3)} do not carry your decisions to the cluster`,
      situation: { kind: 'decisions-uncopied', missing, stale },
      facts: [],
      choices: [choice('allow', { kind: 'copy-decisions' })],
      connections: [],
      parts: [],
    },
  ]
}
