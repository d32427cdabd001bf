/** What the routes of the cluster's review need from a broker, or from `policy review --web`. */

import type { ChangePreview, ChangeQuestion } from '#query/inbox/access/preview-change'
import type { AccessQuestion, OpenAccess } from '#query/inbox/describe-access'
import type { ClusterReviewRequest } from '#wire/cluster-review-record'
import type { ReviewFiles, ScreenResult } from './open-inbox'

export type ReviewDesk = {
  /** `readAt` is the time at which the record and the files were read. */
  readonly screen: (request: ClusterReviewRequest) => Promise<ScreenResult & { readonly readAt: string }>
  /** `archive` has the loaded files with their changes as a tar.gz file in base64, unless the desk can write. */
  readonly files: (request: ClusterReviewRequest) => Promise<ReviewFiles & { readonly archive?: string }>
  readonly access: (request: ClusterReviewRequest, question: AccessQuestion) => Promise<OpenAccess>
  readonly preview: (request: ClusterReviewRequest, question: ChangeQuestion) => Promise<ChangePreview>
  /** Returns the paths that it has written or deleted. Only a desk with a checkout has it. */
  readonly write?: (request: ClusterReviewRequest) => Promise<readonly string[]>
}
