/** The pods for which a workload or a group stands when the user decides about it. */

import { memoize } from '#base/memoize'
import { podsIn, type SelectedPods, selectAll } from '#policies/access/access'
import { withKeys } from '#policies/access/access-of'
import { isSelectableKey } from '#policies/access/platform-access'
import type { PodOwner } from '#policies/record/pod-owners'
import { ownersMatching, type PodInventory, type PodSelection, selectionOf } from '#policies/record/select-pods'

/**
 * Returns the pods of the workload's own `spec.selector`, without those that the review has excluded from it.
 * Pods without a template have only the selector that the review chose. The list is empty if no label selects the workload.
 */
export function endsOfOwner(inventory: PodInventory, owner: PodOwner): readonly SelectedPods[] {
  return knownEnds(inventory)(owner)
}

const knownEnds = memoize((inventory: PodInventory) =>
  memoize((owner: PodOwner): readonly SelectedPods[] => {
    const selection = selectionOf(inventory, owner)
    if (selection === undefined || selectsUnnamedOwner(inventory, selection)) return []
    const chosen = selection.selector
    // The object is read again, so that a fault in the choice of a selector cannot approve itself.
    const own = withKeys(owner.selector ?? selectAll, (key) => (isSelectableKey(inventory, key) ? key : undefined))
    return [
      podsIn(owner.namespace, {
        matchLabels: { ...chosen.matchLabels, ...own.matchLabels },
        matchExpressions: [...chosen.matchExpressions, ...own.matchExpressions],
      }),
    ]
  }),
)

/** True if the selector matches another workload that the choices do not name. Nobody has then chosen that selector. */
function selectsUnnamedOwner(inventory: PodInventory, { owner, selector, others }: PodSelection): boolean {
  return ownersMatching(inventory, owner.namespace, selector).some((one) => one !== owner && !others.includes(one))
}
