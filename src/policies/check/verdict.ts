/** What a command claims about a directory, and what the check says about that claim. */

import type { Direction } from '#network/policy/rules/policy-rule'
import type { Access } from '#policies/access/access'
import type { Pattern } from '#policies/patterns/pattern'
import { printEnd, printPorts } from '#policies/patterns/pattern'
import type { Workspace } from '#policies/store/workspace'

export type FilesClaim = {
  /** The marks of the lines that the command has just written. It stores those that the verdict returns as `unchecked`. */
  readonly fresh?: ReadonlySet<string> | undefined
  /** The date for a line that settles a doubt. It affects no verdict. */
  readonly today?: string | undefined
} /** The lines, the decisions and the policies agree. Without `namespaces`, that is claimed for all. */ & (
  | { readonly kind: 'directory'; readonly namespaces?: readonly string[] | undefined }
  /** A connection fails that no pattern has, such as one with the name of a port. `access` has its selectors. */
  | { readonly kind: 'removed'; readonly connection: TypedConnection; readonly access: readonly Access[] }
  | {
      readonly kind: 'allowed' | 'blocked'
      readonly pattern: Pattern
      /** The address that the user has typed for the server, if that was resolved to its pods. */
      readonly address?: string | undefined
      /** The files before the command. A line that it has deleted shows that its server and its port exist. */
      readonly former: Workspace
      /** Set if the command has taken back the stated line for a set. A line for only some of its members is another decision. */
      readonly isOfWideLine?: boolean
    }
)

export type FilesVerdict = Omit<CheckResults, 'unverified'> & {
  readonly status: 'ready' | 'not-ready' | 'unknown'
  /** Without a conflict, each makes the status `unknown`. */
  readonly unread: readonly UnreadObject[]
  /** The marks of the lines whose doubts last. */
  readonly unchecked: ReadonlySet<string>
}

/** The claim depends on a broken document, or on a source of policies that was not read. */
export type UnreadObject = { readonly kind: 'unread'; readonly message: string; readonly hint: string }

export type CheckResults = {
  /** Each makes the status `not-ready`. */
  readonly conflicts: readonly LineConflict[]
  /** Without a conflict, each makes the status `unknown`. */
  readonly doubts: readonly LineDoubt[]
  readonly unverified: readonly UnverifiedDoubt[]
  readonly notes: readonly LineNote[]
}

/** It counts only while one of the lines at these places is unchecked. */
export type UnverifiedDoubt = { readonly doubt: LineDoubt; readonly places: readonly string[] }

/** A doubt ends if this line takes the place of `replaced`, which is worded for a message. */
export type SettlingLine = { readonly replaced: string; readonly line: string }

/** A connection as the two arguments of `policy allow` and `policy block`. */
export type TypedConnection = readonly [client: string, server: string]

export type LineConflict =
  | Unfinished
  | RulesDiffer
  | DefaultDiffers
  | ExemptionLacks
  | LabelsDiffer
  | DnsDiffers
  | AddressesDiffer
  | AcceptanceWithoutLine
  | SuccessorLacks
  | ConnectionConflict

/** No review of a newly closed namespace has been READY. It fails a change, and is a note for any other claim. */
export type Unfinished = { readonly kind: 'unfinished'; readonly namespace: string }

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

/** The policy of `namespace *` is `missing`, does not follow the lines, or is `left` without that line. */
export type DefaultDiffers = {
  readonly kind: 'default-differs'
  readonly namespace: string
  readonly cause: 'missing' | 'outdated' | 'left'
}

/** The cluster has namespaces whose connections `namespace *` would change, and the access file at `path` does not exempt them. */
export type ExemptionLacks = {
  readonly kind: 'exemption-lacks'
  readonly namespace: string
  readonly path: string
  readonly lacked: readonly string[]
}

/** The access file at `path` lacks these `workload` lines, so its rules do not select the workload's pods. */
export type LabelsDiffer = {
  readonly kind: 'labels-differ'
  readonly workload: string
  readonly path: string
  readonly lines: readonly string[]
}

