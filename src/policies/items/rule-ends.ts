/** Relates the selector of a rule to the workloads and the groups that it names. */

import { memoize } from '#base/memoize'
import { expressionsOf } from '#network/policy/lint/covers'
import { matchesSelector } from '#objects/model/selector'
import { type Access, type AccessEnd, namespaceOfEnd } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { compareWith } from '#policies/access/beyond'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { Assessed } from '#policies/assessment/namespace-view'
import { membersOfSet } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { selectorOfLabels } from '#policies/record/required-labels'
import { type PodInventory, selectionOf } from '#policies/record/select-pods'
import type { Judging } from '#policies/standing/judging'
import { policiesInFiles } from '#policies/store/workspace'

/**
 * True if a selector requires a label, and matches no running workload but these and those with the same labels.
 * A handwritten rule, or one for a Service, can name a workload by fewer labels than its own selector has.
 */
export function selectsOnly({ inventory, endpointOf }: Judging, end: AccessEnd, owners: readonly PodOwner[]): boolean {
  if (end.kind !== 'pods' || matchesSelector(end.pods, {})) return false
  const meant = new Set(owners.flatMap((owner) => selectedWith(inventory, owner)))
  const namespace = namespaceOfEnd(end)
  const near = namespace === undefined ? [...inventory.byKey.values()] : (inventory.byLabel.get(namespace) ?? [])
  const isSelected = (other: PodOwner): boolean =>
    [...other.running.values()].some((labels) => selectsPod(end, { ...endpointOf(other).of, labels }))
  return near.every((other) => meant.has(other) || other.isHostNetwork || !isSelected(other))
}

/** The owner, and the others that its selector matches. */
export function selectedWith(inventory: PodInventory, owner: PodOwner): readonly PodOwner[] {
  return [owner, ...(selectionOf(inventory, owner)?.others ?? [])]
}

/** Returns the access that the files of a namespace lack. A rule for a group has that of its members. */
export function beyondFiles(view: Assessed, access: readonly Access[]): readonly Access[] {
  // The selector of a member need not have the labels of its group.
  const asMember = memoize((end: AccessEnd): AccessEnd => {
    const group = view.decisions.groups.find((one) => {
      const members = membersOfSet(view.inventory, one)
      return members.some((member) => selectsPod(end, view.endpointOf(member).of)) && selectsOnly(view, end, members)
    })
    if (group === undefined || end.kind !== 'pods') return end
    const matchExpressions = [...end.pods.matchExpressions, ...expressionsOf(selectorOfLabels(group.labels))]
    return { ...end, pods: { ...end.pods, matchExpressions } }
  })
  const lacking = compareWithFiles(view)
  return lacking(lacking(access).map((one) => ({ ...one, client: asMember(one.client), server: asMember(one.server) })))
}

/** Each applied rule is compared alone, and a hub has thousands, so all comparisons share one index of the files. */
const compareWithFiles = memoize((view: Assessed) =>
  compareWith(accessOf(policiesInFiles(view.workspace, view.namespace))),
)
