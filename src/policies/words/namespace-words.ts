/** The words for the items that concern whole namespaces. */

import { joinWithLimit } from '#base/text'
import type { NamespaceRemoved } from '#policies/change/codes/namespace-removed'
import type { NamespacesUnjudged } from '#policies/items/codes/namespaces-unjudged'
import { type CodeWords, fix, why } from './layout'

export function wordRemovedNamespace({ owner, kept }: NamespaceRemoved): CodeWords {
  return {
    facts: [
      why(`${owner} prunes it, which also deletes ${joinWithLimit(kept, 5)}`),
      fix('keep the Namespace, or remove its workloads too'),
    ],
    accepting: 'Go on. Those workloads are deleted with the Namespace.',
  }
}

export function wordUnjudgedNamespaces({ policies, namespaces }: NamespacesUnjudged): CodeWords {
  const closed = joinWithLimit(namespaces, 5)
  return {
    facts: [
      why(`the cluster lacks ${joinWithLimit(policies, 3)}, which would deny connections of ${closed}`),
      { label: 'Fix', text: 'review all namespaces with -A', withoutFlags: 'review all namespaces' },
    ],
  }
}
