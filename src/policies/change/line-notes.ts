/** The warnings of a change about its lines that do not affect its status. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import { reviewFinding } from '#policies/findings/review-findings'
import type { Change } from './assess-change'

export function lineNotes({ alreadyDisagreeing, unlistedRules, sparedLines }: Change): readonly Finding[] {
  const ofRules = [...groupBy(unlistedRules, ({ line }) => line).keys()].map((line) =>
    reviewFinding('review.lines-differ', {
      message: `a rule was added to a policy of Portolan's without its line, so policy compile will stop`,
      hint: `add this line to ${accessFile}: ${line}`,
    }),
  )
  const ofDenials = sparedLines.map(({ denial, allowed, place }) =>
    reviewFinding('review.denial-spares', {
      message: `the new denial of ${denial} leaves ${allowed} open, because ${place} allows that by name`,
      hint: 'to close it too, delete that line, and run portolan policy compile',
    }),
  )
  if (alreadyDisagreeing.length === 0) return [...ofRules, ...ofDenials]
  return [
    ...ofRules,
    ...ofDenials,
    reviewFinding('review.lines-differ', {
      message: `the lines and the policies of ${joinWithLimit(alreadyDisagreeing, 3)} disagreed before this change too`,
      hint: 'portolan policy compile --check lists the differences',
    }),
  ]
}
