/** The review of policy files that are all in memory, as the library takes them. */

import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { isCaptureGap } from '#flows/capture-gaps'
import { type Directory, emptyDirectory } from '#flows/directory'
import type { PolicyFiles } from '#policies/files/parse-policies'
import { changedFilesOf } from '#policies/reconcile/edit-workspace'
import type { FlowQuery } from '#policies/record/flow-query'
import type { Choices } from '#policies/review/decide/choose-items'
import { type ClusterRequest, queryReviewer } from '#policies/review/review-cluster'
import { type Review, summarizeReview } from '#policies/review/summarize-review'
import { isReviewFile } from '#policies/store/decisions'
import { inputsInMemory } from '#policies/store/locate-decisions'
import { type NamespaceInput, rootOf } from '#policies/store/workspace'

export type FilesRequest = Omit<ClusterRequest, 'inputOf'> &
  Choices &
  Pick<NamespaceInput, 'rendering' | 'directory'> & {
    /** By path. The decisions are among them. */
    readonly files: PolicyFiles
  }

export type FilesReview = {
  readonly review: Review
  /** The new text of each file that the decisions change or create. It is empty for a file that they delete. */
  readonly changed: PolicyFiles
  /** The problems of the input. */
  readonly findings: readonly Finding[]
}

export function queryFilesReview(
  context: Context,
  request: FilesRequest,
  directory: Directory = emptyDirectory,
): FlowQuery<FilesReview> {
  const inputWith = inputsInMemory(request.files, request.directory)
  const inputOf = (namespace: string): NamespaceInput =>
    inputWith(
      namespace,
      namespace === request.namespace
        ? { rendering: request.rendering, hasOthers: true }
        : { rendering: { doubts: [], isOnly: false } },
    )
  const pathOf = (key: string): string => (isReviewFile(key) ? key.slice(rootOf(request).length) : key)
  const query = queryReviewer(context, { ...request, inputOf }, directory)
  return {
    add: query.add,
    finish(findings) {
      const decided = query.finish(findings)(request)
      return {
        review: summarizeReview(decided),
        changed: new Map(
          [...decided.paths.keys()].flatMap((namespace) =>
            [...changedFilesOf(decided, namespace)].map(([key, text]) => [pathOf(key), text] as const),
          ),
        ),
        findings: inputFindings(context, findings),
      }
    },
  }
}

/** The problems of the objects and of the flows that no item of the review states. */
export function inputFindings({ findings }: Context, ofFlows: readonly Finding[]): readonly Finding[] {
  return [
    ...findings.filter(({ severity }) => severity === 'error'),
    ...ofFlows.filter((finding) => !isCaptureGap(finding) && finding.severity !== 'info'),
  ]
}
