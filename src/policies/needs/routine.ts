/** Tells the established needs from those that a person should read. */

import { memoize } from '#base/memoize'
import type { Period } from '#flows/directory'
import { commonLabels } from '#policies/record/compare-labels'
import type { PodOwner } from '#policies/record/pod-owners'
import { dayMicros, dayNumberOf } from '#policies/record/traffic'
import { countUse, longestPause, mostlyFails, type UseCounts } from './count-use'
import { type ClusterNeeds, type End, hasWorked, isDeclared, type Need, ownersOf } from './need'
import { activityOf } from './owner-activity'
import { isAtEachStart } from './pod-starts'
import { isOfSuspectedMove } from './suspected-move'

/** The record against which a need is measured. `period` has the first and the last flow of `namespace`. */
export type Routine = {
  readonly namespace: string
  readonly period: Period | undefined
  readonly clusterNeeds: ClusterNeeds
  /** The namespaces whose flows were read. Of a workload elsewhere, only its calls into these are known. */
  readonly namespaces: ReadonlySet<string>
}

/** Why a need is not usual. */
export type Irregularity =
  | { readonly code: 'only-declared' | 'failing' | 'short-record' | 'one-day' | 'new' | 'rare' | 'stopped' }
  /** Only the need `from` was recorded, and one of its ends has been replaced. */
  | { readonly code: 'inherited'; readonly from: Need }
  /** It is new or rare, and the record explains that: it began with one of its ends, or it is between replicas. */
  | { readonly code: 'new-client' | 'new-server' | 'replicas' }
  /** It is new or rare, or has stopped: pods make it only when they start, or the API server seems to have moved. */
  | { readonly code: 'each-start' | 'api-server-moved' }

/** True for a connection that is new, rare or failing, and that the record does not explain. */
export function lacksExplanation(irregularity: Irregularity | undefined): boolean {
  return irregularity !== undefined && ['one-day', 'new', 'rare', 'failing'].includes(irregularity.code)
}

/** A usual connection has this many days, and began within as many. */
const minDays = 3

/** Only a call that began within this many days before the end of the record can count as recent. */
const recentDays = 14

/** A call is rare if its client had traffic on more than this many days for each day with the call. A weekly one is. */
const maxDaysPerCall = 5

export function isTooShort({ period }: Pick<Routine, 'period'>): boolean {
  return period !== undefined && period.until - period.from < (minDays - 1) * dayMicros
}

/** True if the record has flows on too few days for any undeclared call to be usual, however far apart those days are. */
export function hasTooFewDays({ all }: ClusterNeeds): boolean {
  const recorded = new Set<number>()
  for (const { facts } of all.values()) for (const { days } of facts) for (const day of days) recorded.add(day)
  return recorded.size < minDays
}

/**
 * Returns the reason why a need is not usual, if there is one.
 * A usual need has recurred since the start of its client's record, is in each run of its job, or is declared and recorded.
 */
export function findIrregularity(
  routine: Routine,
  need: Need,
  isFromOtherNamespace: boolean,
): Irregularity | undefined {
  const use = countUse([need])
  const { period } = routine
  if (need.bundle?.isStandard) return undefined
  if (use === undefined || period === undefined) return { code: 'only-declared' }
  if (need.inheritedFrom !== undefined) return { code: 'inherited', from: need.inheritedFrom }
  if (mostlyFails([need])) return { code: 'failing' }
  const window = Math.min(period.until - period.from, recentDays * dayMicros)
  // A silence before its first day that is longer than any later one is no part of its routine.
  const isRecent =
    use.firstSeen > period.until - window + Math.min(window / 3, (longestPause(use.days) + 1) * dayMicros)
  // A new client from another namespace can have declared the connection, or created the job, itself.
  const isNewFromOtherNamespace = isFromOtherNamespace && isRecent && !isTooShort(routine)
  const isOfJob = ownersOf(need).some((owner) => isInEachRun(routine, owner, use) && !hasArrived(routine, owner))
  if (!isNewFromOtherNamespace && (isDeclared(need) || isOfJob)) return undefined
  // A namespace whose only flows are those of one night is no short record.
  if (isTooShort(routine) && recordedDaysOf(routine.clusterNeeds).size <= minDays) return { code: 'short-record' }
  const code = codeOfHistory(routine, need, use, isRecent)
  const explanation = code && explanationOf(routine, need, use)
  const isTakenOver = !isRecent && explanation !== undefined && continuesEarlierCall(routine, need)
  if (code !== undefined && !isTakenOver) return { code: explanation ?? occasionOf(routine, need) ?? code }
  return use.lastSeen < period.until - window / 2 ? { code: occasionOf(routine, need) ?? 'stopped' } : undefined
}

/** Returns the event that explains when a call began or ended. A start explains no call that leaves the cluster. */
function occasionOf({ clusterNeeds }: Routine, need: Need): 'each-start' | 'api-server-moved' | undefined {
  if (isOfSuspectedMove(clusterNeeds, need)) return 'api-server-moved'
  const staysInCluster = need.target.owner !== undefined || need.target.role === 'api-server'
  return staysInCluster && isAtEachStart(clusterNeeds, need) ? 'each-start' : undefined
}

