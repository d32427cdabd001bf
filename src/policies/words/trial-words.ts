/** The state of the running trials. The command that ends one is given only once that cuts nothing off. */

import { groupBy } from '#base/group-by'
import { chainCommands, shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import { newClientRemedy } from '#diagnosis/context/platform/new-pods'
import type { TrialReport } from '#policies/review/describe-trial'
import { rolloutLabel, trialLabel } from '#policies/trial/trial-marks'
import type { Block } from './layout'
import { counted, dayOf } from './phrases'

/** The trials of a rollout began together, so they are one entry. `endRollout` ends them if the review has their files. */
export function layOutTrials(
  trials: readonly TrialReport[],
  clusterFlags: string,
  endRollout: readonly string[] = [],
): readonly Block[] {
  return [...groupBy(trials, (trial) => trial.isOfRollout || trial).values()].map((same) => {
    const trial = same.length === 1 ? same[0] : joinTrials(same, clusterFlags)
    const isOfFiles = trial.isOfRollout && trial.files.length === 0 && endRollout.length > 0
    return layOutTrial(isOfFiles ? { ...trial, endCommand: chainCommands(endRollout) } : trial)
  })
}

function joinTrials(same: readonly [TrialReport, ...TrialReport[]], clusterFlags: string): TrialReport {
  const selector = `${rolloutLabel},${trialLabel} in (${same.map(({ id }) => id)})`
  return {
    ...same[0],
    subject: counted(same.length, 'namespace'),
    until: same.flatMap(({ until }) => until ?? []).sort()[0] ?? null,
    isOverdue: same.some(({ isOverdue }) => isOverdue),
    dependents: same.reduce((sum, { dependents }) => sum + dependents, 0),
    awaited: [...new Set(same.flatMap(({ awaited }) => awaited))].sort(),
    isRecorded: same.every(({ isRecorded }) => isRecorded),
    hasRunLongEnough: same.every(({ hasRunLongEnough }) => hasRunLongEnough),
    files: [...new Set(same.flatMap(({ files }) => files))],
    endCommand: shellCommand`kubectl delete networkpolicy -A -l ${selector}` + clusterFlags,
  }
}

function layOutTrial(trial: TrialReport): Block {
  const { id, subject, until, dependents, awaited, files, endCommand } = trial
  const start = `${subject ?? id}, ${until === null ? 'without a date' : `until ${dayOf(until)}`}:`
  const state = (text: string): Block => ({ kind: 'field', label: 'On trial', lines: [`${start} ${text}`] })
  if (dependents > 0) return state(`${counted(dependents, 'connection depends', 'connections depend')} on it.`)
  if (!trial.isRecorded && subject !== null) return state('this review has not seen all of its connections.')
  const sentences = [
    awaited.length === 0
      ? 'no recorded connection depends on it.'
      : `its connections depend on it until the files of ${joinWithLimit(awaited, 5)} are applied.`,
    ...(trial.hasRunLongEnough ? [] : ['Keep it for some days, so that rare connections can appear.']),
  ]
  const ending = files.length === 0 ? 'end it:' : `delete it from ${joinWithLimit(files, 3)}, and end it:`
  const when = awaited.length === 0 && trial.hasRunLongEnough ? 'You can' : 'Only after that,'
  return {
    kind: 'commands',
    label: 'On trial',
    intro: [start, ...sentences, when, ending].join(' '),
    commands: [endCommand],
  }
}

/** The trial of a workload selects its pods by their labels, so the server must still learn of each new one. */
export function wordJobDelay(jobDelay: string | undefined, isOfWorkload = false): readonly string[] {
  if (jobDelay === undefined) return []
  const limit = isOfWorkload ? 'This trial does not help with that' : 'A trial cannot show that'
  return [`A job that calls at once can fail, because ${jobDelay}.`, `${limit}, so ${newClientRemedy}.`]
}
