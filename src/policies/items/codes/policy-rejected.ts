/** `policy-rejected`: the API server stores a policy, and its plugin refuses it. The review judges the rest without it. */

import { type Finding, printOrigin } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import type { Assessed } from '#policies/assessment/namespace-view'
import { rejectedPoliciesOf } from '#policies/assessment/rejected-policies'
import { itemId } from '#policies/store/item-id'
import { rootOf } from '#policies/store/workspace'
import type { ListedItem } from '../item'

export type PolicyRejected = {
  readonly kind: 'policy-rejected'
  /** Comes from the policy engine's model. */
  readonly reason: string
  readonly hint: string | null
  /** Its file and line. */
  readonly place: string | null
}

/** Lists each rejected policy of these namespaces' files once, also if it is cluster-wide. */
export function rejectedPolicyItems(views: readonly Assessed[]): readonly ListedItem<PolicyRejected>[] {
  const [first] = views
  if (first === undefined) return []
  return [...rejectedPoliciesOf(first.context)].flatMap(([name, finding]) => {
    const view = views.find(({ parsed }) => parsed.manifests.has(name))
    return view === undefined ? [] : rejectedItem(view.namespace, name, finding, rootOf(view.input))
  })
}

/** Lists only the rejected policies that a change adds or edits. A cluster-wide one is listed in `namespace`. */
export function changedRejectedItems(
  context: Context,
  changed: ReadonlyMap<string, unknown>,
  namespace: string,
): readonly ListedItem<PolicyRejected>[] {
  return [...rejectedPoliciesOf(context)]
    .filter(([name]) => changed.has(name))
    .map(([name, finding]) => rejectedItem(finding.object?.namespace ?? namespace, name, finding, ''))
}

function rejectedItem(
  namespace: string,
  name: string,
  { message, hint, origin }: Finding,
  root: string,
): ListedItem<PolicyRejected> {
  return {
    id: itemId('open', '', `rejected ${name}`),
    namespace,
    kind: 'open',
    section: 'open',
    title: `${name} has no effect`,
    situation: {
      kind: 'policy-rejected',
      reason: message,
      hint: hint ?? null,
      place: origin === undefined ? null : printOrigin({ ...origin, file: root + origin.file }),
    },
    facts: [],
    choices: [],
    connections: [],
    parts: [],
  }
}
