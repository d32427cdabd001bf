/** Finds the pods and runs that replace each other under new names, such as CI pods and numbered jobs. */

import { groupBy } from '#base/group-by'
import { sha256Hex } from '#base/hash'
import type { Period } from '#flows/directory'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { Labels } from '#flows/ip-owner'
import { findBehaviorFamilies } from './behavior-families'
import { commonLabels, withoutNumbers } from './compare-labels'
import type { FlowCollector } from './gather-flows'
import { isCounterOrId, isRoleKey } from './label-meanings'
import { behaviorsOf, isBrief } from './owner-behavior'
import type { PodOwner, PodOwners } from './pod-owners'
import { hasTemplateKind } from './pod-owners'
import { dayMicros } from './traffic'

/** An owner with the times of its flows. Both are infinite if it has not run yet. */
type Member = Period & { readonly owner: PodOwner }

/** What remains of a UUID without its long parts. Four hexadecimal digits can all be letters. */
const middleOfUuid = /(?:-[0-9a-f]{4}){3}(?=-|$)/

const hourMicros = 3600 * microsPerSecond
const minUnrelatedRuns = 3

export type Successions = {
  /** The name of its group, by the key of each member. */
  readonly groupNames: ReadonlyMap<string, string>
  /** By the key of each group. With `comesAndGoes`, it has had no member at times, so having none does not end it. */
  readonly groups: ReadonlyMap<string, { readonly comesAndGoes: boolean; readonly formerName: string }>
}

/** A likeness alone makes no group: the record must show a replacement. */
export function findSuccessions(owners: PodOwners, collector: FlowCollector): Successions {
  const selectable = [...owners.byKey.values()].filter((owner) => !owner.isHostNetwork && owner.labelSets.size > 0)
  const names = new Map<string, string>()
  const behaviors = behaviorsOf(owners, collector)
  const memberOf = (owner: PodOwner): Member => {
    const { from = Number.POSITIVE_INFINITY, until = Number.POSITIVE_INFINITY } = behaviors.get(owner) ?? {}
    return { owner, from, until }
  }
  // Kubernetes itself defines that a Pod or a Job runs once. Any other owner must show it.
  const members = selectable
    .filter(({ kind, hasRuns }) => kind === 'Pod' || kind === 'Job' || (hasRuns && !hasTemplateKind({ kind })))
    .map(memberOf)
  const groups = new Map<string, { comesAndGoes: boolean; formerName: string }>()
  const addGroup = (group: readonly [Member, ...Member[]]): void => {
    const { namespace, kind } = group[0].owner
    const isTaken = (key: string): boolean =>
      groups.has(key) || (owners.byKey.has(key) && !group.some(({ owner }) => owner.key === key))
    let name = commonName(group) || nameFromLabels(group) || 'runs'
    if (isTaken(`${namespace}/${kind}/${name}`)) name += `-${sha256Hex(likenessOf(group[0]), 4).toLowerCase()}`
    // Up to 0.8.0, any label could name a group, even an id.
    const formerName = (commonName(group) === '' && sharedValues(group).find(isPlainName)) || name
    groups.set(`${namespace}/${kind}/${name}`, { comesAndGoes: comesAndGoes(group), formerName })
    for (const { owner } of group) names.set(owner.key, name)
  }
  for (const family of groupBy(members, labelKeysOf).values()) {
    const likes = [...groupBy(family, likenessOf).values()]
    if (areSingleRuns(family, likes)) addGroup(family)
    else for (const like of likes) if (hasReplacement(like)) addGroup(like)
  }
  const ungrouped = selectable.filter(({ key, isScheduled }) => !names.has(key) && !isScheduled)
  for (const [first, ...others] of findBehaviorFamilies(owners, ungrouped, behaviors))
    addGroup([memberOf(first), ...others.map(memberOf)])
  return { groupNames: names, groups }
}

