/** The input of the check: the files, and the questions that only the cluster's objects can answer. */

import { undefinedOnError } from '#base/failure'
import type { Direction } from '#network/policy/rules/policy-rule'
import { parsePattern } from '#policies/patterns/parse-pattern'
import type { Pattern } from '#policies/patterns/pattern'
import type { Workspace } from '#policies/store/workspace'
import type { TypedConnection } from './verdict'

export type CheckedFiles = { readonly workspace: Workspace; readonly objects: ObjectFacts | undefined }

/** What the cluster's objects show about the checked files. */
export type ObjectFacts = {
  /** True if the objects have each workload that a pattern names, so that they can decide it. */
  readonly knowsEnds: (pattern: Pattern) => boolean
  /** Returns the ends at which the policies deny a connection of a pattern. */
  readonly cutsOf: (pattern: Pattern) => readonly { readonly namespace: string; readonly direction: Direction }[]
  /** Whether the policies allow any of these connections. */
  readonly reach: (connections: ExceptedPattern) => 'none' | 'allowed' | 'unknown'
  readonly hasMesh: () => boolean
  /** False for manifests, which do not show the network plugin. */
  readonly showsPlatform: () => boolean
}

export type ExceptedPattern = { readonly pattern: Pattern; readonly exceptions: readonly Pattern[] }

/** Returns undefined if an end has a form that no pattern has. */
export function patternOfConnection(connection: TypedConnection): Pattern | undefined {
  return undefinedOnError(() => parsePattern(connection.join(' -> '), ''))
}
