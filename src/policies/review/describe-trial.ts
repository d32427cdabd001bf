/** The state of a trial, and what must happen before it can end. */

import { printRef } from '#base/finding'
import { type Instant, parseInstant, printInstant } from '#flows/instant'
import { refOf } from '#objects/model/meta'
import { type Assessed, viewOf } from '#policies/assessment/namespace-view'
import { trialOf } from '#policies/items/listing'
import { hasWorked, type Need, ownersOf, subjectOf } from '#policies/needs/need'
import { dayMicros } from '#policies/record/traffic'
import type { Trial } from '#policies/trial/list-trials'
import { printSubject, rolloutLabel } from '#policies/trial/trial-marks'

export type TrialReport = {
  readonly id: string
  /** `NAMESPACE` or `NAMESPACE/KIND/NAME`. It is null if the policies name no single subject. */
  readonly subject: string | null
  readonly until: string | null
  readonly isOverdue: boolean
  /** How many undecided needs would be cut off if it ended now, or after the files are applied. */
  readonly dependents: number
  /** The namespaces whose files must be applied first, because the cluster lacks their rules for its connections. */
  readonly awaited: readonly string[]
  /** Whether the review has read all connections of the subject, and the subject has run. */
  readonly isRecorded: boolean
  /** Whether the record covers enough of it for a rare connection to have appeared. */
  readonly hasRunLongEnough: boolean
  /** It began together with the trials of other namespaces. */
  readonly isOfRollout: boolean
  readonly endCommand: string
  /** The files that have its policies, if it is committed. */
  readonly files: readonly string[]
}

export function describeTrial(assessed: Assessed, trial: Trial): TrialReport {
  const { id, subject, untilMs, isOverdue, endCommand, policies } = trial
  const needs = (assessed.clusterNeeds.byNamespace.get(subject?.namespace ?? assessed.namespace) ?? []).filter(
    (need) => subject?.workload === undefined || ownersOf(need).some((owner) => trialOf(assessed, owner) === trial),
  )
  const dependsOnIt = (need: Need): boolean =>
    ['denied', 'unknown'].includes(assessed.standingOf(need)) &&
    (assessed.onTrial.verdictOf(need).kind !== assessed.verdictOf(need).kind ||
      assessed.today.verdictOf(need).kind !== assessed.todayWithoutTrials.verdictOf(need).kind)
  const awaited = needs
    .filter((need) => assessed.standingOf(need) === 'allowed')
    .flatMap((need) =>
      assessed.todayWithoutTrials
        .verdictOf(need)
        .obstacles.flatMap(({ direction }) => subjectOf(need, direction).owner?.namespace ?? []),
    )
  const files = policies.flatMap((meta) => {
    const { parsed, root } = assessed.workspace.has(meta.namespace)
      ? viewOf(assessed.assessment, meta.namespace)
      : assessed
    return parsed.manifests.has(printRef(refOf(meta))) ? root + meta.origin.file : []
  })
  return {
    id,
    subject: subject === undefined ? null : printSubject(subject),
    until: untilMs === undefined ? null : printInstant(untilMs * 1000),
    isOverdue,
    dependents: needs.filter(dependsOnIt).length,
    awaited: [...new Set(awaited)].sort(),
    isRecorded: assessed.namespaces.has(subject?.namespace ?? '') && needs.some(hasWorked),
    hasRunLongEnough: hasRunLongEnough(trial, assessed.now),
    isOfRollout: policies.every(({ labels }) => rolloutLabel in labels),
    endCommand: endCommand + assessed.clusterFlags,
    files: [...new Set(files)],
  }
}

const enoughMicros = 3 * dayMicros

/**
 * True if the trial is overdue, or the record covers three days or half of it.
 * Policies that no API server has dated may have been applied just now.
 */
function hasRunLongEnough({ policies, untilMs, isOverdue }: Trial, recordedUntil: Instant): boolean {
  const starts = policies.flatMap(({ creationTimestamp = '' }) => parseInstant(creationTimestamp) ?? [])
  if (isOverdue || starts.length === 0) return isOverdue
  const start = Math.min(...starts)
  const length = untilMs === undefined ? Number.POSITIVE_INFINITY : untilMs * 1000 - start
  return recordedUntil - start >= Math.min(enoughMicros, length / 2)
}