/** Versions follow each other without a pause. Sessions and runs are brief, or leave days without any. */
function comesAndGoes(members: readonly Member[]): boolean {
  if (members.length < minUnrelatedRuns) return false
  const recorded = members.filter(({ from }) => Number.isFinite(from)).sort((a, b) => a.from - b.from)
  let end = recorded[0]?.until ?? 0
  for (const { from, until } of recorded) {
    if (from - end > 2 * dayMicros) return true
    end = Math.max(end, until)
  }
  return recorded.filter(({ from, until }) => until - from < dayMicros).length * 2 > members.length
}

function labelsOf({ owner }: Member): Labels {
  return [...owner.labelSets.values()][0] ?? {}
}

function labelKeysOf(member: Member): string {
  const { namespace, kind } = member.owner
  return JSON.stringify([namespace, kind, Object.keys(labelsOf(member)).sort()])
}

/**
 * Equal for members that differ only in numbers, which the name of an owner of several runs has lost already.
 * The name of a pod can end in any random word, so its labels decide.
 */
function likenessOf(member: Member): string {
  const { kind, name, runKeys } = member.owner
  const values = Object.entries(labelsOf(member)).map(
    ([key, value]) => `${key}=${runKeys.has(key) ? '#' : withoutNumbers(value)}`,
  )
  return JSON.stringify([
    kind === 'Pod' ? name.split('-')[0] : withoutNumbers(name.replace(middleOfUuid, '')).replaceAll('-#', ''),
    values.sort(),
  ])
}

/** Whether one member first appeared after a run of another had ended, so that a rule for the earlier ones lacked it. */
function hasReplacement(members: readonly Member[]): boolean {
  // Without a shared label, only a job can be selected.
  if (members.length < 2 || (members[0]?.owner.kind !== 'Job' && sharedValues(members).length === 0)) return false
  const firstEnd = members.reduce((time, member) => Math.min(time, endOfFirstRun(member)), Number.POSITIVE_INFINITY)
  return members.some(({ from }) => from > firstEnd)
}

function endOfFirstRun({ owner, from, until }: Member): Instant {
  if (owner.hasRuns) return Math.min(until, from + hourMicros)
  return owner.kind === 'Pod' && owner.running.size > 0 ? Number.POSITIVE_INFINITY : until
}

/** Members with unrelated names, such as those of branches, are a group if new ones came on several days and most never returned. */
function areSingleRuns(family: readonly Member[], likes: readonly (readonly Member[])[]): boolean {
  const single = likes.flatMap(([member, second]) =>
    member !== undefined && second === undefined && isBrief(member) ? member : [],
  )
  const days = new Set(single.map(({ from }) => Math.floor(from / dayMicros)))
  return days.size >= minUnrelatedRuns && single.length * 2 > likes.length && sharedValues(family).length > 0
}

function sharedValues(members: readonly Member[]): readonly string[] {
  return Object.values(commonLabels(members.map(labelsOf)))
}

/** The first words that all names share, up to a number, so that further members do not change it. */
function commonName(members: readonly Member[]): string {
  const [first = [], ...others] = members.map(({ owner }) => owner.name.split('-'))
  const end = first.findIndex((word, at) => (at > 0 && /\d/.test(word)) || others.some((words) => words[at] !== word))
  return first.slice(0, end < 0 ? undefined : end).join('-')
}

/** A label for the role of the pods comes first. Another can name their controller. */
function nameFromLabels(members: readonly Member[]): string | undefined {
  const shared = Object.entries(commonLabels(members.map(labelsOf)))
  const roles = shared.flatMap(([key, value]) => (isRoleKey(key) ? value.toLowerCase() : []))
  return [...roles, ...sharedValues(members)].find((value) => isPlainName(value) && !isCounterOrId(value))
}

function isPlainName(value: string): boolean {
  return /^[a-z\d]+(?:-[a-z\d]+)*$/.test(value)
}
