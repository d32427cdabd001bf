/** The result of `policy compile`, `policy allow` and `policy block`, as one serializable value. */

import type { FilesVerdict, LabelsDiffer, LineDoubt, LineNote, RuleChanges } from '#policies/check/verdict'
import type { Edited } from '#policies/reconcile/edit-workspace'

/** With `--check`, nothing is written. */
export type LinesReport = RuleChanges &
  Pick<FilesVerdict, 'status' | 'conflicts'> & {
    /** The lines that `allow` or `block` has added to the access files, and removed from them. */
    readonly addedLines: readonly string[]
    readonly removedLines: readonly string[]
    /** The doubts of the check come first. */
    readonly warnings: readonly LineWarning[]
  }

export type LineWarning =
  | LineDoubt
  | LineNote
  | LabelsDiffer
  | { readonly kind: 'inexpressible'; readonly policy: string; readonly place: string }
  /** An allowed connection lies inside a wider denial, which stays. */
  | { readonly kind: 'inside-denial'; readonly denial: string }
  /** The write has converted these files to the present format. */
  | { readonly kind: 'converted'; readonly paths: readonly string[] }

export function reportOf(
  { status, conflicts, doubts, notes }: FilesVerdict,
  warnings: readonly LineWarning[],
): LinesReport {
  return { ...emptyReport, status, conflicts, warnings: [...doubts, ...notes, ...warnings] }
}

export const emptyReport: LinesReport = {
  status: 'ready',
  opened: [],
  closed: [],
  defaultDenies: [],
  addedLines: [],
  removedLines: [],
  conflicts: [],
  warnings: [],
}

export type LinesOutcome = { readonly report: LinesReport; readonly edited: Edited }
