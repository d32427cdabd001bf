/** `rule-except`: on EKS, the `except` of one rule also closes those addresses in the other rules of its pods. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { findSharedExcepts } from '#network/policy/evaluate/aws-except'
import { type Assessed, isEditable } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/store/item-id'
import { choice } from '../choices'
import type { Item } from '../item'

export type RuleExcept = { readonly kind: 'rule-except'; readonly policy: string }

/** One item for each such policy of the files. There are none with any other network plugin. */
export function sharedExceptItems(
  view: Pick<Assessed, 'namespace' | 'parsed' | 'policyIndex'>,
): readonly Item<RuleExcept>[] {
  const parts = findSharedExcepts(view.policyIndex).flatMap(({ policy, block: { path } }) =>
    isEditable(view, policy) ? { policy, path } : [],
  )
  return [...groupBy(parts, ({ policy }) => printRef(policy.source.object))].map(([policy, own]) => ({
    id: itemId('fragile', view.namespace, `except ${policy}`),
    kind: 'fragile',
    section: 'fragile',
    title: `${policy} has an except list`,
    situation: { kind: 'rule-except', policy },
    facts: [],
    choices: [choice('allow', { kind: 'rewrite-ranges' })],
    connections: [],
    parts: own,
  }))
}