/** The rules for DNS of the access file at `path` do not reach these resolvers. */
export type DnsDiffers = {
  readonly kind: 'dns-differs'
  readonly namespace: string
  readonly path: string
  readonly lacked: readonly string[]
}

/** A line of the access file at `path` names the nodes or the API server, and its `platform` line lacks these addresses. */
export type AddressesDiffer = {
  readonly kind: 'addresses-differ'
  readonly namespace: string
  readonly path: string
  readonly end: 'nodes' | 'api-server'
  readonly lacked: readonly string[]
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

/** The line at `line` allows a connection of a renamed workload, and no line has it for the new name. */
export type SuccessorLacks = {
  readonly kind: 'successor-lacks'
  readonly connection: TypedConnection
  readonly former: string
  readonly successor: string
  readonly line: string
}

/** `isElsewhere` is set if no file of the directory causes it, so that deploying the files does not make it worse. */
type ConflictOrigin = { readonly isElsewhere?: true }

/** The policies of one end deny a connection that a line allows. */
export type EndDenies = ConflictOrigin & {
  readonly kind: 'end-denies'
  readonly connection: TypedConnection
  readonly namespace: string
  readonly direction: Direction
  /** The policy that outranks the rules of every line, if there is one. */
  readonly deniedBy?: string | undefined
  /** Set if that policy denies only because its tier passes nothing on. */
  readonly tier?: string | undefined
  /** Set if the namespace has no lines, and `namespace *` closes it. */
  readonly isClosedByDefault?: true
  /** The line at the other end, if there is one. */
  readonly line?: string | undefined
}

export type ConnectionConflict =
  | EndDenies
  | RuleAdmits
  | WrongEnd
  | StillWorks
  | WayFails
  | LookupFails
  /** No policy isolates either end of a connection that a line denies. */
  | (ConflictOrigin & { readonly kind: 'ends-open'; readonly connection: TypedConnection })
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
  /** The place of the `deny` line. */
  readonly denial?: string | undefined
  /** Set if the rule has only some of the denied ports. */
  readonly part?: TypedConnection
  /** All that the rule admits. */
  readonly admitted?: TypedConnection
  readonly policy: string
  readonly place: string
  readonly line?: string | undefined
  readonly isCertain: boolean
}

/** A line has the name, the address or the port of a Service, a protocol that the server lacks on that port, or a port that has moved. */
export type WrongEnd = {
  readonly kind: 'wrong-end'
  readonly verb: 'allow' | 'block' | 'never'
  readonly cause: 'service' | 'protocol' | 'moved'
  readonly connection: TypedConnection
  readonly meant: TypedConnection
  readonly line?: string | undefined
}

/** The objects show a connection of a denial or of a guarantee that works, although no rule names its ends. */
export type StillWorks = ConflictOrigin & {
  readonly kind: 'still-works'
  readonly connection: TypedConnection
  readonly example: TypedConnection
  /** The load balancer, node port or host port that leads to the server. */
  readonly way?: string | undefined
  /** The policies whose rules admit a direct call. */
  readonly policies?: readonly string[] | undefined
}

/** A node translates the call, so the policies of one direction do not see the ends that the line has. */
export type WayFails = {
  readonly kind: 'way-fails'
  readonly connection: TypedConnection
  readonly way: string
  readonly direction: Direction
  readonly isOutside: boolean
  /** False if `externalTrafficPolicy: Local` would keep the address of a client outside the cluster. */
  readonly keepsSource: boolean
}

/** A policy denies the DNS query with which a call from `namespace` to a name starts. Allowing `queries` fixes that, if there are any. */
export type LookupFails = ConflictOrigin & {
  readonly kind: 'lookup-fails'
  readonly connection: TypedConnection
  readonly namespace: string
  readonly queries: readonly TypedConnection[]
}

