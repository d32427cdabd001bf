/** What the routes of the cluster's review need from a broker, or from a checkout. */

import type { ChangePreview, ChangeQuestion } from '#query/inbox/access/preview-change'
import type { AccessQuestion, OpenAccess } from '#query/inbox/describe-access'
import type { Session } from '#query/inbox/prove-session'
import type { ClusterReviewRequest } from '#wire/cluster-review-record'
import type { ReviewFiles, ScreenResult } from './open-inbox'

export type DeskRequest = Omit<ClusterReviewRequest, 'rounds'> & Pick<Session, 'rounds'>

export type ReviewDesk = {
  /** `readAt` is the time at which the record and the files were read. */
  readonly screen: (request: DeskRequest) => Promise<ScreenResult & { readonly readAt: string }>
  readonly files: (request: DeskRequest) => Promise<ReviewFiles>
  readonly access: (request: DeskRequest, question: AccessQuestion) => Promise<OpenAccess>
  readonly preview: (request: DeskRequest, question: ChangeQuestion) => Promise<ChangePreview>
  /** Returns the paths that it has written or deleted. Only a desk with a checkout has it. */
  readonly write?: (request: DeskRequest) => Promise<readonly string[]>
}
