/** Decides which rules name a group in place of its members, and evaluates a need for the next member. */

import { addToGroup } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { PortRange } from '#base/port-range'
import { type AuditEndpoint, podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { containsEnd } from '#policies/access/beyond'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { idOfNeed } from '#policies/decisions/ids'
import { endOfLabeledPods } from '#policies/decisions/owner-ends'
import type { Stating } from '#policies/decisions/stated-patterns'
import { type Deciding, hasEndAt, ownersAt, type StoredConnection, storedEndsOf } from '#policies/decisions/stored-ends'
import { waitOf } from '#policies/decisions/waits'
import { trafficOfMember } from '#policies/needs/group-calls'
import {
  type ClusterNeeds,
  type GroupCall,
  type GroupEnds,
  homeOf,
  isDeclared,
  type Need,
  namespacesOf,
  ownersOf,
  type Side,
  sides,
} from '#policies/needs/need'
import { findIrregularity, lacksExplanation } from '#policies/needs/routine'
import { isMember, isStated, membersOfSet, type PodGroup } from '#policies/record/pod-groups'
import { anyNamespace } from '#policies/record/required-labels'
import { injectedLabel } from '#policies/record/revisions'
import { judgeNeed, type NeedVerdict } from '#policies/standing/judge-need'
import type { Judging } from '#policies/standing/judging'
import type { Evidence } from './collect-evidence'
import { isForbiddenToGroup } from './forbidden-calls'

type GroupRuleSources = Deciding &
  Stating &
  Pick<Evidence, 'namespaces' | 'recordOf'> & { readonly clusterNeeds: ClusterNeeds }

/** Why a rule for a member does not name its group. `own` is an unexplained or waiting call that few members have. */
export type MemberOnly = 'own' | 'decided' | 'forbidden'

export type GroupRules = {
  readonly whyMemberOnly: (need: Need) => MemberOnly | undefined
  /** Returns the stated groups that the rules of a need name. With `offered`, that one counts as stated. */
  readonly namedGroupsOf: (need: Need, offered?: PodGroup) => GroupEnds
}

/** Returns the evidence with these stated groups, and with the offers that have none of their members. */
export function withGroups(evidence: Evidence, stated: readonly PodGroup[]): Evidence {
  if (stated.length === 0) return evidence
  const { inventory } = evidence
  const isFree = (group: PodGroup): boolean =>
    membersOfSet(inventory, group).every((member) => !stated.some((one) => isMember(one, member)))
  const offered = (inventory.groups ?? []).flatMap((group) =>
    isFree(group) ? group : (group.parts ?? []).filter(isFree),
  )
  return { ...evidence, inventory: { ...inventory, groups: [...stated, ...offered] } }
}

export function createGroupRules(sources: GroupRuleSources): GroupRules {
  const isForbidden = memoize(
    (call: GroupCall) =>
      call.needs.some((need) => isDeniedByUser(sources, need) && !isInRange(need)) ||
      admitsDenial(sources, call, sources.decisions.denials) ||
      isForbiddenToGroup(sources, call),
  )
  const whyMemberOnly: GroupRules['whyMemberOnly'] = (need) => {
    const { groupCall } = need
    if (groupCall === undefined || need.bundle?.isStandard) return undefined
    if (isForbidden(groupCall) || isLeftOutOfRange(sources, need, sources.decisions.denials)) return 'forbidden'
    const recorded = need.follows ?? need
    const isDecided = sources.decisions.acceptances.has(idOfMemberRule(recorded))
    if (groupCall.isCommon && (!isDecided || hasRecordOfMembers(sources, groupCall))) return undefined
    if (isDecided) return 'decided'
    return waitOf(sources, recorded) || isUnexplainedCall(sources, recorded) ? 'own' : undefined
  }
  return {
    whyMemberOnly,
    namedGroupsOf(need, offered) {
      const named = Object.entries(need.groupCall?.groups ?? {}).filter(
        ([, group]) => isStated(group) || group === offered,
      )
      if (named.length === 0 || whyMemberOnly(need) !== undefined) return {}
      // A call inside one namespace is no reason to admit the members in all others.
      const isInside = ownersOf(need).length === 2 && namespacesOf(need).length === 1
      const narrowed = (group: PodGroup): PodGroup =>
        isInside && group.namespace === anyNamespace ? { ...group, namespace: homeOf(need) } : group
      return Object.fromEntries(named.map(([side, group]) => [side, narrowed(group)]))
    },
  }
}

/** The review of one namespace reads few flows of the members in another, so it cannot tell that most of them have a call. */
function hasRecordOfMembers({ namespaces }: GroupRuleSources, { groups }: GroupCall): boolean {
  return namespaces.size > 1 || Object.values(groups).every(({ namespace }) => namespaces.has(namespace))
}

/** True if the need is one port of a range, whose rule can leave it out. */
function isInRange({ bundle }: Need): boolean {
  return bundle?.widening?.ports !== undefined
}

/** The id of the line that keeps a rule for one member, also once the record no longer shows its call as unusual. */
export function idOfMemberRule(need: Need): string {
  return idOfNeed(need, 'fragile', ' for one member')
}

function isUnexplainedCall({ clusterNeeds, namespaces, recordOf }: GroupRuleSources, need: Need): boolean {
  const namespace = namespacesOf(need).find((name) => namespaces.has(name))
  if (namespace === undefined || isDeclared(need)) return false
  const routine = { clusterNeeds, namespaces, namespace, period: recordOf(namespace).period }
  return lacksExplanation(findIrregularity(routine, { ...need, facts: trafficOfMember(need) }, false))
}

/** Returns the verdict for members that have only the labels of these groups, and those that a mesh adds. */
export function judgeNextMember(judging: Judging, need: Need, groups: GroupEnds): NeedVerdict {
  const nextMember = (present: AuditEndpoint, group: PodGroup | undefined): AuditEndpoint => {
    if (group === undefined) return present
    const { workload: _, ...pod } = present
    const injected = Object.entries(present.of.labels).filter(([key]) => injectedLabel.test(key))
    return podAuditEndpoint(judging.policyIndex, pod, { ...Object.fromEntries(injected), ...group.labels })
  }
  const uses = judging.usesOf(need).map(({ pair, ...use }) => ({
    ...use,
    pair: { ...pair, source: nextMember(pair.source, groups.source), target: nextMember(pair.target, groups.target) },
  }))
  return judgeNeed(judging, need, uses)
}

/** True if the group's rule would admit one of these denials, whether or not the record still has its flows. */
export function admitsDenial(
  sources: Deciding & Pick<GroupRuleSources, 'clusterNeeds'>,
  { needs: [need], groups, endsKey }: GroupCall,
  denials: readonly StoredConnection[],
): boolean {
  if (need === undefined || denials.length === 0) return false
  const isDenied = (port: number): boolean =>
    denials.some((denial) => denial.port === port && isBetweenEnds(sources, denial, need, groups))
  const own = need.bundle?.widening?.ports
  if (own === undefined) return isDenied(need.port)
  // A range can leave out single ports. The denial of a whole range has only its recorded ports and its two ends.
  return (portRangesByEnds(sources.clusterNeeds).get(endsKey) ?? []).some(
    ({ from, to }) => from <= own.to && own.from <= to && isDenied(from) && isDenied(to),
  )
}

const portRangesByEnds = memoize(({ all }: ClusterNeeds): ReadonlyMap<string, readonly PortRange[]> => {
  const ranges = new Map<string, PortRange[]>()
  for (const call of new Set([...all.values()].map(({ groupCall }) => groupCall))) {
    const ports = call?.needs[0]?.bundle?.widening?.ports
    if (call !== undefined && ports !== undefined) addToGroup(ranges, call.endsKey, ports)
  }
  return ranges
})

/** True if the group's range must leave out the port of this need, because another member is denied it. */
export function isLeftOutOfRange(sources: Deciding, need: Need, denials: readonly StoredConnection[]): boolean {
  const { groupCall, port } = need
  if (groupCall === undefined || !isInRange(need)) return false
  return denials.some(
    (denial) =>
      denial.port === port &&
      isBetweenEnds(sources, denial, need, groupCall.groups) &&
      !isBetweenEnds(sources, denial, need, {}),
  )
}

/** True if a denial has the protocol and the ends of a rule for the need, which names these groups in place of its own ends. */
export function isBetweenEnds(sources: Deciding, denial: StoredConnection, need: Need, groups: GroupEnds): boolean {
  const isAt = (side: Side): boolean => {
    const group = groups[side]
    if (group === undefined) return hasEndAt(sources, denial, side, need[side])
    return (
      storedEndsOf(sources.decisions, denial, side).some((end) => containsEnd(endOfLabeledPods(group), end)) ||
      ownersAt(sources, denial, side).some((owner) => isMember(group, owner))
    )
  }
  return denial.protocol === need.protocol && sides.every(isAt)
}
