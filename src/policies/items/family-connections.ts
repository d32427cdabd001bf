/** Finds the connection of a possible family, of which a need is the part for one member. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import type { ClusterNeeds } from '#policies/needs/build-needs'
import { countUse } from '#policies/needs/count-use'
import { isPing, type Need, namespacesOf, type Side } from '#policies/needs/need'
import { activityOf } from '#policies/needs/owner-activity'
import {
  countNamespaces,
  findPossibleFamily,
  type Likeness,
  type PossibleFamily,
  shapeOfOwner,
} from '#policies/needs/possible-families'
import type { PodOwner } from '#policies/record/pod-owners'
import { anyValue } from '#policies/record/required-labels'
import { dayMicros } from '#policies/record/traffic'
import { isUnexplained } from './irregularity'

export type FamilyConnection = {
  readonly key: string
  readonly needs: ReadonlySet<Need>
  /** One end or both are a family. */
  readonly families: Partial<Record<Side, PossibleFamily>>
  /** The family as a whole has had it regularly. Each member is new at first, which is then no sign of an intruder. */
  readonly isEstablished: boolean
}

export function familyConnectionOf(assessment: ClusterAssessment, need: Need): FamilyConnection | undefined {
  for (const find of findersOf(assessment)) {
    const found = find(need)
    if (found?.needs.has(need)) return found
  }
  return undefined
}

const sides = ['source', 'target'] as const

type Kinship = Readonly<Record<Side, Likeness>>

/** The widest comes first. Equal label keys suffice at only one end, or else all calls within an application would be alike. */
const kinships: readonly Kinship[] = [
  { source: 'any-namespace', target: 'none' },
  { source: 'none', target: 'any-namespace' },
  { source: 'label-keys', target: 'none' },
  { source: 'none', target: 'label-keys' },
  { source: 'versions', target: 'versions' },
]

/** The assessments of one review have the same needs. */
const alikeByKinship = memoize((_needs: ClusterNeeds) => new Map<Kinship, ReadonlyMap<Need, readonly Need[]>>())

const findersOf = memoize((assessment: ClusterAssessment) =>
  kinships.map((kinship) => {
    const known = alikeByKinship(assessment.clusterNeeds)
    const byNeed = known.get(kinship) ?? groupAlikeNeeds(assessment, kinship)
    known.set(kinship, byNeed)
    const connectionsOf = memoize((alike: readonly Need[]) => [joinNeeds(assessment, kinship, alike)])
    return (need: Need): FamilyConnection | undefined => {
      const alike = byNeed.get(need)
      return alike && connectionsOf(alike)[0]
    }
  }),
)

/** A member that has its rule already is evidence too, so this takes every need. */
function groupAlikeNeeds(assessment: ClusterAssessment, kinship: Kinship): Map<Need, readonly Need[]> {
  const needs = [...assessment.clusterNeeds.all.values()].filter(
    (need) => !need.group?.isStandard && !isPing(need) && need.unevaluated === undefined,
  )
  const groups = groupBy(needs, (need) => {
    const widening = need.group?.widening
    const ends = sides.map((side) => {
      const { owner, key } = need[side]
      if (owner !== undefined) return shapeOfOwner(assessment, owner, kinship[side])
      return widening?.peer === undefined || need[side].kind === 'name' ? key : widening.text
    })
    return JSON.stringify([...ends, widening?.ports ?? need.port, need.protocol])
  })
  return new Map([...groups.values()].flatMap((alike) => alike.map((need) => [need, alike] as const)))
}

function joinNeeds(
  assessment: ClusterAssessment,
  kinship: Kinship,
  alike: readonly Need[],
): FamilyConnection | undefined {
  if (sides.some((side) => isTooWide(assessment, kinship[side], ownersAt(alike, side)))) return undefined
  const candidates = familiesOf(assessment, alike)
  if (candidates === undefined) return undefined
  const wanted = alike.filter((need) => !isDeniedByUser(assessment, need))
  const connectionOf = (needs: readonly Need[], isEstablished: boolean): FamilyConnection | undefined => {
    const families = needs.length === alike.length ? candidates : familiesOf(assessment, needs)
    const key = `${kinships.indexOf(kinship)} ${needs[0]?.key}`
    return families && { key, needs: new Set(needs), families, isEstablished }
  }
  if (areUnexplained(assessment, wanted)) {
    // What a few runs of one job have done is no reason to offer it to all jobs.
    const isOfOneJob = Object.values(candidates).every(({ members }) => members.length === 1 && members[0].hasRuns)
    return isOfOneJob ? undefined : connectionOf(wanted, false)
  }
  const { usual, ofNewMembers } = splitByRoutine(assessment, wanted, candidates)
  if (isCommon(candidates)) return connectionOf([...usual, ...ofNewMembers], true)
  const ofUsual = connectionOf(usual, true)
  const ofAll = connectionOf([...usual, ...ofNewMembers], false)
  if (ofUsual !== undefined || ofAll === undefined || usual.length < 2) return ofUsual ?? ofAll
  // Only the new members show that these are a family. Among several usual ones, an intruder would be overlooked.
  return { ...ofAll, needs: new Set(usual), families: withOnlyMembersOf(usual, ofAll.families), isEstablished: true }
}

