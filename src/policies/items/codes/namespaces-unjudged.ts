/** `namespaces-unjudged`: a cluster-wide policy of the files would close namespaces that the review of one namespace does not judge. */

import { itemId } from '#policies/store/item-id'
import type { ListedItem } from '../item'

export type NamespacesUnjudged = {
  readonly kind: 'namespaces-unjudged'
  readonly policies: readonly string[]
  readonly namespaces: readonly string[]
}

/** No decision accepts it, because the files of every namespace are deployed with the cluster-wide policies. */
export function unjudgedItems(
  namespace: string,
  policies: readonly string[],
  namespaces: readonly string[],
): readonly ListedItem<NamespacesUnjudged>[] {
  if (namespaces.length === 0) return []
  return [
    {
      id: itemId('unseen', namespace, 'other namespaces of its cluster-wide policies'),
      namespace,
      kind: 'unseen',
      section: 'unseen',
      title: `the files of ${namespace} also close other namespaces`,
      situation: { kind: 'namespaces-unjudged', policies, namespaces },
      facts: [],
      choices: [],
      connections: [],
      parts: [],
    },
  ]
}
