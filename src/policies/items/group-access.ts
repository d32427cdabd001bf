/** What the rules of a group admit beyond those of its members, and which of them the files lack. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { isPing } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { hasSingleConnection } from '#policies/access/access-line'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { beforeAnyDecision } from '#policies/assessment/assess-cluster'
import { judgeNextMember } from '#policies/assessment/group-rules'
import {
  type Assessed,
  editableDirections,
  hasDefaultDeny,
  removableObstacles,
  viewOf,
} from '#policies/assessment/namespace-view'
import { allowedLinesOfNeed } from '#policies/assessment/written-rules'
import { denialsAround, isDeniedByUser } from '#policies/decisions/decided-needs'
import { isInSet, setOfLine } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import { idsOfPresentRange } from '#policies/decisions/range-lines'
import { theInternet } from '#policies/needs/address-ranges'
import { portsOfCall } from '#policies/needs/group-calls'
import {
  type ClusterNeeds,
  type GroupEnds,
  isPrediction,
  type Need,
  namespacesOf,
  ownersOf,
  type Side,
  sides,
  subjectOf,
  type Widening,
  workloadEnd,
} from '#policies/needs/need'
import { isMember, membersOfSet, type PodGroup, printGroup } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import { judgeNeed, type Obstacle } from '#policies/standing/judge-need'
import { isOfLastingRule, lastingRuleOf } from './lasting-offer'
import { allowingRules } from './rule-parts'
import { unrecordedPairsOf } from './unrecorded-pairs'
import { wideRulesAdmitting } from './wide-rules'

/** Returns the needs whose rules name a group, or would if the user took its offer. */
export function needsOfGroup(assessment: ClusterAssessment, group: PodGroup): readonly Need[] {
  return allNeedsOfGroup(assessment, group).filter((need) => assessment.whyMemberOnly(need) === undefined)
}

export type NeedWithGroups = { readonly need: Need; readonly groups: GroupEnds }

/** Returns the needs of a group, each with the groups that its rules would name. `group` can be one of the parts of `whole`. */
export function namedNeedsOf(assessment: ClusterAssessment, group: PodGroup, whole = group): readonly NeedWithGroups[] {
  return needsOfGroup(assessment, whole).flatMap((need) => {
    const named = assessment.namedGroupsOf(need, whole)
    if (group === whole) return { need, groups: named }
    const groupAt = (side: Side): PodGroup | undefined => {
      const { owner } = need[side]
      if (named[side] !== whole) return named[side]
      return owner !== undefined && isMember(group, owner) ? group : undefined
    }
    const entries = sides.flatMap((side) => (groupAt(side) ? [[side, groupAt(side)] as const] : []))
    return entries.some(([, one]) => one === group) ? { need, groups: Object.fromEntries(entries) } : []
  })
}

/** Returns every need that has a member at either end. */
export function allNeedsOfGroup({ clusterNeeds }: ClusterAssessment, group: PodGroup): readonly Need[] {
  return needsByGroup(clusterNeeds).get(printGroup(group)) ?? []
}

const needsByGroup = memoize(({ all }: ClusterNeeds) => {
  const found = new Map<string, Need[]>()
  for (const need of all.values())
    for (const group of new Set(Object.values(need.groupCall?.groups ?? {}))) addToGroup(found, printGroup(group), need)
  return found
})

/** Returns the view of a namespace whose files decide a need. */
export function viewOfNeed(assessment: ClusterAssessment, need: Need): Assessed | undefined {
  const namespace = namespacesOf(need).find((name) => assessment.judged.has(name))
  return namespace === undefined ? undefined : viewOf(assessment, namespace)
}

/** True if the next member of a group would fail where a rule in the files can help. */
export function cutsNextMember(assessment: ClusterAssessment, need: Need, group: PodGroup): boolean {
  const view = viewOfNeed(assessment, need)
  if (view === undefined || isPing(need)) return false
  return obstaclesOfNextMember(view, need, assessment.namedGroupsOf(need, group)).some(
    ({ use, isByRule }) => !use.isPredicted && !isByRule,
  )
}

/** Returns what denies the next member. A group gets no rule before its default deny, because that would isolate open members. */
export function obstaclesOfNextMember(view: Assessed, need: Need, groups: GroupEnds): readonly Obstacle[] {
  if (Object.keys(groups).length === 0) return []
  return removableObstacles(view, need, judgeNextMember(view, need, groups)).filter(({ direction }) => {
    const { namespace = '' } = subjectOf(need, direction).owner ?? {}
    const isAtMember = groups[direction === 'ingress' ? 'target' : 'source'] !== undefined
    return !isAtMember || hasDefaultDeny(viewOf(view.assessment, namespace), direction)
  })
}

