/** What a change does to the stored patterns, and the items that those give it. */

import { memoize } from '#base/memoize'
import {
  findAddedViolation,
  type GuaranteeVerdict,
  judgeGuarantee,
  type PolicyStates,
} from '#policies/assessment/judge-guarantees'
import { viewOf } from '#policies/assessment/namespace-view'
import { exceptionsTo, patternsWith } from '#policies/decisions/stated-patterns'
import { workloadsOf } from '#policies/files/deployed-objects'
import { cutNeedsOf, type GroupOffered, groupItems } from '#policies/items/codes/group-offered'
import { isClusterClosed, type NamespaceOpen, openNamespaceItems } from '#policies/items/codes/namespace-open'
import { removedEndItem } from '#policies/items/codes/pattern-unmatched'
import type { ListedItem } from '#policies/items/item'
import { guaranteeItems, type PatternSituation, patternItems, patternsInScope } from '#policies/items/pattern-items'
import { type PodsEnd, podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { isStated } from '#policies/record/pod-groups'
import { printOwner } from '#policies/record/pod-owners'
import { homeOfClosedCluster } from '#policies/review/keep-cluster-closed'
import { namespacesToStart } from '#policies/review/namespaces-to-start'
import { idOfGroup } from '#policies/store/item-id'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Change, Stage } from './assess-change'
import { closedDirections } from './isolation'
import type { ChangeSide } from './side'
import { mayBreakUntested } from './untested-guarantees'

type Described = { readonly pattern: string; readonly reason: string | null }

export type ChangedPatterns = {
  /** The guarantees that the change deletes. */
  readonly lifted: readonly Described[]
  /** The allowed patterns that it adds as exceptions to a guarantee of the base. */
  readonly narrowed: readonly (Described & { readonly guarantee: string })[]
  readonly guaranteed: readonly Described[]
  readonly allowed: readonly Described[]
  readonly withdrawn: readonly Described[]
  /** The guarantees that the base already violates, and to which the change adds no violation. They do not fail it. */
  readonly stillViolated: readonly Described[]
}

export const noChangedPatterns: ChangedPatterns = {
  lifted: [],
  narrowed: [],
  guaranteed: [],
  allowed: [],
  withdrawn: [],
  stillViolated: [],
}

export function describeChangedPatterns(change: Change): ChangedPatterns {
  const { addedPatterns, removedPatterns, after } = change
  const describe = ({ text, reason }: StatedPattern): Described => ({ pattern: text, reason: reason ?? null })
  const withVerb = (some: readonly StatedPattern[], verb: StatedPattern['verb']): readonly Described[] =>
    some.filter((one) => one.verb === verb).map(describe)
  const isAdded = ({ id }: StatedPattern): boolean => addedPatterns.some((one) => one.id === id)
  const narrowed = patternsWith(after.lasting, 'deny')
    .filter((guarantee) => !isAdded(guarantee))
    .flatMap((guarantee) =>
      exceptionsTo(after.lasting, guarantee)
        .filter(isAdded)
        .map((exception) => ({ ...describe(exception), guarantee: guarantee.text })),
    )
  return {
    lifted: withVerb(removedPatterns, 'deny'),
    narrowed,
    guaranteed: withVerb(addedPatterns, 'deny'),
    allowed: withVerb(addedPatterns, 'allow').filter(({ pattern }) => !narrowed.some((one) => one.pattern === pattern)),
    withdrawn: withVerb(removedPatterns, 'allow'),
    stillViolated: after.lasting.decisions.patterns
      .filter((one) => judgeAddition(change)(one)?.kind === 'holds')
      .map(describe),
  }
}

/** Returns the verdict on the connections that the change adds, if both sides violate a guarantee of the base. */
const judgeAddition = memoize(({ before, after, addedPatterns }: Change) =>
  memoize((stated: StatedPattern): GuaranteeVerdict | undefined => {
    if (stated.verb !== 'deny' || addedPatterns.some(({ id }) => id === stated.id)) return undefined
    const isViolated = ({ lasting }: Stage): boolean =>
      judgeGuarantee(lasting, stated, [['files', lasting.policyIndex]]).kind === 'violated'
    if (!isViolated(after) || !isViolated(before)) return undefined
    const added = findAddedViolation(before.lasting, after.lasting, stated)
    if (added.kind === 'allowed')
      return { kind: 'violated', state: 'files', policyIndex: after.lasting.policyIndex, example: added.example }
    // A doubt without a connection is about the selectors, and would fail every change.
    return added.kind === 'unknown' && added.example !== undefined ? added : { kind: 'holds' }
  }),
)

