/** What a command on the lines gets from its caller. Objects are read only if the files do not decide it. */

import type { Assessor, ClusterAssessment } from '#policies/assessment/assess-cluster'
import { hasOwnPolicies } from '#policies/assessment/namespace-view'
import { checkFiles } from '#policies/check/check-files'
import type { FilesClaim, FilesVerdict, TypedConnection } from '#policies/check/verdict'
import type { Workspace } from '#policies/store/workspace'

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
export function assessmentOf(
  { objects }: Pick<LinesSetting, 'objects'>,
  workspace: Workspace,
  isRequired = false,
): ClusterAssessment {
  if (objects === undefined) throw new ObjectsNeeded(isRequired)
  return objects.assess(
    workspace,
    new Set([...workspace].flatMap(([name, input]) => (hasOwnPolicies(name, input) ? name : []))),
  )
}

/** Returns the verdict of the check. It throws `ObjectsNeeded` if objects that the caller has not read could improve it. */
export function verdictOf(setting: LinesSetting, workspace: Workspace, claim: FilesClaim): FilesVerdict {
  const ofFiles = setting.objects === undefined ? checkFiles(workspace, claim) : undefined
  return ofFiles?.status === 'ready' ? ofFiles : checkFiles(workspace, claim, assessmentOf(setting, workspace))
}