/** The cluster's objects would settle each of these, unless the server does not declare the port. */
export type LineDoubt = { readonly settledBy?: readonly SettlingLine[] } & (
  | {
      readonly kind: 'unchecked'
      readonly subject: 'port' | 'address' | 'client' | 'mesh' | 'service'
      readonly connection: TypedConnection
      readonly line?: string | undefined
      /** Set for a port, if the server declares only these other ones. */
      readonly declared?: readonly string[]
      /** The number of other connections of the same line that have this doubt. */
      readonly further?: number
    }
  /** These policies can outrank the rules of a line, or deny. Only the policy engine evaluates them, and it needs pods. */
  | { readonly kind: 'unevaluated'; readonly connection: TypedConnection; readonly policies: readonly string[] }
  /** It is a conflict if the pods have labels that no file shows. */
  | { readonly kind: 'possible'; readonly conflict: ConnectionConflict }
)

export type LineNote =
  /** A typed denial leaves a narrower line open. */
  | ({ readonly kind: 'spared' } & LineLeftOpen)
  /** The rules of a line leave out the addresses of this denial. */
  | { readonly kind: 'subtracted'; readonly denial: TypedConnection }
  /** A removal leaves the line at `place`, which has some of the same connections. */
  | { readonly kind: 'part-stays'; readonly allowed: TypedConnection; readonly place: string }
  | WayFails
  | Unfinished
  | LabelsDiffer
  /** An imported line has only one half of its connection. */
  | { readonly kind: 'half'; readonly conflict: LineConflict }
  /** No selector tells the pods of `others` from those of an end. */
  | { readonly kind: 'labels-shared'; readonly end: string; readonly others: readonly string[] }
  /** The objects have no pod of an end. */
  | { readonly kind: 'end-absent'; readonly end: string }
  /** The lines of a renamed workload stay for its old pods. */
  | { readonly kind: 'former-stays'; readonly workload: string }
  /** No pod of the server has a port with this name. */
  | { readonly kind: 'port-unnamed'; readonly server: string; readonly port: string; readonly names: readonly string[] }
  /** Other lines of a namespace disagree with its rules. */
  | { readonly kind: 'other-lines'; readonly namespace: string }
  /** The directory lacks the policies of one end. */
  | { readonly kind: 'end-unread'; readonly namespace: string; readonly direction: Direction }

/** An `allow` line that a wider denial leaves open. */
export type LineLeftOpen = { readonly denial: string; readonly allowed: string; readonly place: string }

export function hasDifferences({ opened, closed, defaultDenies, undefinedLines, unlisted }: RulesDiffer): boolean {
  return [opened, closed, defaultDenies, undefinedLines, unlisted].some(({ length }) => length > 0)
}

/** False for a conflict that no file of the directory causes. It is the status of a deployment, which goes on. */
export function stopsDeployment(conflict: LineConflict): boolean {
  return !('isElsewhere' in conflict)
}

/** True if the files agree with each other, and the objects contradict what one of them stores. */
export function isOfStoredFact({ kind }: LineConflict): boolean {
  return ['dns-differs', 'addresses-differ', 'labels-differ', 'exemption-lacks'].includes(kind)
}

export function needsCompiling({ kind }: LineConflict): boolean {
  return kind === 'rules-differ' || kind === 'default-differs'
}

/** The result can have a glob, or a word that is not a namespace. */
export function namespacesOfConflict(conflict: LineConflict): readonly string[] {
  const ends = 'connection' in conflict ? conflict.connection : 'workload' in conflict ? [conflict.workload] : []
  return [...('namespace' in conflict ? [conflict.namespace] : []), ...ends.map((end) => end.split('/')[0] ?? '')]
}

export function typedConnectionOf({ client, server, ports }: Pattern): TypedConnection {
  return [printEnd(client), ports === undefined ? printEnd(server) : `${printEnd(server)}:${printPorts(ports)}`]
}

/** True if a line in the files of the end that denies the connection would allow it. */
export function lacksOwnRule(conflict: LineConflict): conflict is EndDenies {
  if (conflict.kind !== 'end-denies') return false
  return conflict.deniedBy === undefined && !conflict.isElsewhere && !conflict.isClosedByDefault
}