/**
 * Lists the items of the stated patterns for a change.
 * A violation by lasting policies fails a change unless it is inherited.
 * A trial, a cut or a doubt counts only if the change causes it.
 */
export function changedPatternItems(
  change: Change,
  namespace: string | undefined,
): readonly ListedItem<PatternSituation>[] {
  const { before, after, lingering, addedPatterns } = change
  return patternsInScope(after.lasting, namespace).flatMap((stated) => {
    const added = judgeAddition(change)(stated)
    if (added !== undefined) return added.kind === 'holds' ? [] : guaranteeItems(after.lasting, stated, added)
    const isAdded = addedPatterns.some(({ id }) => id === stated.id)
    const wasBroken =
      stated.verb === 'deny' &&
      !isAdded &&
      judgeGuarantee(before.lasting, stated, [['trial', before.enforced.policyIndex]]).kind === 'violated'
    const states: PolicyStates = [
      ['files', after.lasting.policyIndex],
      ...(lingering === undefined || wasBroken ? [] : [['applied', lingering.lasting.policyIndex] as const]),
      ...(wasBroken ? [] : [['trial', after.enforced.policyIndex] as const]),
    ]
    const items = patternItems(after.lasting, stated, states).filter(({ kind }) => kind !== 'fragile')
    const cut = items.find(({ situation }) => situation.kind === 'pattern-denied')
    const removed = podEndsOf(stated.pattern).find((end) => isRemoved(change, end))
    if (cut && removed) return [{ ...removedEndItem(stated, removed), namespace: cut.namespace }]
    if (stated.verb === 'deny' && removed && items.every(({ kind }) => kind !== 'open'))
      return [{ ...removedEndItem(stated, removed), namespace: removed.namespace }]
    if (isAdded || items.every(({ kind }) => kind === 'open')) return items
    const isUntested = items.some(({ situation }) => situation.kind === 'pattern-unmatched')
    if (isUntested && stated.verb === 'deny' && mayBreakUntested(change, stated)) return items
    const known = patternItems(before.lasting, stated, [['files', before.lasting.policyIndex]])
    return items.filter(({ situation }) => !known.some((one) => one.situation.kind === situation.kind))
  })
}

/** True if the end names a workload that the change removes. Labels do not count, because a future pod can match them. */
function isRemoved({ after, states }: Change, end: PodsEnd): boolean {
  const owners = end.kind === 'workload' ? ownersOfEnd(after.lasting.inventory, end) : []
  return owners.length > 0 && owners.every((owner) => states.retired.has(printOwner(owner)))
}

/** The namespaces to which one side deploys a workload. */
export function namespacesOfSide({ deployed }: ChangeSide): ReadonlySet<string> {
  return new Set(workloadsOf(deployed).map((one) => one.namespace))
}

/** The namespaces that the change adds to a closed cluster, without a default deny. */
export function newOpenNamespaceItems({
  base,
  head,
  after: { lasting },
}: Change): readonly ListedItem<NamespaceOpen>[] {
  if (!isClusterClosed(head.decisions) && !isClusterClosed(base.decisions)) return []
  const [old, next] = [namespacesOfSide(base), namespacesOfSide(head)]
  const open = [...namespacesToStart(lasting, ['all'])].filter(
    (name) => next.has(name) && !old.has(name) && closedDirections(viewOf(lasting, name)).length === 0,
  )
  return openNamespaceItems(lasting, open, homeOfClosedCluster(head)).map((item) => ({
    ...item,
    situation: { ...item.situation, isNew: true },
  }))
}

/** Returns the items of the stated groups whose next member the change cuts off, or that it states without their rules. */
export function cutGroupItems({ base, before, after }: Change): readonly ListedItem<GroupOffered>[] {
  const worsened = (after.lasting.inventory.groups ?? []).filter(isStated).filter((group) => {
    const isOld = base.decisions.groups.some(({ id }) => id === idOfGroup(group))
    const known = new Set(isOld ? cutNeedsOf(before.lasting, group).map(({ key }) => key) : [])
    return cutNeedsOf(after.lasting, group).some(({ key }) => !known.has(key))
  })
  return groupItems(after.lasting, worsened)
}
