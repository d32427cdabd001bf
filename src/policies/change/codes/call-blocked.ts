/** `call-blocked`: a change declares a call that was denied before it. Its author cannot know that the call will fail. */

import { viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import type { ListedItem } from '#policies/items/item'
import { needTitle } from '#policies/needs/need'
import type { Change } from '../assess-change'
import { isNewlyDeclared, namespaceOfCut } from '../cut-items'
import { riskItem } from '../risk-item'

export type CallBlocked = { readonly kind: 'call-blocked'; readonly declarations: readonly string[] }

export function blockedCallItems(change: Change): readonly ListedItem<CallBlocked>[] {
  const [before, after] = [change.before.lasting, change.after.lasting]
  if (change.withObjects.size === 0 || after.decisions.denials.length === 0) return []
  const blocked = [...after.clusterNeeds.all.values()].filter(
    (need) =>
      need.reasons.size > 0 &&
      isDeniedByUser(after, need) &&
      isDeniedByUser({ ...after, decisions: before.decisions }, need) &&
      after.verdictOf(need).kind === 'denied' &&
      isNewlyDeclared(change, need, 'lasting'),
  )
  return blocked.flatMap((need) => {
    const [namespace, title] = [namespaceOfCut(after, need), needTitle(need)]
    if (namespace === undefined) return []
    return riskItem<CallBlocked>(viewOf(after, namespace), {
      kind: 'denied',
      meaning: `declares the denied ${title}`,
      title: `the change adds the call ${title}, which a deny line blocks`,
      situation: { kind: 'call-blocked', declarations: [...need.reasons] },
    })
  })
}
