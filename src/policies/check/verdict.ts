/** What a command claims about a directory, and what the check says about that claim. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { Pattern } from '#policies/patterns/pattern'
import { printEnd, printPorts } from '#policies/patterns/pattern'

export type FilesClaim =
  /** The lines, the decisions and the policies agree. Without `namespaces`, that is claimed for all. */
  | {
      readonly kind: 'directory'
      readonly namespaces?: readonly string[] | undefined
      /** The stated lines whose rules the command has just written. */
      readonly added?: readonly Pattern[] | undefined
    }
  | { readonly kind: 'allowed' | 'blocked'; readonly pattern: Pattern }

export type FilesVerdict = CheckResults & { readonly status: 'ready' | 'not-ready' | 'unknown' }

export type CheckResults = {
  /** Each makes the status `not-ready`. */
  readonly conflicts: readonly LineConflict[]
  /** Without a conflict, each makes the status `unknown`. */
  readonly doubts: readonly LineDoubt[]
  readonly notes: readonly LineNote[]
}

/** A connection as the two arguments of `policy allow` and `policy block`. */
export type TypedConnection = readonly [client: string, server: string]

export type LineConflict = RulesDiffer | LabelsDiffer | AcceptanceWithoutLine | ConnectionConflict

/** What `policy compile` would change. */
export type RuleChanges = {
  /** The connections whose rules are added and deleted. */
  readonly opened: readonly string[]
  readonly closed: readonly string[]
  /** The default denies that are added, such as `ingress of shop`. */
  readonly defaultDenies: readonly string[]
}

/** A line lacks its rules, or a rule of Portolan's lacks its line. */
export type RulesDiffer = RuleChanges & {
  readonly kind: 'rules-differ'
  readonly namespace: string
  /** The typed lines with a workload that no file defines. */
  readonly undefinedLines: readonly string[]
  /** The lines that would keep the rules which a person has added. */
  readonly unlisted: readonly string[]
}

/** The access file at `path` lacks these `workload` lines, so its rules do not select the workload's pods. */
export type LabelsDiffer = {
  readonly kind: 'labels-differ'
  readonly workload: string
  readonly path: string
  readonly lines: readonly string[]
}

/** The line of an accepted rule is deleted, and the handwritten rule at `place` still admits its connection. */
export type AcceptanceWithoutLine = {
  readonly kind: 'rule-stays'
  readonly connection: TypedConnection
  readonly policy: string
  readonly place: string
  /** The file and the line of the `accept` line. */
  readonly acceptance: string
}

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
  | RuleAdmits
  /** No policy isolates either end of a connection that a line denies. */
  | { readonly kind: 'ends-open'; readonly connection: TypedConnection }
  | {
      readonly kind: 'guarantee'
      readonly connection: TypedConnection
      readonly guarantee: string
      /** The place of the line, or of the handwritten rule. */
      readonly line: string
      /** Set for a handwritten rule. */
      readonly policy?: string | undefined
      readonly isCertain: boolean
    }

/** A rule admits a connection that a line denies. `line` is set if a line has that rule. */
export type RuleAdmits = {
  readonly kind: 'rule-admits'
  readonly connection: TypedConnection
  readonly policy: string
  readonly place: string
  readonly line?: string | undefined
  readonly isCertain: boolean
}

/** The cluster's objects would settle each of these. */
export type LineDoubt =
  | { readonly kind: 'unchecked'; readonly subject: 'port' | 'mesh' | 'service'; readonly connection: TypedConnection }
  /** It is a conflict if the pods have labels that no file shows. */
  | { readonly kind: 'possible'; readonly conflict: ConnectionConflict }

export type LineNote =
  /** A typed denial leaves a narrower line open. */
  | ({ readonly kind: 'spared' } & LineLeftOpen)
  /** Other lines of a namespace disagree with its rules. */
  | { readonly kind: 'other-lines'; readonly namespace: string }
  /** The directory lacks the policies of one end. */
  | { readonly kind: 'end-unread'; readonly namespace: string; readonly direction: Direction }

/** An `allow` line that a wider denial leaves open. */
export type LineLeftOpen = { readonly denial: string; readonly allowed: string; readonly place: string }

export function typedConnectionOf({ client, server, ports }: Pattern): TypedConnection {
  return [printEnd(client), ports === undefined ? printEnd(server) : `${printEnd(server)}:${printPorts(ports)}`]
}
