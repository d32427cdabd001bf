/** Decides which rules name a group in place of its members, and evaluates a need for the next member. */

import { addToGroup } from '#base/group-by'
import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { PortRange } from '#base/port-range'
import { hasPort } from '#base/port-range'
import { type AuditEndpoint, podAuditEndpoint } from '#network/policy/audit/flow-endpoints'
import { containsEnd } from '#policies/access/beyond'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { hasEndInSet, portRangeOfDenial } from '#policies/decisions/denied-sets'
import { idOfNeed } from '#policies/decisions/ids'
import type { Stating } from '#policies/decisions/stated-patterns'
import { type Deciding, hasEndAt, ownersAt, storedEndsOf } from '#policies/decisions/stored-ends'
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
import type { StoredConnection } from '#policies/store/decisions'
import { endOfLabeledPods } from '#policies/store/labeled-ends'
import { isSet, isSetOfPeers } from '#policies/store/titled-ends'
import type { Evidence } from './collect-evidence'
import { isForbiddenToGroup } from './forbidden-calls'

type GroupRuleSources = Deciding &
  Stating &
  Pick<Evidence, 'namespaces' | 'recordOf'> & { readonly clusterNeeds: ClusterNeeds }

/** Why a rule for a member does not name its group. `own` is an unexplained or waiting call that few members have. */
export type MemberOnly = 'own' | 'decided' | 'forbidden'

export type GroupRules = {
  /** The reason for which the line of a need has `scope=member`. The compiler takes a denial out of the group's rule by itself. */
  readonly whyScopedToMember: (need: Need, line?: 'one-connection') => MemberOnly | undefined
  /** The same, or `forbidden` if a denial takes the need out of the group's rule. */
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
    (call: GroupCall) => isForbiddenToGroup(sources, call) || hasDenialWithoutSet(sources, call),
  )
  const whyScopedToMember: GroupRules['whyScopedToMember'] = (need, line) => {
    const { groupCall } = need
    if (groupCall === undefined || need.bundle?.isStandard) return undefined
    const isSpared = (): boolean =>
      line === 'one-connection' &&
      !isForbiddenToGroup(sources, groupCall, need) &&
      !hasDenialWithoutSet(sources, groupCall)
    if (isForbidden(groupCall) && !isSpared()) return 'forbidden'
    const recorded = need.follows ?? need
    const isDecided = sources.decisions.acceptances.has(idOfMemberRule(recorded))
    if (groupCall.isCommon && (!isDecided || hasRecordOfMembers(sources, groupCall))) return undefined
    if (isDecided) return 'decided'
    return waitOf(sources, recorded) || isUnexplainedCall(sources, recorded) ? 'own' : undefined
  }
  const whyMemberOnly: GroupRules['whyMemberOnly'] = (need) =>
    isDeniedToGroup(sources, need) ? 'forbidden' : whyScopedToMember(need)
  return {
    whyScopedToMember,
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

/** True if the group's rule loses this need, because a member is denied its port and its peer. */
function isDeniedToGroup(sources: Deciding, need: Need): boolean {
  const { groupCall, port, bundle } = need
  if (groupCall === undefined || bundle?.isStandard) return false
  return sources.decisions.denials.some(
    (denial) => hasPort(portRangeOfDenial(denial), port) && isBetweenEnds(sources, denial, need, groupCall.groups),
  )
}

/**
 * True if a member has a denial that the compiler cannot take out of the group's rule, because its set is not known.
 * A name, the nodes and any client have no fixed addresses. Releases up to 0.12.0 stored a range as its recorded ports and its two ends.
 */
function hasDenialWithoutSet(sources: Deciding & Pick<GroupRuleSources, 'clusterNeeds'>, call: GroupCall): boolean {
  const { needs, groups, endsKey } = call
  const [need] = needs
  const { decisions } = sources
  if (need === undefined || decisions.byId.size === 0) return false
  const isDenied = (port: number): boolean =>
    decisions.denials.some(
      (denial) => denial.port === port && !isSet(denial) && isBetweenEnds(sources, denial, need, groups),
    )
  if (needs.some(hasUnfixedEnd)) return isDenied(need.port) || needs.some((one) => isDeniedByUser(sources, one))
  if (need.bundle?.widening?.ports === undefined) return false
  return (portRangesByEnds(sources.clusterNeeds).get(endsKey) ?? []).some(
    ({ from, to }) => isDenied(from) && isDenied(to),
  )
}

function hasUnfixedEnd(need: Need): boolean {
  return [need.source, need.target].some(
    ({ owner, key, title }) => owner === undefined && parseIp(key) === undefined && !isSetOfPeers(title),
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

/** True if a denial has the protocol and the ends of a rule for the need, which names these groups in place of its own ends. */
export function isBetweenEnds(sources: Deciding, denial: StoredConnection, need: Need, groups: GroupEnds): boolean {
  const isAt = (side: Side): boolean => {
    const group = groups[side]
    // The rule for any client has each denied client too.
    if (group === undefined && need[side].role === 'any-client' && isSet(denial)) return true
    if (group === undefined)
      return isSet(denial) ? hasEndInSet(sources, denial, side, need) : hasEndAt(sources, denial, side, need[side])
    return (
      storedEndsOf(sources.decisions, denial, side).some((end) => containsEnd(endOfLabeledPods(group), end)) ||
      ownersAt(sources, denial, side).some((owner) => isMember(group, owner))
    )
  }
  return denial.protocol === need.protocol && sides.every(isAt)
}
