/** The words for a change that deletes a Namespace. */

import { joinWithLimit } from '#base/text'
import type { NamespaceRemoved } from '#policies/change/codes/namespace-removed'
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
