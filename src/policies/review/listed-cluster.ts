/** One of the clusters below a reviewed directory. */

import type { ReviewStatus } from './report-namespace'

export type ListedCluster = {
  readonly directory: string
  /** Reviews this cluster alone. */
  readonly command: string
  /** Absent if the cluster was not reviewed by itself. */
  readonly status?: ReviewStatus
}

export type ChangedCluster = ListedCluster & {
  readonly change: 'edited' | 'added' | 'removed' | 'none'
  /** Whether the record and the objects are this cluster's. They are `possible` if they fit a rival equally well. */
  readonly record: 'covered' | 'possible' | 'none'
  /** Why it could not be reviewed. */
  readonly error?: string
}

/** A known failure outranks an unknown result, as within one review. */
export function worstStatus(statuses: readonly (ReviewStatus | undefined)[]): ReviewStatus {
  return (['not-ready', 'unknown'] as const).find((status) => statuses.includes(status)) ?? 'ready'
}
