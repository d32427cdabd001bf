/** What `policy apply` reports: one serializable value, from which its text is made. */

import type { RawRecord } from '#objects/manifests/text/raw-object'
import { isOnTrial } from './build-bridge'
import type { PairChanges } from './compare-access'
import type { PlannedChange } from './compare-with-files'
import type { ApplyRefusal } from './find-refusals'
import type { OpenTrial } from './list-open-trials'
import type { RolloutPlan } from './plan-rollout'
import type { PolicyWrite, Step, TrialAction } from './plan-steps'

export type ReportedChange = {
  readonly policy: string
  /** With `adopt`, the cluster has the file, and the policy gets only its owner. */
  readonly action: 'create' | 'update' | 'adopt' | 'delete'
  /** Set if something else must write it. */
  readonly deployer?: string
}

export type ReportedStep = Pick<Step, 'purpose'> & {
  readonly writes: readonly {
    readonly verb: PolicyWrite['verb']
    readonly policy: string
    readonly object?: RawRecord
  }[]
}

/** A denial or a guarantee of the files that policies outside them let through, even after the apply. */
export type AdmittedDecision = {
  readonly decision: string
  readonly example: string
  readonly policies: readonly string[]
}

export type RolloutReport = {
  readonly owner: string
  readonly trial: TrialAction
  readonly opens: PairChanges
  readonly closes: PairChanges
  readonly changes: readonly ReportedChange[]
  readonly steps: readonly ReportedStep[]
  /** The numbers of temporary policies that this run creates, and of those that a failed run has left. */
  readonly bridge: { readonly created: number; readonly leftOver: number }
  readonly inexactNamespaces: readonly string[]
  /** Portolan wrote them, no directory owns them, and the files lack them. */
  readonly strays: readonly string[]
  /** No directory or deployer has them, and they stay beside the files. */
  readonly unmanaged: readonly string[]
  readonly admitted: readonly AdmittedDecision[]
  readonly trials: readonly OpenTrial[]
  /** For a new trial: why a closed server can refuse the new pods of a job, which the trial hides. */
  readonly jobDelay: string | null
  readonly refusals: readonly ApplyRefusal[]
}

export function reportRollout(
  { access, changes, steps, bridge, inexactNamespaces, strays, unmanaged, refusals }: RolloutPlan,
  given: Pick<RolloutReport, 'owner' | 'trial' | 'trials' | 'jobDelay' | 'admitted'>,
): RolloutReport {
  const files = new Set(changes.map(({ key }) => key))
  const created = steps
    .flatMap(({ writes }) => writes)
    .filter(({ verb, policy }) => verb === 'create' && !files.has(policy.key))
  return {
    ...given,
    opens: access.opens,
    closes: access.closes,
    changes: changes.map((change) => ({
      policy: change.key,
      action: actionOf(change),
      ...(change.deployer !== undefined && { deployer: change.deployer }),
    })),
    steps: steps.map(({ purpose, writes }) => ({
      purpose,
      writes: writes.map(({ verb, policy: { key, manifest } }) => ({
        verb,
        policy: key,
        ...(verb !== 'delete' && { object: manifest.value }),
      })),
    })),
    bridge: { created: created.length, leftOver: bridge.filter((policy) => !isOnTrial(policy)).length },
    inexactNamespaces,
    strays: strays.map(({ key }) => key),
    unmanaged: unmanaged.map(({ key }) => key),
    refusals,
  }
}

function actionOf({ before, after, differs }: PlannedChange): ReportedChange['action'] {
  if (before === undefined || after === undefined) return before === undefined ? 'create' : 'delete'
  return differs === 'owner' ? 'adopt' : 'update'
}

/** Whether the cluster differs from the files now. A missing owner is no difference. */
export function hasDrift(report: RolloutReport): boolean {
  const { changes, bridge } = report
  return changes.some(({ action }) => action !== 'adopt') || bridge.leftOver > 0 || outlastsApply(report)
}

/** Whether a difference remains after the writes. */
export function outlastsApply({ strays, admitted, trials, trial }: RolloutReport): boolean {
  const isOverdue = trial.kind === 'keep' && trials.some((open) => open.kind === 'own' && open.isOverdue)
  return strays.length > 0 || admitted.length > 0 || isOverdue
}
