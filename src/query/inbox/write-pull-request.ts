/** The text for the pull request with a review's files. It is what `policy review --base -o md` prints for that change. */

import { compareSides, isEmpty } from '#policies/change/compare-sides'
import { noChange, reviewDifference } from '#policies/change/review-change'
import { sideOf } from '#policies/change/side'
import type { ClusterReview } from '#policies/review/review-cluster'
import type { NamespaceInput } from '#policies/store/workspace'
import { layOutChange } from '#policies/words/lay-out-change'
import { writeMarkdown } from '#policies/words/write-markdown'

/**
 * Returns the Markdown that describes the review's edits.
 * `baseOf` has the files before the review, and `command` repeats it.
 */
export function writePullRequest(
  { workspace, reports, isCluster, input }: ClusterReview,
  baseOf: (namespace: string) => NamespaceInput,
  command: string,
): string {
  const names = reports.map(({ namespace }) => namespace).sort()
  const difference = compareSides(
    sideOf({ inputOf: baseOf, prefixes: [] }, names),
    sideOf({ inputOf: (name) => workspace.get(name) ?? baseOf(name), prefixes: [] }, names),
  )
  const change = isEmpty(difference) ? noChange : reviewDifference(difference, input, isCluster ? undefined : names[0])
  return writeMarkdown(layOutChange(change, { isWide: false, isPullRequest: true, written: [], command, base: 'BASE' }))
}
