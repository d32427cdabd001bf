/** `deny-policy-removed`: a change deletes a cluster-wide policy with deny rules, or weakens the policies that enforce a guarantee. */

import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { clusterWidePoliciesOf, denyPoliciesOf, enforcedPatternOf, isOfIsolation } from '#objects/model/deny-marks'
import { deniedAccessOf } from '#policies/access/access-of'
import { beyond } from '#policies/access/beyond'
import { draftOfGuarantee, findGuarantee, matchDraft } from '#policies/assessment/enforced-guarantees'
import { meaningOf, nameOfPolicy, policiesByName } from '#policies/files/deployed-state'
import type { ListedItem } from '#policies/items/item'
import type { Change } from '../assess-change'
import { riskItem } from '../risk-item'

export type DenyPolicyRemoved = {
  readonly kind: 'deny-policy-removed'
  readonly policies: readonly string[]
  /** The guarantee that they enforce, if Portolan has written them. */
  readonly guarantee: string | null
}

/** A policy that only gets another name, or whose denials another one has too, is no loss. */
export function removedDenyPolicyItems(change: Change): readonly ListedItem<DenyPolicyRemoved>[] {
  const { base, head, after, policies: changed } = change
  const [namespace] = [...change.touched, ...head.workspace.keys()]
  if (namespace === undefined) return []
  const remaining = deniedAccessOf(clusterWidePoliciesOf(head.policies))
  const lost = clusterWidePoliciesOf(base.policies).filter((policy) => {
    const name = nameOfPolicy(policy)
    const pattern = enforcedPatternOf(policy.meta)
    if (!changed.has(name) || isOfIsolation(policy.meta)) return false
    const isKept = pattern === undefined ? policiesByName(head.policies).has(name) : isStillEnforced(change, pattern)
    return !isKept && beyond(deniedAccessOf([policy]), remaining).length > 0
  })
  return [...groupBy(lost, ({ meta }) => enforcedPatternOf(meta) ?? null)].flatMap(([guarantee, own]) => {
    const policies = own.map(nameOfPolicy)
    const items = riskItem<DenyPolicyRemoved>(
      { namespace, decisions: after.lasting.decisions },
      {
        kind: 'open',
        meaning: `lost deny policies ${guarantee ?? policies.join()}`,
        // An acceptance covers only this version of the change.
        extent: own.flatMap((policy) =>
          [policy, policiesByName(head.policies).get(nameOfPolicy(policy))].map(meaningOf),
        ),
        isCommon: true,
        title:
          guarantee === null
            ? `the deny rules of ${joinWithLimit(policies, 3)} are removed`
            : `the guarantee never ${guarantee} loses deny rules`,
        situation: { kind: 'deny-policy-removed', policies, guarantee },
      },
    )
    return items.map((item) => ({ ...item, namespace }))
  })
}

/** A new exception makes the policies deny less, and the review of the change names that by itself. */
function isStillEnforced({ head, after: { lasting } }: Change, pattern: string): boolean {
  const guarantee = findGuarantee(lasting, pattern)
  const policies = denyPoliciesOf(head.policies).get(pattern)
  if (guarantee === undefined || policies === undefined) return false
  const draft = draftOfGuarantee(lasting, guarantee)
  return draft.kind === 'rules' && matchDraft(policies, draft)
}
