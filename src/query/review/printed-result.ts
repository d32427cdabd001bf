/** What `policy review -o json` prints. `npm run schema` derives `schemas/review.schema.json` from the exports of this file. */

import type { ApplyPlan } from '#policies/review/apply-plan'
import type { ChangedCluster, ListedCluster } from '#policies/review/listed-cluster'
import type { ChangeResult, ClusterResult, ReviewResult } from './review-result'

type ApplyField = {
  /** Absent if the review judges the applied policies. */
  readonly apply?: Pick<ApplyPlan, 'watch' | 'enforce' | 'denyPolicies'> & {
    /** Ends the trial of `watch`. It is set if Argo CD or Flux deploys the files. */
    readonly endTrial?: string
    readonly omittedNamespaces?: ApplyPlan['others']
  }
}

type ClustersField = {
  /** Without a record: the clusters below the directory, if there are several. */
  readonly clusters?: readonly ListedCluster[]
}

/** With `-n`. */
export type NamespaceOutput = ReviewResult & ApplyField & ClustersField

/** With `-A`. */
export type ClusterOutput = ClusterResult & ApplyField & ClustersField

/** With `--base`. */
export type ChangeOutput = ChangeResult & {
  readonly written: readonly string[]
  /** The clusters below the directory, if the change touches one of several. */
  readonly clusters?: readonly (ChangedCluster & { readonly review?: ChangeResult })[]
}
