/** Describes an applied trial without naming its policies, which can be in namespaces that the reader may not see. */
import { printDay, printInstant } from '#flows/instant'
import type { Trial } from '#policies/trial/list-trials'
import { describeSubject, maxTrialDays } from '#policies/trial/trial-marks'
import type { AppliedTrial } from '#wire/applied-record'

export function describeAppliedTrial(trial: Trial): AppliedTrial {
  const { id, subject, policies, untilMs, endCommand } = trial
  return {
    id,
    namespace: subject?.namespace ?? (policies[0]?.namespace || null),
    title: subject === undefined ? id : describeSubject(subject),
    until: untilMs === undefined ? null : printInstant(untilMs * 1000),
    faults: [
      ...(trial.isOverdue ? [`was due to end on ${printDay((untilMs ?? 0) * 1000)}`] : []),
      ...(trial.lacksDate ? [`has no date in the next ${maxTrialDays} days`] : []),
      ...(trial.wider.length > 0 ? ['allows more than portolan policy trial would'] : []),
    ],
    endCommand,
  }
}
