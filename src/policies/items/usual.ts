/** Describes the traffic of needs, and tells the established ones from those that a person should read. */
import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import { pluralize, printBytes } from '#base/text'
import { printDay, printInstant } from '#flows/instant'
import { type Assessed, removableObstacles } from '#policies/assessment/namespace-view'
import { countUse, longestPause } from '#policies/needs/count-use'
import { type Need, namespacesOf, ownersOf } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros } from '#policies/record/traffic'

export function describeUse(needs: readonly Need[]): readonly string[] {
  const use = countUse(needs)
  const days = use && [...new Set([printDay(use.firstSeen), printDay(use.lastSeen)])]
  const recorded =
    use && `${pluralize(use.count, 'connection')} ${days?.length === 1 ? 'on' : 'from'} ${days?.join(' to ')}`
  const reasons = [...new Set(needs.flatMap(({ reasons }) => [...reasons]))]
  if (reasons.length > 3) reasons.splice(2, reasons.length, `${reasons.length - 2} more declarations`)
  return [recorded ?? 'not recorded', ...reasons]
}

/** What a person needs to judge an unusual item, beyond `describeUse`. */
export function describeVolume(needs: readonly Need[]): readonly string[] {
  const { count = 0, failed = 0, bytes = 0, days, firstSeen = 0 } = countUse(needs) ?? {}
  const time = days?.size === 1 ? [`first at ${printInstant(firstSeen).slice(11, 16)} UTC`] : []
  const failures = failed >= count ? 'every attempt failed' : `${failed} of them failed`
  return [...time, ...(failed > 0 ? [failures] : []), ...(bytes > 0 && failed < count ? [printBytes(bytes)] : [])]
}

export function mostlyFails(needs: readonly Need[]): boolean {
  const use = countUse(needs)
  return use !== undefined && use.failed * 2 > use.count
}

const [minDays, windowDays] = [3, 14]

export function isTooShort({ period }: Pick<Assessed, 'period'>): boolean {
  return period !== undefined && period.until - period.from < (minDays - 1) * dayMicros
}

/** Returns undefined for a need that recurs through the period, or in each run of its job, or is both declared and recorded. */
export function whyUnusual(assessed: Assessed, need: Need): string | undefined {
  const use = countUse([need])
  const { period } = assessed
  if (need.group?.isStandard) return undefined
  if (use === undefined || period === undefined) return 'only declared'
  if (use.failed * 2 > use.count) return 'it mostly fails'
  const { days, firstSeen, lastSeen } = use
  const window = Math.min(period.until - period.from, windowDays * dayMicros)
  // A silence before its first day that is longer than any later one is no part of its routine.
  const isNew = firstSeen > period.until - window + Math.min(window / 3, (longestPause(days) + 1) * dayMicros)
  // A new client in another namespace can have declared the connection itself.
  const isGuest =
    namespacesOf(need).length > 1 && removableObstacles(assessed, need).some(({ direction }) => direction === 'ingress')
  if (need.reasons.size > 0 && !(isGuest && isNew && !isTooShort(assessed))) return undefined
  const isInEachRun = (owner: PodOwner): boolean => {
    // A job elsewhere has runs that this namespace does not see, and a job that ran once shows no routine.
    const least = owner.kind === 'CronJob' && owner.namespace === assessed.namespace ? 1 : 2
    return owner.isScheduled && days.size >= least && days.size >= (daysOfJobs(assessed).get(owner) ?? 0) * 0.8
  }
  if (ownersOf(need).some(isInEachRun)) return undefined
  if (isTooShort(assessed)) return 'the record is too short to tell'
  const seen = `seen on ${pluralize(days.size, 'day')}`
  if (days.size === 1) return 'seen on only one day'
  if (isNew) return `new, ${seen}`
  if (days.size < minDays) return `rare, ${seen}`
  return lastSeen < period.until - window / 2 ? `stopped, ${seen}` : undefined
}

/** The number of days on which each job had any traffic. */
const daysOfJobs = memoize((assessed: Assessed): ReadonlyMap<PodOwner, number> => {
  const byJob = new Map<PodOwner, Need[]>()
  for (const need of assessed.needs)
    for (const owner of ownersOf(need)) if (owner.isScheduled) addToGroup(byJob, owner, need)
  return new Map([...byJob].map(([owner, needs]) => [owner, countUse(needs)?.days.size ?? 0]))
})
