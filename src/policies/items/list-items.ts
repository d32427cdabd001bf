/** Lists the items of a review that the user has not decided. */
import { printRef } from '#base/finding'
import { compareText } from '#base/text'
import type { Direction } from '#network/policy/rules/policy-rule'
import type { Assessed } from '#policies/assessment/assess-files'
import type { PodOwner } from '#policies/record/pod-owners'
import { admittedItems } from './admitted-items'
import { bypassItems } from './default-deny-items'
import { deniedAndUnseenItems, knownNeedsOf } from './denied-items'
import { fragileItems } from './fragile-items'
import { type Item, itemId, itemKinds } from './item'
import { openItems, unusedItems } from './rule-items'
import { unseenItems } from './unseen-items'
import { unseenWorkloads } from './unseen-workloads'
import { isNeeded } from './wanted'

/** `start` is the beginning of the period, and undefined without flows. */
export function listItems(
  assessed: Assessed,
  closed: readonly Direction[],
  start: number | undefined,
): readonly Item[] {
  const { decisions, namespace } = assessed
  const unseen = unseenWorkloads(assessed)
  const isSilent = (owner: PodOwner): boolean =>
    unseen.has(owner) ||
    (owner.isScheduled && owner.running.size > 0 && !owner.isRecorded && !owner.isPeer && owner.namespace !== namespace)
  const isWaiting = (owner: PodOwner): boolean =>
    unseen.has(owner) &&
    decisions.byId.get(itemId('unseen', namespace, owner.key))?.verb === 'accept' &&
    knownNeedsOf(assessed, owner).every(({ facts }) => facts.length === 0)
  // The rule of a workload that was left open blocks again after its first run.
  const whileWaiting = (item: Item): Item =>
    item.parts.every(
      ({ policy }) =>
        assessed.subjects.get(printRef(policy.source.object))?.every(isWaiting) &&
        !assessed.policyIndex.semantics.matchSubject(policy.subject, assessed.newcomer.of),
    )
      ? { ...item, kind: 'fragile', evidence: ['it is left open until its first run'], verbs: ['remove'] }
      : item
  const open = [...openItems(assessed, closed).map(whileWaiting), ...admittedItems(assessed)]
  const isOpen = (item: Item): boolean =>
    open.some(
      ({ id, parts }) =>
        !decisions.byId.has(id) &&
        parts.some(({ policy, path }) => item.parts.some((part) => part.policy === policy && part.path === path)),
    )
  const unused =
    start === undefined ? [] : unusedItems(assessed, (connection) => isNeeded(assessed, connection), isSilent, start)
  return [
    ...deniedAndUnseenItems(assessed, unseen),
    ...unseenItems(assessed, unseen),
    ...open,
    ...bypassItems(assessed, closed),
    ...unused.filter((item) => !isOpen(item)),
    ...fragileItems(assessed),
  ]
    .filter(
      ({ id, isDecidedByNeed, verbs, accepts }) =>
        isDecidedByNeed || accepts || verbs?.every((verb) => verb === 'remove') || !decisions.byId.has(id),
    )
    .sort(
      (a, b) =>
        itemKinds.indexOf(a.kind) - itemKinds.indexOf(b.kind) ||
        Number(a.isUsual === true) - Number(b.isUsual === true) ||
        compareText(a.title, b.title),
    )
}
