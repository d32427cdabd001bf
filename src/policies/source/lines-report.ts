/** The result of `policy compile`, `policy allow` and `policy block`, as one serializable value. */

import type {
  DefaultDiffers,
  FilesVerdict,
  LineDoubt,
  LineNote,
  RuleChanges,
  TypedConnection,
  UnreadObject,
} from '#policies/check/verdict'
import { filesWithLostComments } from '#policies/print/own-notes'
import type { Edited } from '#policies/reconcile/edit-workspace'
import { editedSince } from '#policies/reconcile/edited-since'
import type { Workspace } from '#policies/store/workspace'
import { convertedPathsOf } from '#policies/store/workspace'

/** With `--check`, nothing is written. */
export type LinesReport = RuleChanges &
  Pick<FilesVerdict, 'status' | 'conflicts'> & {
    /** The lines that `allow` or `block` has added to the access files, and removed from them. */
    readonly addedLines: readonly string[]
    readonly removedLines: readonly string[]
    /** Set if a compile has found that the policy of `namespace *` does not follow the lines. */
    readonly clusterDefault?: DefaultDiffers['cause'] | undefined
    /** Set if nothing was written, because the write would have added the conflicts. */
    readonly isRefused?: true
    /** The doubts of the check come first. */
    readonly warnings: readonly LineWarning[]
  }

export type LineWarning =
  | LineDoubt
  | UnreadObject
  | LineNote
  | { readonly kind: 'inexpressible'; readonly policy: string; readonly place: string }
  /** A typed pattern had the name, the address or the port of a Service, or the address of a pod. */
  | { readonly kind: 'resolved'; readonly typed: string; readonly meant: string }
  /** An allowed connection lies inside a wider denial, which stays. */
  | { readonly kind: 'inside-denial'; readonly denial: string }
  /** The write has printed these policies without the comments that a person had put in their `spec`. */
  | { readonly kind: 'comments-dropped'; readonly paths: readonly string[] }
  /** No cluster was read, so the new `platform` line has the usual place of cluster DNS. */
  | { readonly kind: 'dns-assumed'; readonly paths: readonly string[] }
  /** This part of a line has the removed workload or connection, and can have other pods or ports too. It makes the status `not-ready`. */
  | { readonly kind: 'line-stays'; readonly connection: TypedConnection }
  /** A selector may miss the successor, and may have had the former workload. It makes the status `unknown`. */
  | ({ readonly kind: 'selector-unchecked' } & Readonly<Record<'line' | 'selector' | 'former' | 'successor', string>>)
  /** A selector matches no pod, and may have had the removed workload. It makes the status `unknown`. */
  | { readonly kind: 'selector-unmatched'; readonly selector: string; readonly former: string }
  /** A setting declares this call, and no line can allow it. */
  | { readonly kind: 'call-refused'; readonly call: string; readonly problem: string }
  /** These had no rule left. */
  | { readonly kind: 'policies-deleted'; readonly policies: readonly string[] }
  /** Another cluster shares the default deny of a namespace, so its annotation lacks the decisions of this one. */
  | { readonly kind: 'copy-shared'; readonly namespace: string }
  /** The write has converted these files to the present format. */
  | { readonly kind: 'converted'; readonly paths: readonly string[] }

export function reportOf(
  { status, conflicts, doubts, unread, notes }: FilesVerdict,
  warnings: readonly LineWarning[],
): LinesReport {
  return { ...emptyReport, status, conflicts, warnings: [...unread, ...doubts, ...notes, ...warnings] }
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

/** Returns what a write has changed besides its lines: the format of access files, and the comments in policies. */
export function warningsOfWrite(given: Workspace, workspace: Workspace): readonly LineWarning[] {
  const warnings = [
    { kind: 'converted', paths: convertedPathsOf(given, workspace) },
    { kind: 'comments-dropped', paths: filesWithLostComments(given, editedSince(given, workspace)) },
  ] as const
  return warnings.filter(({ paths }) => paths.length > 0)
}
