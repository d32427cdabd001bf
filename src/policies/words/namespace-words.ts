/** The words for the items that concern whole namespaces. */

import { joinWithLimit } from '#base/text'
import type { NamespaceRemoved } from '#policies/change/codes/namespace-removed'
import type { NamespacesUnjudged } from '#policies/items/codes/namespaces-unjudged'
import type { FactLine } from './layout'

export function wordRemovedNamespace({ owner, kept }: NamespaceRemoved): {
  readonly facts: readonly FactLine[]
  readonly accepting: string
} {
  return {
    facts: [
      { label: 'Why', text: `${owner} prunes it, which also deletes ${joinWithLimit(kept, 5)}` },
      { label: 'Fix', text: 'keep the Namespace, or remove its workloads too' },
    ],
    accepting: 'Go on. Those workloads are deleted with the Namespace.',
  }
}

export function wordUnjudgedNamespaces({ policies, namespaces }: NamespacesUnjudged): {
  readonly facts: readonly FactLine[]
} {
  const closed = joinWithLimit(namespaces, 5)
  return {
    facts: [
      {
        label: 'Why',
        text: `the cluster lacks ${joinWithLimit(policies, 3)}, which would deny connections of ${closed}`,
      },
      { label: 'Fix', text: 'review all namespaces with -A', withoutFlags: 'review all namespaces' },
    ],
  }
}
