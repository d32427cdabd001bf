/** The input of the check, and the patterns that its objects can decide. */

import { undefinedOnError } from '#base/failure'
import { isGlob } from '#base/glob'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { parsePattern } from '#policies/patterns/parse-pattern'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import type { Workspace } from '#policies/store/workspace'
import type { TypedConnection } from './verdict'

export type CheckedFiles = { readonly workspace: Workspace; readonly objects: ClusterAssessment | undefined }

/** True if the objects have each workload that a pattern names, so that they can decide it. */
export function knowsEnds({ inventory }: ClusterAssessment, pattern: Pattern): boolean {
  const hasPods = (end: PodsEnd): boolean =>
    end.kind === 'workload'
      ? ownersOfEnd(inventory, end).length > 0
      : isGlob(end.namespace)
        ? inventory.byKey.size > 0
        : inventory.byLabel.has(end.namespace)
  return podEndsOf(pattern).every(hasPods)
}

/** Returns undefined if an end has a form that no pattern has. */
export function patternOfConnection(connection: TypedConnection): Pattern | undefined {
  return undefinedOnError(() => parsePattern(connection.join(' -> '), ''))
}
