/** What only a person can settle in a merge. */

export type MergeProblems = {
  readonly disputes: readonly Dispute[]
  /** The lines that a side has deleted, and that a file without markers still has. */
  readonly restored: readonly { readonly path: string; readonly lines: readonly string[] }[]
}

/** What both sides have decided differently, with the lines that each has for it. A side that has removed it has none. */
export type Dispute = {
  readonly path: string
  readonly subject: string
  readonly ours: readonly string[]
  readonly theirs: readonly string[]
}
