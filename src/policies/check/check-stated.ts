/** Evaluates stated lines with the objects. Their rules can have every selector and still miss the packets, as those of a tunnel. */

import type { Pattern } from '#policies/patterns/pattern'
import { knownDecisions } from '#policies/reconcile/settle-lines'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { Permit } from '#policies/store/permits'
import type { CheckedFiles } from './known-ends'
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
  return (objects?.cutsOf(pattern) ?? [])
    .filter(({ namespace }) => namespaces.includes(namespace))
    .map(({ namespace, direction }) => ({
      kind: 'end-denies',
      connection: typedConnectionOf(pattern),
      namespace,
      direction,
    }))
}
