/** Tells the established needs from those that a person should read. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize } from '#base/text'
import type { Period } from '#flows/directory'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'
import { countUse, longestPause, mostlyFails } from './count-use'
import { type Need, ownersOf } from './need'

/** The needs of a namespace, and the times of its first and last flow. */
type Routine = { readonly namespace: string; readonly needs: readonly Need[]; readonly period: Period | undefined }

const [minDays, windowDays] = [3, 14]

export function isTooShort({ period }: Pick<Routine, 'period'>): boolean {
  return period !== undefined && period.until - period.from < (minDays - 1) * dayMicros
}

/** Returns undefined for a need that recurs through the period, or in each run of its job, or is both declared and recorded. */
export function whyNotRoutine(routine: Routine, need: Need, isGuest: boolean): string | undefined {
  const use = countUse([need])
  const { period } = routine
  if (need.group?.isStandard) return undefined
  if (use === undefined || period === undefined) return 'only declared'
  if (mostlyFails([need])) return 'it mostly fails'
  const { days, firstSeen, lastSeen } = use
  const window = Math.min(period.until - period.from, windowDays * dayMicros)
  // A silence before its first day that is longer than any later one is no part of its routine.
  const isNew = firstSeen > period.until - window + Math.min(window / 3, (longestPause(days) + 1) * dayMicros)
  // A guest is a client from another namespace. A new one can have declared the connection itself.
  if (need.reasons.size > 0 && !(isGuest && isNew && !isTooShort(routine))) return undefined
  const isInEachRun = (owner: PodOwner): boolean => {
    // A job elsewhere has runs that this namespace does not see, and a job that ran once shows no routine.
    const least = owner.kind === 'CronJob' && owner.namespace === routine.namespace ? 1 : 2
    return owner.isScheduled && days.size >= least && days.size >= (daysOfJobs(routine).get(owner) ?? 0) * 0.8
  }
  if (ownersOf(need).some(isInEachRun)) return undefined
  if (isTooShort(routine)) return 'the record is too short to tell'
  const seen = `seen on ${pluralize(days.size, 'day')}`
  if (days.size === 1) return 'seen on only one day'
  if (isNew) return `new, ${seen}`
  if (days.size < minDays) return `rare, ${seen}`
  return lastSeen < period.until - window / 2 ? `stopped, ${seen}` : undefined
}

/** The number of days on which each job had any traffic. */
const daysOfJobs = memoize((routine: Routine): ReadonlyMap<PodOwner, number> => {
  const byJob = new Map<PodOwner, Need[]>()
  for (const need of routine.needs)
    for (const owner of ownersOf(need)) if (owner.isScheduled) addToGroup(byJob, owner, need)
  return new Map([...byJob].map(([owner, needs]) => [owner, countUse(needs)?.days.size ?? 0]))
})
