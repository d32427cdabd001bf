/** Lets the objects decide what the selectors have found. They show the labels that no selector has, and every kind of policy. */

import type { CheckedFiles, ExceptedPattern } from './known-ends'
import type { ConnectionConflict, LineDoubt } from './verdict'

/** `isCertain` is false for a conflict that the selectors only make possible. */
export type FoundConflict = { readonly conflict: ConnectionConflict; readonly isCertain: boolean }

export type Settled = { readonly conflicts: readonly ConnectionConflict[]; readonly doubts: readonly LineDoubt[] }

/** `question` has the connections that must fail. It is undefined if no pattern has them. */
export function settleConflicts(
  { objects }: CheckedFiles,
  found: readonly FoundConflict[],
  question: ExceptedPattern | undefined,
): Settled {
  const canDecide = found.length > 0 && objects && question && objects.knowsEnds(question.pattern)
  const result = canDecide ? objects.reach(question).kind : 'unknown'
  if (result === 'none') return { conflicts: [], doubts: [] }
  const certain = found.filter(({ isCertain }) => isCertain)
  if (certain.length > 0) return { conflicts: certain.map(({ conflict }) => conflict), doubts: [] }
  return result === 'allowed'
    ? { conflicts: found.map(({ conflict }) => asCertain(conflict)), doubts: [] }
    : { conflicts: [], doubts: found.map(({ conflict }) => ({ kind: 'possible', conflict })) }
}

function asCertain(conflict: ConnectionConflict): ConnectionConflict {
  return 'isCertain' in conflict ? { ...conflict, isCertain: true } : conflict
}
