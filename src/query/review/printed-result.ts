/** What `policy review -o json` prints. `npm run schema` derives `schemas/review.schema.json` from the exports of this file. */

import type { ApplyPlan } from '#policies/review/apply-plan'
import type { ChangeResult, ClusterResult, ReviewResult } from './review-result'

type ApplyField = {
  /** Absent if the review judges the applied policies. */
  readonly apply?: Pick<ApplyPlan, 'watch' | 'enforce'> & { readonly omittedNamespaces?: ApplyPlan['others'] }
}

/** With `-n`. */
export type NamespaceOutput = ReviewResult & ApplyField

/** With `-A`. */
export type ClusterOutput = ClusterResult & ApplyField

/** With `--base`. */
export type ChangeOutput = ChangeResult & { readonly written: readonly string[] }
