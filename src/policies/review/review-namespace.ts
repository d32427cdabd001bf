/** The review of one namespace whose files are all in memory, as the web UI uploads them. */

import { invariant } from '#base/invariant'
import type { Context } from '#diagnosis/context/context'
import { type Directory, emptyDirectory } from '#flows/directory'
import { type NamespaceInput, rootOf } from '#policies/assessment/workspace'
import { decisionsFile } from '#policies/decisions/decisions'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { changedFilesOf } from '#policies/plans/edit-workspace'
import type { FlowQuery } from '#policies/record/flow-query'
import type { ReviewOptions } from './close-namespaces'
import type { ReviewReport } from './report-namespace'
import { queryClusterReview } from './review-cluster'

export type ReviewRequest = ReviewOptions &
  Pick<NamespaceInput, 'rendering' | 'directory'> & {
    readonly namespace: string
    /** The decisions are among them. */
    readonly files: PolicyFiles
  }

/** `changed` has the text of each file in `written`. */
export type NamespaceReport = ReviewReport & { readonly changed: PolicyFiles }

export function queryReview(
  context: Context,
  request: ReviewRequest,
  directory: Directory = emptyDirectory,
): FlowQuery<NamespaceReport> {
  const root = rootOf(request)
  const files = new Map([...request.files].filter(([path]) => path !== decisionsFile))
  const decisions = { path: root + decisionsFile, text: request.files.get(decisionsFile) }
  const inputOf = (namespace: string): NamespaceInput => ({
    files,
    decisions,
    directory: request.directory,
    rendering: namespace === request.namespace ? request.rendering : { doubts: [], isOnly: false },
  })
  const query = queryClusterReview(context, { ...request, inputOf }, directory)
  return {
    add: query.add,
    finish(findings) {
      const review = query.finish(findings)
      const [report] = review.reports
      invariant(report !== undefined, 'a review of one namespace has one report')
      const changed = new Map([...review.paths.keys()].flatMap((namespace) => [...changedFilesOf(review, namespace)]))
      const written = [...changed.keys()].sort().map((path) => root + path)
      return { ...report, result: { ...report.result, written }, changed }
    },
  }
}
