/** Groups a trace's outcomes by their assumptions into the main result and its alternatives. */

import { getOrAdd } from '#base/get-or-add'
import { memoize } from '#base/memoize'
import type { AssumedCondition } from '../condition'
import { printTarget } from '../hooks/nat-range'
import type { TraceOutcome } from '../hooks/trace-hooks'
import {
  affectedLeaves,
  assumptionsKey,
  buildConditionTree,
  type ConditionTree,
  consistentLeaves,
  isConsistent,
  type OutcomeLeaf,
  withImpliedConditions,
} from './condition-tree'

export type { OutcomeLeaf } from './condition-tree'

/**
 * Outcomes with the same verdicts and targets. `whens` lists each set of assumptions that leads to them, and the empty set
 * stands for the main result.
 */
export type OutcomeGroup = {
  readonly whens: readonly (readonly AssumedCondition[])[]
  readonly leaves: readonly OutcomeLeaf[]
  readonly own: readonly OutcomeLeaf[]
}

/** The maximum number of alternative results to list. Further ones are only counted. */
const maxGroups = 200

export type GroupedOutcomes = {
  readonly main: OutcomeGroup
  readonly others: readonly OutcomeGroup[]
  readonly unlisted: number
}

export function groupOutcomes(outcomes: readonly TraceOutcome[]): GroupedOutcomes {
  const tree = buildConditionTree(outcomes)
  const own = new Map<string, { unusual: readonly AssumedCondition[]; leaves: OutcomeLeaf[] }>()
  for (const members of tree.classes.values()) {
    const unusual = rootOf(members[0]?.unusual ?? [], tree)
    const key = assumptionsKey(unusual)
    const entry = own.get(key)
    if (entry === undefined) own.set(key, { unusual, leaves: [...members] })
    else for (const member of members) entry.leaves.push(member)
  }
  const others = joinEqual(
    tree,
    [...own].filter(([key]) => key !== '').map(([, entry]) => entry),
  )
  const groups = others.slice(0, maxGroups).map((entry) => ({
    ...entry,
    leaves: consistentLeaves(tree, withImpliedConditions(tree, entry.whens[0] ?? [])),
  }))
  const main = { whens: [[]], leaves: tree.classes.get('') ?? [], own: own.get('')?.leaves ?? [] }
  return { main, others: groups, unlisted: Math.max(0, others.length - maxGroups) }
}

/** Minimizes a set of assumptions by dropping, latest first, those that do not change the result. */
function rootOf(unusual: readonly AssumedCondition[], tree: ConditionTree): readonly AssumedCondition[] {
  let current = unusual
  for (let at = unusual.length - 1; at >= 0; at--) {
    const dropped = unusual[at]
    const fewer = current.filter((one) => one !== dropped)
    if (isSameAnswer(tree, current, fewer)) current = fewer
  }
  return current
}

/** Whether two sets of assumptions give the same result. If they differ in only a few outcomes, only those are compared. */
function isSameAnswer(
  tree: ConditionTree,
  more: readonly AssumedCondition[],
  fewer: readonly AssumedCondition[],
): boolean {
  const [a, b] = [withImpliedConditions(tree, more), withImpliedConditions(tree, fewer)]
  const touched = affectedLeaves(tree, a, b)
  if (touched === undefined) return answerGiven(tree, more) === answerGiven(tree, fewer)
  const sums = new Map<string, number>()
  for (const leaf of touched) {
    const change = (isConsistent(tree, leaf, a) ? leaf.share : 0) - (isConsistent(tree, leaf, b) ? leaf.share : 0)
    sums.set(resultOf(leaf), (sums.get(resultOf(leaf)) ?? 0) + change)
  }
  return [...sums.values()].every((sum) => Math.abs(sum) < 1e-9)
}

const answerCache = new WeakMap<ConditionTree, Map<string, string>>()

function answerGiven(tree: ConditionTree, given: readonly AssumedCondition[]): string {
  const cache = getOrAdd(answerCache, tree, () => new Map())
  const key = assumptionsKey(given)
  return getOrAdd(cache, key, () =>
    groupSignature({ leaves: consistentLeaves(tree, withImpliedConditions(tree, given)) }),
  )
}

/** The part of an outcome that the user sees: its verdict and target. */
const resultOf = memoize((leaf: OutcomeLeaf): string => `${leaf.outcome.kind} ${backendOfLeaf(leaf) ?? ''}`)

/** The target of a delivered packet. Undefined if it was not translated or not delivered. */
export function backendOfLeaf(leaf: OutcomeLeaf): string | undefined {
  const { outcome } = leaf
  const { fields } = outcome.path
  if (outcome.kind !== 'delivered') return undefined
  if (fields.proxy !== undefined) return fields.proxy
  return fields.isDnat ? printTarget(fields.destination, fields.destinationPort) : undefined
}

type Joined = { whens: (readonly AssumedCondition[])[]; readonly own: OutcomeLeaf[] }

/** Merges sets of assumptions that give the same result, smallest set first. */
function joinEqual(
  tree: ConditionTree,
  entries: readonly { readonly unusual: readonly AssumedCondition[]; readonly leaves: readonly OutcomeLeaf[] }[],
): readonly Omit<OutcomeGroup, 'leaves'>[] {
  const joined = new Map<string, Joined>()
  for (const { unusual, leaves } of entries) {
    const key = answerGiven(tree, unusual)
    const earlier = joined.get(key)
    if (earlier === undefined) joined.set(key, { whens: [unusual], own: [...leaves] })
    else {
      earlier.whens.push(unusual)
      for (const leaf of leaves) earlier.own.push(leaf)
    }
  }
  const groups = [...joined.values()].map(({ whens, own }) => ({ whens: withoutWider(whens), own }))
  const length = (group: Omit<OutcomeGroup, 'leaves'>): number => Math.min(...group.whens.map((when) => when.length))
  return groups.sort((a, b) => length(a) - length(b))
}

/** Removes each set of assumptions that is a superset of another one in the list. */
function withoutWider(whens: readonly (readonly AssumedCondition[])[]): readonly (readonly AssumedCondition[])[] {
  const keys = new Set(whens.map(assumptionsKey))
  const isWider = (when: readonly AssumedCondition[]): boolean =>
    when.length > 1 &&
    when.length <= 6 &&
    when.some(
      (_, at) =>
        keys.has(assumptionsKey(when.filter((_one, place) => place !== at))) ||
        keys.has(assumptionsKey(when.slice(at, at + 1))),
    )
  return whens.filter((when) => !isWider(when))
}

/** A key that is equal for groups with the same verdicts, targets and shares. */
export function groupSignature(group: { readonly leaves: readonly OutcomeLeaf[] }): string {
  const sums = new Map<string, number>()
  for (const leaf of group.leaves) {
    const result = resultOf(leaf)
    sums.set(result, (sums.get(result) ?? 0) + leaf.share)
  }
  return [...sums]
    .map(([result, share]) => `${result} ${share.toFixed(9)}`)
    .sort()
    .join('\n')
}