export type OpenedPairs = { readonly count: number; readonly examples: readonly string[] }

const maxExamples = 5

/** Returns the connections that present members get only because another member has them. */
export function openedPairs(assessment: ClusterAssessment, group: PodGroup, whole = group): OpenedPairs {
  const needs = namedNeedsOf(assessment, group, whole).filter(({ need }) =>
    ['allowed', 'denied', 'obsolete'].includes(assessment.standingOf(need)),
  )
  const membersOf = (one: PodGroup): readonly PodOwner[] =>
    membersOfSet(assessment.inventory, one).filter(({ running, isScheduled }) => running.size > 0 || isScheduled)
  const present = memoize((one: PodGroup) => membersOf(one).map(workloadEnd))
  const examples: string[] = []
  let count = 0
  for (const [call, [{ need, groups }]] of groupBy(needs, ({ need }) => need.groupCall)) {
    if (need.bundle?.isStandard) continue
    const [clients = [], servers = []] = sides.map((side) => (groups[side] ? present(groups[side]) : [need[side]]))
    const recorded = new Set(call?.needs.map(({ source, target }) => `${source.owner?.key} ${target.owner?.key}`))
    for (const client of clients)
      for (const server of servers) {
        if (client.key === server.key || recorded.has(`${client.owner?.key} ${server.owner?.key}`)) continue
        if (count++ < maxExamples) examples.push(`${client.title} → ${server.title}${portsOfCall(need)}`)
      }
  }
  const unrecorded = unrecordedPairsOf(assessment, membersOf(group), allNeedsOfGroup(assessment, whole))
  return { count: count + unrecorded.length, examples: [...examples, ...unrecorded].slice(0, maxExamples) }
}

/** Returns the wider rule that the user has chosen for an allowed need, so that another subject can get the same. */
export function chosenWidening(given: Assessed, need: Need): Widening | undefined {
  const offered = need.bundle?.widening
  if (given.verdictOf(need).kind !== 'allowed' || need.bundle?.isStandard) return offered
  // The wider rule of another decision is no choice for this need.
  const isExact = allowedLinesOfNeed(given, need).every(hasSingleConnection)
  const view = isExact ? viewOf(beforeAnyDecision(given.assessment), given.namespace) : given
  const isOfRange = (other: Need): boolean => other.bundle?.key === need.bundle?.key
  // A range leaves out a recorded call that the user has denied. The denial of a predicted one refuses the range itself.
  const isTaken = (other: Need): boolean =>
    judgeNeed(view, other).kind === 'allowed' || (isDeniedByUser(view, other) && !isPrediction(other))
  const near =
    need.groupCall?.needs ??
    view.needs.filter((other) => ownersOf(other).every((owner) => ownersOf(need).includes(owner)))
  if (offered !== undefined && near.filter(isOfRange).every(isTaken)) return offered
  if (ownersOf(need).length === 2) return undefined
  if (need.source.owner && wideRulesAdmitting(view, need).some(({ isInternet }) => isInternet)) return theInternet
  const lasting = lastingRuleOf(view, need)
  const peers = allowingRules(view, need, editableDirections(view, need)).flatMap(({ matched }) =>
    matched.flatMap((one) => one.peers),
  )
  return lasting?.widening && peers.some((peer) => isOfLastingRule(lasting, peer)) ? lasting.widening : undefined
}

/**
 * True if a need that passes today gets a rule when its group is taken: it has a line, or handwritten rules admit it.
 * A call that only passes through the rule of another decision gets none, and neither does an undecided one.
 */
export function isWantedForGroup(assessment: ClusterAssessment, need: Need): boolean {
  // The former line of a range that has grown lacks the new addresses.
  const hasNeed = (line: AccessLine): boolean => {
    const set = setOfLine(line)
    return (
      set === undefined ||
      idsOfPresentRange(assessment.decisions, need).includes(line.id) ||
      isInSet(assessment, set, need)
    )
  }
  if (allowedLinesOfNeed(assessment, need).some(hasNeed)) return true
  const isOpen = assessment.decisions.asked.has(idOfNeed(need)) || denialsAround(assessment, need).length > 0
  return !isOpen && beforeAnyDecision(assessment).verdictOf(need).kind === 'allowed'
}