function withOnlyMembersOf(
  needs: readonly Need[],
  families: FamilyConnection['families'],
): FamilyConnection['families'] {
  const entries = sides.flatMap((side) => {
    const family = families[side]
    if (family === undefined) return []
    const kept = new Set(ownersAt(needs, side))
    return [[side, { ...family, others: [...family.others, ...family.members.filter((member) => !kept.has(member))] }]]
  })
  return Object.fromEntries(entries)
}

const minCommon = 3

/** Whether the connection is what pods with these labels do, so that a new one is expected to do it too. */
function isCommon(families: FamilyConnection['families']): boolean {
  const all = Object.values(families)
  const count = (owners: readonly PodOwner[]): number =>
    owners.reduce((sum, { members }) => sum + Math.max(1, members.size), 0)
  // Anyone can deploy another service with the labels of a shared chart. A program marks its own with a key.
  const isOfProgram = ({ labels, sign }: PossibleFamily): boolean =>
    sign.kind !== 'arrivals' || Object.values(labels).includes(anyValue)
  return (
    all.some(({ members }) => count(members) >= minCommon) &&
    all.every((family) => isOfProgram(family) && count(family.members) > count(family.others))
  )
}

/** Whether a later kinship has the same owners at this end. That one can also join the versions at the other end. */
function isTooWide(assessment: ClusterAssessment, likeness: Likeness, owners: readonly PodOwner[]): boolean {
  if (likeness === 'any-namespace') return countNamespaces(owners) < 2
  return (
    likeness === 'label-keys' && new Set(owners.map((owner) => shapeOfOwner(assessment, owner, 'versions'))).size < 2
  )
}

function ownersAt(needs: readonly Need[], side: Side): readonly PodOwner[] {
  return [...new Set(needs.flatMap((need) => need[side].owner ?? []))]
}

/** Undefined if neither end is a family, or if an end has several owners that are not one. */
function familiesOf(assessment: ClusterAssessment, needs: readonly Need[]): FamilyConnection['families'] | undefined {
  const families: FamilyConnection['families'] = {}
  for (const side of sides) {
    const [first, ...rest] = ownersAt(needs, side)
    const family = first && findPossibleFamily(assessment, [first, ...rest])
    if (family !== undefined) families[side] = family
    else if (rest.length > 0) return undefined
  }
  return Object.keys(families).length === 0 ? undefined : families
}

/** Whether the needs would be suspicious if they were one. */
function areUnexplained(assessment: ClusterAssessment, needs: readonly Need[]): boolean {
  const recorded = needs.filter(({ facts }) => facts.length > 0)
  const [first] = recorded
  const namespace = first && namespacesOf(first).find((name) => assessment.namespaces.has(name))
  if (first === undefined || namespace === undefined) return false
  const view = viewOf(assessment, namespace)
  const facts = recorded.flatMap((need) => need.facts)
  return recorded.every((need) => isUnexplained(view, need)) && isUnexplained(view, first, facts)
}

/** Leaves out a suspicious connection of a member that had done without it for days. An intruder in one member looks like that. */
function splitByRoutine(
  assessment: ClusterAssessment,
  needs: readonly Need[],
  families: FamilyConnection['families'],
): Readonly<Record<'usual' | 'ofNewMembers', readonly Need[]>> {
  const usual: Need[] = []
  const ofNewMembers: Need[] = []
  for (const same of groupBy(needs, ({ source, target }) => `${source.owner?.key} ${target.owner?.key}`).values()) {
    if (!areUnexplained(assessment, same)) usual.push(...same)
    else if (!beganLate(assessment, same, families)) ofNewMembers.push(...same)
  }
  return { usual, ofNewMembers }
}

const minDaysWithout = 3

function beganLate(
  { clusterNeeds }: ClusterAssessment,
  needs: readonly [Need, ...Need[]],
  families: FamilyConnection['families'],
): boolean {
  const firstDay = Math.floor((countUse(needs)?.firstSeen ?? 0) / dayMicros)
  const members = sides.flatMap((side) => (families[side] && needs[0][side].owner) ?? [])
  return members.every(
    (member) =>
      [...(activityOf(clusterNeeds, member)?.days ?? [])].filter((day) => day < firstDay).length >= minDaysWithout,
  )
}
