/** Finds the pods and runs that replace each other under new names, such as CI pods and numbered jobs. */

import { groupBy } from '#base/group-by'
import { sha256Hex } from '#base/hash'
import type { Period } from '#flows/directory'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { Labels } from '#flows/ip-owner'
import { commonLabels, withoutNumbers } from './compare-labels'
import type { FlowCollector } from './gather-flows'
import { isCounterOrId, isRoleKey } from './label-meanings'
import { behaviorsOf, isBrief } from './owner-behavior'
import type { PodOwner, PodOwners } from './pod-owners'
import { hasTemplateKind } from './pod-owners'
import { dayMicros } from './traffic'

/** An owner with the times of its flows. Both are infinite if it has not run yet. */
type TimedOwner = Period & { readonly owner: PodOwner }

/** What remains of a UUID without its long parts. Four hexadecimal digits can all be letters. */
const middleOfUuid = /(?:-[0-9a-f]{4}){3}(?=-|$)/

const hourMicros = 3600 * microsPerSecond
const minUnrelatedRuns = 3

export type Successions = {
  /** The name of its series, by the key of each member. */
  readonly seriesNames: ReadonlyMap<string, string>
  /** The name that 0.8.0 gave each series, by its key. */
  readonly formerNames: ReadonlyMap<string, string>
}

/**
 * Finds the owners that are runs of one task, and names each series.
 * Similar names and labels make no series: the record must show a replacement.
 */
export function findSuccessions(owners: PodOwners, collector: FlowCollector): Successions {
  const selectable = [...owners.byKey.values()].filter((owner) => !owner.isHostNetwork && owner.labelSets.size > 0)
  const names = new Map<string, string>()
  const behaviors = behaviorsOf(owners, collector)
  const memberOf = (owner: PodOwner): TimedOwner => {
    const { from = Number.POSITIVE_INFINITY, until = Number.POSITIVE_INFINITY } = behaviors.get(owner) ?? {}
    return { owner, from, until }
  }
  // Kubernetes itself defines that a Pod or a Job runs once. Any other owner must show it.
  const members = selectable
    .filter(({ kind, hasRuns }) => kind === 'Pod' || kind === 'Job' || (hasRuns && !hasTemplateKind({ kind })))
    .map(memberOf)
  const formerNames = new Map<string, string>()
  const addSeries = (series: readonly [TimedOwner, ...TimedOwner[]]): void => {
    const { namespace, kind } = series[0].owner
    const isTaken = (key: string): boolean =>
      formerNames.has(key) || (owners.byKey.has(key) && !series.some(({ owner }) => owner.key === key))
    let name = nameOfSeries(series)
    if (isTaken(`${namespace}/${kind}/${name}`)) name += `-${sha256Hex(likenessOf(series[0]), 4).toLowerCase()}`
    // Up to 0.8.0, any label could name a series, even an id.
    const formerName = (commonName(series) === '' && sharedValues(series).find(isPlainName)) || name
    formerNames.set(`${namespace}/${kind}/${name}`, formerName)
    for (const { owner } of series) names.set(owner.key, name)
  }
  for (const series of groupBy(members, labelKeysOf).values()) {
    const likes = [...groupBy(series, likenessOf).values()]
    if (areSingleRuns(series, likes)) addSeries(series)
    else for (const like of likes) if (hasReplacement(like)) addSeries(like)
  }
  return { seriesNames: names, formerNames }
}

type Owned = Pick<TimedOwner, 'owner'>

/** Returns the name of owners that follow each other, which further ones do not change. */
function nameOfSeries(members: readonly Owned[]): string {
  return commonName(members) || nameFromLabels(members) || 'runs'
}

/** Gives these members the name under which releases up to 0.9.0 merged them, because stored decisions can have it. */
export function keepMergedName({ byLabel }: PodOwners, members: readonly PodOwner[]): void {
  const merged = members.filter(({ isScheduled }) => !isScheduled)
  if (merged.length < 2 || merged.every(({ running }) => running.size > 0)) return
  const name = nameOfSeries(merged.map((owner) => ({ owner })))
  if (byLabel.get(merged[0]?.namespace ?? '')?.some((other) => other.name === name)) return
  for (const owner of merged) owner.mergedName = name
}