function codeOfHistory(
  routine: Routine,
  need: Need,
  use: UseCounts,
  isRecent: boolean,
): 'one-day' | 'new' | 'rare' | undefined {
  const days = use.days.size
  if (days === 1) return 'one-day'
  if (isRecent || countDaysBefore(recordedDaysOf(routine.clusterNeeds), use) >= minDays) return 'new'
  const recorded = recordedDaysOf(routine.clusterNeeds)
  const occasions = [...daysOfClient(routine, need)].filter(
    (day) => recorded.has(day) && day <= dayNumberOf(use.lastSeen),
  ).length
  return days < minDays || (days - 1) * maxDaysPerCall < occasions ? 'rare' : undefined
}

function explanationOf(
  routine: Routine,
  need: Need,
  use: UseCounts,
): 'new-client' | 'new-server' | 'replicas' | undefined {
  const [client, server] = [need.source.owner, need.target.owner]
  if (client !== undefined && client === server && !client.hasRuns) return 'replicas'
  const beganWith = (owner: PodOwner | undefined): boolean => {
    if (owner === undefined || owner.kind === 'Pod' || !hasArrived(routine, owner)) return false
    const days = daysOfOwner(routine, owner)
    return use.days.size > 1 && countDaysBefore(days, use) <= 1 && use.days.size * 2 >= days.size
  }
  if (beganWith(client)) return 'new-client'
  return beganWith(server) ? 'new-server' : undefined
}

/** True if a deleted workload with a label of one end had the same call from the start of the record, as in a blue-green release. */
function continuesEarlierCall({ clusterNeeds, namespace }: Routine, need: Need): boolean {
  const isSameOrReplaced = ({ key, owner: former }: End, present: End): boolean => {
    if (key === present.key) return true
    if (former === undefined || former.running.size > 0 || former.namespace !== present.owner?.namespace) return false
    return Object.keys(commonLabels([...former.labelSets.values(), ...present.owner.labelSets.values()])).length > 0
  }
  return (clusterNeeds.byNamespace.get(namespace) ?? []).some((earlier) => {
    if (earlier.key === need.key || earlier.port !== need.port || !hasWorked(earlier)) return false
    if (!isSameOrReplaced(earlier.source, need.source) || !isSameOrReplaced(earlier.target, need.target)) return false
    const use = countUse([earlier])
    return use !== undefined && use.days.size >= minDays && countDaysBefore(recordedDaysOf(clusterNeeds), use) < minDays
  })
}

/** True if the record was already running before the first flow of an owner, for longer than any later pause of it. */
function hasArrived({ clusterNeeds, namespaces }: Routine, owner: PodOwner): boolean {
  const activity = namespaces.has(owner.namespace) ? activityOf(clusterNeeds, owner) : undefined
  if (activity === undefined || activity.days.size < 2) return false
  return countDaysBefore(recordedDaysOf(clusterNeeds), activity) >= Math.max(minDays, longestPause(activity.days) + 1)
}

function isInEachRun(routine: Routine, owner: PodOwner, use: UseCounts): boolean {
  const runs = owner.isScheduled ? activityOf(routine.clusterNeeds, owner) : undefined
  if (runs === undefined) return false
  // A job elsewhere has runs that this namespace does not see, and a job that ran once shows no routine.
  const least = owner.kind === 'CronJob' && owner.namespace === routine.namespace ? 1 : 2
  const isFromFirstRuns = dayNumberOf(use.firstSeen) - dayNumberOf(runs.firstSeen) < minDays
  return isFromFirstRuns && use.days.size >= Math.max(least, runs.days.size * 0.8)
}

/** The number of days on which the client of a need had traffic before it first made that call. */
export function countQuietDays(routine: Routine, need: Need): number {
  const use = countUse([need])
  return use === undefined ? 0 : countDaysBefore(daysOfClient(routine, need), use)
}

/** The days on which the client had traffic. The whole record stands for a client whose own flows were not read. */
function daysOfClient(routine: Routine, { source: { owner } }: Need): ReadonlySet<number> {
  return owner !== undefined && routine.namespaces.has(owner.namespace)
    ? daysOfOwner(routine, owner)
    : recordedDaysOf(routine.clusterNeeds)
}

function daysOfOwner({ clusterNeeds }: Routine, owner: PodOwner): ReadonlySet<number> {
  return activityOf(clusterNeeds, owner)?.days ?? new Set()
}

/**
 * The days on which the record ran. A long connection or an old run of a job can reach back much further, so a day counts only
 * if it and a day next to it have a tenth of the connections of a typical day.
 */
const recordedDaysOf = memoize(({ all }: ClusterNeeds): ReadonlySet<number> => {
  const counts = new Map<number, number>()
  for (const { facts } of all.values())
    for (const { days } of facts) for (const day of days) counts.set(day, (counts.get(day) ?? 0) + 1)
  const typical =
    [...counts.values()]
      .sort((a, b) => b - a)
      .slice(0, recentDays)
      .at(-1) ?? 0
  const isBusy = (day: number): boolean => (counts.get(day) ?? 0) * 10 >= typical
  return new Set([...counts.keys()].filter((day) => isBusy(day) && (isBusy(day - 1) || isBusy(day + 1))))
})

function countDaysBefore(days: ReadonlySet<number>, { firstSeen }: UseCounts): number {
  return [...days].filter((day) => day < dayNumberOf(firstSeen)).length
}
