/** The warnings of a change about its lines that do not affect its status. */

import type { Finding } from '#base/finding'
import { joinWithLimit } from '#base/text'
import { reviewFinding } from '#policies/findings/review-findings'
import { homeOfConflict } from '#policies/items/codes/files-conflict'
import { compareConflicts } from './added-conflicts'
import type { Change } from './assess-change'

export function lineNotes(change: Change): readonly Finding[] {
  const ofDenials = change.sparedLines.map(({ denial, allowed, place }) =>
    reviewFinding('review.denial-spares', {
      message: `the new denial of ${denial} leaves ${allowed} open, because ${place} allows that by name`,
      hint: 'to close it too, delete that line, and run portolan policy compile',
    }),
  )
  const { kept, namespaces } = compareConflicts(change)
  if (kept.length === 0) return ofDenials
  const names = new Set(kept.map((conflict) => homeOfConflict(conflict, namespaces)))
  return [
    ...ofDenials,
    reviewFinding('review.lines-differ', {
      message: `the files of ${joinWithLimit([...names], 3)} contradicted each other before this change too`,
      hint: 'portolan policy compile --check lists the conflicts',
    }),
  ]
}
