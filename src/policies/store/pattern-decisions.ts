/** A pattern as a decision. `allow` states a connection that must work, `deny` a guarantee, and `except` a part that it leaves out. */

import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import type { Pattern } from '#policies/patterns/pattern'
import { printPattern } from '#policies/patterns/pattern'
import { itemId } from './item-id'

export type PatternDecision = {
  readonly verb: 'allow' | 'deny' | 'except'
  readonly pattern: Pattern
  /** The guarantee to which an `except` belongs. */
  readonly guarantee?: Pattern
  readonly reason?: string | undefined
  /** The DNS names whose addresses a person has declared to be among its servers. */
  readonly names?: readonly string[] | undefined
  /** The ids of the connections whose own rules it has replaced. They get those back when it is removed. */
  readonly replaces?: readonly string[] | undefined
  /** Set if its line only repeats that of another directory. */
  readonly isInherited?: boolean | undefined
  /** Set for an `allow` line of a decisions file. Unlike a line of the access file, it is an exception to each wider guarantee. */
  readonly isException?: boolean | undefined
}

/** Several files can have the same pattern. `places` are their lines. */
export type StatedPattern = PatternDecision & {
  readonly id: string
  readonly text: string
  readonly places: readonly string[]
}

function idOfPattern({ verb, pattern, guarantee }: PatternDecision): string {
  const from = guarantee === undefined ? '' : ` from ${printPattern(guarantee)}`
  return itemId('open', '', `pattern ${verb} ${printPattern(pattern)}${from}`)
}

export function statePattern(decision: PatternDecision, places: readonly string[] = []): StatedPattern {
  return { ...decision, id: idOfPattern(decision), text: printPattern(decision.pattern), places }
}

export function joinPatterns(all: readonly StatedPattern[]): readonly StatedPattern[] {
  return [...groupBy(all, ({ id }) => id).values()]
    .map((same) => ({
      ...same[0],
      reason: same.find(({ reason }) => reason !== undefined)?.reason,
      names: same.flatMap(({ names = [] }) => names),
      replaces: same.flatMap(({ replaces = [] }) => replaces),
      isInherited: same.every(({ isInherited }) => isInherited),
      isException: same.some(({ isException }) => isException),
      places: same.flatMap(({ places }) => places),
    }))
    .sort((a, b) => compareText(a.text, b.text))
}
