/** Evaluates stated lines with the objects. Their rules can have every selector and still miss the packets, as those of a tunnel. */

import type { Pattern } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Permit } from '#policies/store/permits'
import type { CheckedFiles, CutEnd } from './known-ends'
import type { ConnectionConflict } from './verdict'
import { typedConnectionOf } from './verdict'

/** Returns the stated lines among `permits` whose packets can have another address or port than the line. */
export function translatedLinesOf(
  { workspace, objects }: CheckedFiles,
  permits: readonly Permit[],
): readonly StatedPattern[] {
  if (!objects?.translatesCalls()) return []
  const ids = new Set(permits.flatMap(({ facts }) => (facts.by === 'pattern' ? facts.id : [])))
  return knownDecisions(workspace).patterns.filter(({ id, pattern }) => ids.has(id) && objects.knowsEnds(pattern))
}

/** Returns the ends in these namespaces that deny a pattern. */
export function conflictsOfStated(
  { objects }: CheckedFiles,
  pattern: Pattern,
  namespaces: readonly string[],
): readonly ConnectionConflict[] {
  const cuts = (objects?.cutsOf(pattern) ?? []).filter(({ namespace }) => namespaces.includes(namespace))
  return conflictsOfCuts(pattern, cuts)
}

export function conflictsOfCuts(pattern: Pattern, cuts: readonly CutEnd[]): readonly ConnectionConflict[] {
  const connection = typedConnectionOf(pattern)
  return cuts.map(({ namespace, direction, deniedBy }) => ({
    kind: 'end-denies',
    connection,
    namespace,
    direction,
    ...(deniedBy !== undefined && { deniedBy }),
  }))
}
