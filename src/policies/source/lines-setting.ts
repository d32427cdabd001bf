/** What a command on the lines gets from its caller. Objects are read only if the files do not decide it. */

import { isGlob } from '#base/glob'
import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { hasOwnPolicies } from '#policies/assessment/namespace-view'
import type { Pattern, PodsEnd } from '#policies/patterns/pattern'
import { podEndsOf } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import type { Workspace } from '#policies/store/workspace'
import type { TypedConnection } from './lines-report'

export type LinesSetting = {
  /** The UTC date. */
  readonly today: string
  /** Set once the caller has read objects, also if it has found none. */
  readonly objects?: KnownObjects | undefined
  /** Returns the command that allows or blocks a connection in this directory. */
  readonly commandOf: (verb: 'allow' | 'block', connection: TypedConnection) => string
}

export type KnownObjects = { readonly assess: Assessor }

/**
 * Thrown if the files alone do not decide a command. The caller then reads objects, and repeats it.
 * With `isRequired`, it cannot succeed without them.
 */
export class ObjectsNeeded extends Error {
  readonly isRequired: boolean
  constructor(isRequired: boolean) {
    super('the command needs the objects of the cluster')
    this.isRequired = isRequired
  }
}

/** Returns the assessment of the files among the objects. It throws `ObjectsNeeded` until the caller has read those. */
export function assessmentOf({ objects }: LinesSetting, workspace: Workspace, isRequired = false): ClusterAssessment {
  if (objects === undefined) throw new ObjectsNeeded(isRequired)
  return objects.assess(
    workspace,
    new Set([...workspace].flatMap(([name, input]) => (hasOwnPolicies(name, input) ? name : []))),
  )
}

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
