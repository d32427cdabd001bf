/** Warns if the lines of a namespace and its policies disagree. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { Assessed } from '#policies/assessment/namespace-view'
import { compareSource, describeDifferences } from '#policies/check/compare-source'
import { reviewFinding } from '#policies/findings/review-findings'
import { hasRuleDifferences } from '#policies/reconcile/compare-lines'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { decisionsFile } from '#policies/store/decisions'
import { waitsWithoutCopy } from '#policies/store/upgrade/second-copies'

export function disagreementNotes({ workspace }: Edited, view: Assessed): readonly Finding[] {
  const { namespace, input } = view
  if (input.isApplied || !workspace.has(namespace)) return []
  const [compared] = compareSource(workspace, '', [namespace])
  if (compared === undefined) return unlistedWaitNotes(view)
  if (!hasRuleDifferences(compared.comparison)) return []
  const { opened, closed, defaultDenies } = describeDifferences(workspace, [compared])
  const differences = [
    ...(closed.length === 0 ? [] : [`a rule still admits ${joinWithLimit(closed, 3)}`]),
    ...(opened.length + defaultDenies.length === 0
      ? []
      : [`no rule has ${joinWithLimit([...opened, ...defaultDenies], 3)}`]),
  ]
  // Rules that only have another form admit what the lines say.
  if (differences.length === 0) return []
  return [
    reviewFinding('review.lines-differ', {
      message: `the policies of ${namespace} do not follow its lines: ${differences.join(', and ')}`,
      hint: 'run portolan policy compile',
    }),
  ]
}

function unlistedWaitNotes({ decisions, namespace, workspace }: Assessed): readonly Finding[] {
  const unlisted = waitsWithoutCopy(workspace, decisions, namespace)
  return [...groupBy(unlisted, ({ id }) => id)].map(([, [{ title }]]) =>
    reviewFinding('review.lines-differ', {
      message: `${title} waits in ${accessFile}, but not in ${decisionsFile}, so it stays allowed for good`,
      hint: 'decide it with portolan policy allow or portolan policy block',
    }),
  )
}