function labelsOf({ owner }: Owned): Labels {
  return [...owner.labelSets.values()][0] ?? {}
}

function labelKeysOf(member: TimedOwner): string {
  const { namespace, kind } = member.owner
  return JSON.stringify([namespace, kind, Object.keys(labelsOf(member)).sort()])
}

/**
 * Returns a key that is equal for owners that differ only in numbers. An owner of several runs has lost those already.
 * The name of a pod can end in any random word, so its labels decide.
 */
function likenessOf(member: TimedOwner): string {
  const { kind, name, runKeys, hasRuns } = member.owner
  // Pods with generated names share their other labels, so a value such as nodejs22 is their kind, and not the id of a run.
  const isShared = (value: string): boolean => kind === 'Pod' && hasRuns && !isCounterOrId(value)
  const values = Object.entries(labelsOf(member)).map(
    ([key, value]) => `${key}=${runKeys.has(key) ? '#' : isShared(value) ? value : withoutNumbers(value)}`,
  )
  return JSON.stringify([
    kind === 'Pod' ? name.split('-')[0] : withoutNumbers(name.replace(middleOfUuid, '')).replaceAll('-#', ''),
    values.sort(),
  ])
}

/** Whether one member first appeared after a run of another had ended, so that a rule for the earlier ones lacked it. */
function hasReplacement(members: readonly TimedOwner[]): boolean {
  // Without a shared label, only a job can be selected.
  if (members.length < 2 || (members[0]?.owner.kind !== 'Job' && sharedValues(members).length === 0)) return false
  const firstEnd = members.reduce((time, member) => Math.min(time, endOfFirstRun(member)), Number.POSITIVE_INFINITY)
  return members.some(({ from }) => from > firstEnd)
}

function endOfFirstRun({ owner, from, until }: TimedOwner): Instant {
  if (owner.hasRuns) return Math.min(until, from + hourMicros)
  return owner.kind === 'Pod' && owner.running.size > 0 ? Number.POSITIVE_INFINITY : until
}

/**
 * True if owners with unrelated names, such as those of branches, are one series.
 * New ones must have come on several days, and most must never have returned.
 */
function areSingleRuns(series: readonly TimedOwner[], likes: readonly (readonly TimedOwner[])[]): boolean {
  const single = likes.flatMap(([member, second]) =>
    member !== undefined && second === undefined && isBrief(member) ? member : [],
  )
  const days = new Set(single.map(({ from }) => Math.floor(from / dayMicros)))
  return days.size >= minUnrelatedRuns && single.length * 2 > likes.length && sharedValues(series).length > 0
}

function sharedValues(members: readonly Owned[]): readonly string[] {
  return Object.values(commonLabels(members.map(labelsOf)))
}

/** The first words that all names share, up to a number, so that further members do not change it. */
function commonName(members: readonly Owned[]): string {
  const [first = [], ...others] = members.map(({ owner }) => owner.name.split('-'))
  const end = first.findIndex((word, at) => (at > 0 && /\d/.test(word)) || others.some((words) => words[at] !== word))
  return first.slice(0, end < 0 ? undefined : end).join('-')
}

/** Returns the value of a shared label as a name. A label for the role comes first, since another can name a controller. */
function nameFromLabels(members: readonly Owned[]): string | undefined {
  const shared = Object.entries(commonLabels(members.map(labelsOf)))
  const roles = shared.flatMap(([key, value]) => (isRoleKey(key) ? value.toLowerCase() : []))
  return [...roles, ...sharedValues(members)].find((value) => isPlainName(value) && !isCounterOrId(value))
}

function isPlainName(value: string): boolean {
  return /^[a-z\d]+(?:-[a-z\d]+)*$/.test(value)
}
