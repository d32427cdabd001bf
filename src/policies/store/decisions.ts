/** The decisions that no rule can record. They are in a text file, because kubectl and Argo CD apply every YAML file. */

import { editDistance } from '#base/closest-name'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { compareText } from '#base/text'
import type { Period } from '#flows/directory'
import type { Instant } from '#flows/instant'
import { accessFile, type LineFacts, type StoredAccess } from '#policies/access/access-line'
import { type LabeledPods, printGroup } from '#policies/record/pod-groups'
import type { StatedPattern } from './pattern-decisions'
import { joinPatterns } from './pattern-decisions'

export const decisionsFile = 'portolan-decisions.txt'

/** It marks the directory of a cluster. */
export const clusterFile = 'portolan-cluster.txt'

const nameOfFile = (path: string): string => path.split(/[\\/]/).at(-1) ?? ''

export function isDecisionsFile(path: string): boolean {
  return nameOfFile(path) === decisionsFile
}

/** True for the decisions and for the stored access. Neither is a manifest. */
export function isReviewFile(path: string): boolean {
  return [decisionsFile, accessFile].includes(nameOfFile(path))
}

/** Returns the path of the stored access that lies beside a decisions file. */
export function accessPathOf(path: string): string {
  return path.slice(0, -nameOfFile(path).length) + accessFile
}

/** Returns the path of the decisions file that lies beside a file. It need not exist. */
export function decisionsPathOf(path: string): string {
  return path.slice(0, -nameOfFile(path).length) + decisionsFile
}

/** True for a file that is not read, although its name is nearly that of the decisions. An editor's backup is not one. */
export function isMisnamedDecisionsFile(path: string): boolean {
  if (isDecisionsFile(path) || /(?:~|#|\.(?:bak|orig|rej|swp|part))$/.test(path)) return false
  const [stem = ''] = nameOfFile(path).toLowerCase().split('.')
  const letters = stem.replaceAll(/[^a-z]/g, '')
  return letters.startsWith('p') && editDistance(letters, 'portolandecisions') <= 2
}

/**
 * A connection, by the titles of its ends. `addresses` are those that the server's name had.
 * That of a denial can be a set: an end can be a CIDR or the public, and `endPort` ends a range of ports.
 */
export type DecidedConnection = {
  readonly source: string
  readonly target: string
  readonly port: number
  readonly endPort?: number | undefined
  readonly protocol: string
  readonly addresses: readonly string[]
}

export type Decision = {
  /** `retire` ends a connection whose rule was removed, until it is recorded after `time`. */
  readonly verb: 'deny' | 'accept' | 'retire'
  readonly id: string
  /** Anything but a connection is identified by `id`, and has a description for the reader. */
  readonly subject: DecidedConnection | string
  readonly time?: Instant | undefined
  /** No setting declared the retired connection then. */
  readonly isUndeclared?: boolean
  /** Set for the denial of an offer, such as a baseline or a group. It blocks no connection. */
  readonly isDecline?: boolean
  /** The part of the record that an acceptance covers. Releases before 0.8.0 stored none. */
  readonly period?: Period | undefined
  /** A digest of the accepted rule or condition. Releases before 0.8.0 stored none. */
  readonly digest?: string | undefined
  /** The UTC date of an acceptance. Releases before 0.12.0 stored none. */
  readonly date?: string | undefined
  readonly reason?: string | undefined
}

export type StoredDecision = Decision & {
  /** Its file and line. */
  readonly place: string
  /** Set for an acceptance without a digest, of a rule that excluded the private networks. */
  readonly isForInternetOnly: boolean
}

export type Denial = DecidedConnection & { readonly id: string }

/** A connection that keeps its rule while its owner is asked. The connections of one item share its id. */
export type Wait = Pick<StoredDecision, 'id' | 'subject' | 'reason' | 'place'> & { readonly since: Instant }

export type StatedGroup = LabeledPods & Pick<StoredDecision, 'id' | 'reason' | 'place'>

export type Decisions = {
  readonly all: readonly StoredDecision[]
  /** The decision that counts for each id. */
  readonly byId: ReadonlyMap<string, StoredDecision>
  /** An item can be accepted several times, each for another period or rule. */
  readonly acceptances: ReadonlyMap<string, readonly StoredDecision[]>
  readonly denials: readonly Denial[]
  /** The ids of the connections that a wider rule has admitted before the user decided them. */
  readonly asked: ReadonlySet<string>
  /** The ids and the titles of the connections that a person has removed. No choice in bulk takes them again. */
  readonly removed: ReadonlySet<string>
  /** The title of each of those, by its id. */
  readonly removedTitles: ReadonlyMap<string, string>
  readonly patterns: readonly StatedPattern[]
  readonly waits: readonly Wait[]
  /** The widest comes first. */
  readonly groups: readonly StatedGroup[]
  /** The stored access, with what the running command has chosen. */
  readonly access: StoredAccess
}

const noAccess: StoredAccess = { namespaces: [], lines: [] }

const precedence = { retire: 0, accept: 1, deny: 2 } as const

export function indexDecisions(
  all: readonly StoredDecision[],
  asked: readonly string[] = [],
  patterns: readonly StatedPattern[] = [],
  waits: readonly Wait[] = [],
  groups: readonly StatedGroup[] = [],
): Decisions {
  const sorted = all.toSorted((a, b) => precedence[a.verb] - precedence[b.verb] || (a.time ?? 0) - (b.time ?? 0))
  return {
    all,
    asked: new Set(asked),
    removed: new Set(),
    removedTitles: new Map(),
    waits,
    groups: [...new Map(groups.map((group) => [group.id, group])).values()].sort(
      (a, b) =>
        Object.keys(a.labels).length - Object.keys(b.labels).length || compareText(printGroup(a), printGroup(b)),
    ),
    patterns: joinPatterns(patterns),
    byId: new Map(sorted.map((decision) => [decision.id, decision])),
    acceptances: groupBy(
      all.filter(({ verb }) => verb === 'accept'),
      ({ id }) => id,
    ),
    access: noAccess,
    denials: all.flatMap(({ verb, id, subject, isDecline }) =>
      verb === 'deny' && !isDecline && typeof subject !== 'string' ? { ...subject, id } : [],
    ),
  }
}

export function titleOfDecision({ subject }: Pick<Decision, 'subject'>): string {
  if (typeof subject === 'string') return subject
  const { source, target, port, endPort, protocol } = subject
  return `${source} → ${target}:${port}${endPort === undefined ? '' : `-${endPort}`}${protocol === 'TCP' ? '' : `/${protocol}`}`
}

/** True for a `deny` line that holds no decision, because a person has deleted that. It only keeps its set out of a wider rule. */
export function isUndoneDenial({ byId }: Decisions, { verb, id }: LineFacts): boolean {
  return verb === 'deny' && byId.get(id)?.verb !== 'deny'
}

export const noDecisions = indexDecisions([])

/** The connection of a denial or a wait. One that the running command denies has no id yet. */
export type StoredConnection = DecidedConnection & { readonly id?: string }

export function patternWithId({ patterns }: Pick<Decisions, 'patterns'>, id: string): StatedPattern | undefined {
  return patternsById(patterns).get(id)?.[0]
}

const patternsById = memoize((patterns: readonly StatedPattern[]) => groupBy(patterns, ({ id }) => id))
