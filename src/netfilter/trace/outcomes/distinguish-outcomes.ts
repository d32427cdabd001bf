/** Finds the extra conditions that distinguish an outcome from others, because a skipped rule records no condition. */

import type { AssumedCondition } from '../condition'
import { conditionValue } from '../print/print-conditions'
import { type Leaf, targetOf } from './group-outcomes'

/** Indexes leaves by assumption and target, so that one backend's conditions are not attributed to another. */
export type LeafIndex = ReadonlyMap<string, readonly Leaf[]>

export function indexByCondition(leaves: readonly Leaf[]): LeafIndex {
  const index = new Map<string, Leaf[]>()
  for (const leaf of leaves) {
    for (const one of leaf.answers) {
      const key = keyOf(leaf, one, one.answer)
      const list = index.get(key)
      if (list === undefined) index.set(key, [leaf])
      else list.push(leaf)
    }
  }
  return index
}

/**
 * Adds the assumptions about the source that are needed to exclude other outcomes. Omits facts about the node, which are
 * reported separately, and default affinity state.
 */
export function distinguishOutcomes(
  leaf: Leaf,
  conditions: readonly AssumedCondition[],
  others: LeafIndex,
): readonly AssumedCondition[] {
  const all = [...conditions]
  for (const one of leaf.answers) {
    if (!aboutSender.has(one.question.subject.kind) || conditionValue(all, one.question) !== undefined) continue
    const opposite = others.get(keyOf(leaf, one, !one.answer)) ?? []
    if (opposite.some((other) => mayBe(other, all))) all.push(one)
  }
  return all
}

const aboutSender: ReadonlySet<string> = new Set(['source-in', 'source-port', 'in-interface'])

function keyOf(leaf: Leaf, { question }: AssumedCondition, answer: boolean): string {
  return `${targetOf(leaf) ?? ''} ${answer} ${question.key}`
}

function mayBe(leaf: Leaf, conditions: readonly AssumedCondition[]): boolean {
  return leaf.answers.every(({ question, answer }) => (conditionValue(conditions, question) ?? answer) === answer)
}
