/** Warns if the two text files of an earlier format disagree about a wait. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { accessFile } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { decisionsFile } from '#policies/store/decisions'
import { waitsWithoutCopy } from '#policies/store/upgrade/second-copies'
import { isConverted } from '#policies/store/workspace'

export function unlistedWaitNotes({ decisions, namespace, workspace, input }: Assessed): readonly Finding[] {
  if (input.isApplied || !workspace.has(namespace) || isConverted(workspace, namespace)) return []
  const unlisted = waitsWithoutCopy(workspace, decisions, namespace)
  return [...groupBy(unlisted, ({ id }) => id)].map(([, [{ title }]]) =>
    reviewFinding('review.lines-differ', {
      message: `${title} waits in ${accessFile}, but not in ${decisionsFile}, so it stays allowed for good`,
      hint: 'decide it with portolan policy allow or portolan policy block',
    }),
  )
}
