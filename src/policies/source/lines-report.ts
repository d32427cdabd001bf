/** The result of `policy compile`, `policy allow` and `policy block`, as one serializable value. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { Edited } from '#policies/reconcile/edit-workspace'

export type LinesReport = {
  readonly status: 'ready' | 'not-ready'
  /** The connections whose rules are added and deleted. With `--check`, nothing is written. */
  readonly opened: readonly string[]
  readonly closed: readonly string[]
  /** The default denies that are added, such as `ingress of shop`. */
  readonly defaultDenies: readonly string[]
  /** The lines that `allow` or `block` has added to the access files, and removed from them. */
  readonly addedLines: readonly string[]
  readonly removedLines: readonly string[]
  readonly conflicts: readonly LineConflict[]
  readonly warnings: readonly LineWarning[]
}

/** A connection as the two arguments of `policy allow` and `policy block`. */
export type TypedConnection = readonly [client: string, server: string]

/** The access file at `path` lacks these `workload` lines, so its rules do not select the workload's pods. */
export type LabelsDiffer = {
  readonly kind: 'labels-differ'
  readonly workload: string
  readonly path: string
  readonly lines: readonly string[]
}

/** Each makes the status `not-ready`. */
export type LineConflict = LabelsDiffer | ConnectionConflict

export type ConnectionConflict =
  /** The policies of one end deny a connection that a line allows. */
  | {
      readonly kind: 'end-denies'
      readonly connection: TypedConnection
      readonly namespace: string
      readonly direction: Direction
      /** The line at the other end, if there is one. */
      readonly line?: string | undefined
    }
  /** A rule admits a connection that a line denies. `line` is set if a line has that rule. */
  | {
      readonly kind: 'rule-admits'
      readonly connection: TypedConnection
      readonly policy: string
      readonly place: string
      readonly line?: string | undefined
      readonly isCertain: boolean
    }
  /** No policy isolates either end of a connection that a line denies. */
  | { readonly kind: 'ends-open'; readonly connection: TypedConnection }
  | {
      readonly kind: 'guarantee'
      readonly connection: TypedConnection
      readonly guarantee: string
      readonly line: string
      readonly isCertain: boolean
    }

export type LineWarning =
  | LabelsDiffer
  /** A rule without a line admits a denied connection. */
  | { readonly kind: 'denial-admitted'; readonly conflict: ConnectionConflict }
  /** A typed denial leaves a narrower line open. */
  | { readonly kind: 'spared'; readonly denial: string; readonly allowed: string; readonly place: string }
  /** Other lines of a namespace disagree with its rules. */
  | { readonly kind: 'other-lines'; readonly namespace: string }
  /** The directory lacks the policies of one end. */
  | { readonly kind: 'end-unread'; readonly namespace: string; readonly direction: Direction }
  /** What only the cluster's objects show. */
  | { readonly kind: 'unchecked'; readonly subject: 'port' | 'mesh' | 'service'; readonly connection: TypedConnection }
  | { readonly kind: 'inexpressible'; readonly policy: string; readonly place: string }
  /** An allowed connection lies inside a wider denial, which stays. */
  | { readonly kind: 'inside-denial'; readonly denial: string }
  /** The write has converted these files to the present format. */
  | { readonly kind: 'converted'; readonly paths: readonly string[] }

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
