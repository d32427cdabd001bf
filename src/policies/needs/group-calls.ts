/** Joins the needs that the members of a group have with one peer. Each keeps its own ends, id and evidence. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { groupOf, isStated, membersOfSet, type PodGroup, printGroup } from '#policies/record/pod-groups'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { dayMicros } from '#policies/record/traffic'
import { countUse } from './count-use'
import {
  type ClusterNeeds,
  type GroupCall,
  type GroupEnds,
  isRecorded,
  type NeedDraft,
  portTitle,
  type Side,
  sides,
} from './need'
import { activityOf, ownActivityOf } from './owner-activity'

/** Sets `groupCall` on each need that has a member at either end. */
export function markGroupCalls(clusterNeeds: ClusterNeeds, inventory: PodInventory): void {
  if (!inventory.groups?.length) return
  const ofMembers: readonly NeedDraft[] = [...clusterNeeds.all.values()].filter(
    (need) => need.unevaluated === undefined && Object.keys(groupsOf(inventory, need)).length > 0,
  )
  const membersOfGroup = memoize((group: PodGroup) => membersOfSet(inventory, group))
  for (const [endsKey, between] of groupBy(ofMembers, (need) => endsKeyOf(inventory, need)))
    for (const needs of groupBy(between, portsOfCall).values()) {
      const groups = groupsOf(inventory, needs[0])
      const isCommon = sides.every(
        (side) => !groups[side] || isOfMost(clusterNeeds, needs, side, membersOfGroup(groups[side])),
      )
      const call = { endsKey, groups, needs, isCommon }
      for (const need of needs) need.groupCall = call
    }
}

/** Returns a need that has left the record, as part of the call that other members of its group still have. */
export function withGroupCall(clusterNeeds: ClusterNeeds, inventory: PodInventory, need: NeedDraft): NeedDraft {
  if (Object.keys(groupsOf(inventory, need)).length === 0) return need
  const [endsKey, ports] = [endsKeyOf(inventory, need), portsOfCall(need)]
  const call = [...clusterNeeds.all.values()].find(
    (other) => other.groupCall?.endsKey === endsKey && portsOfCall(other) === ports,
  )?.groupCall
  return call === undefined ? need : { ...need, groupCall: call }
}

function groupsOf(inventory: PodInventory, need: NeedDraft): GroupEnds {
  return Object.fromEntries(
    sides.flatMap((side) => {
      const group = groupOf(inventory, need[side].owner)
      return group === undefined ? [] : [[side, group]]
    }),
  )
}

function endsKeyOf(inventory: PodInventory, need: NeedDraft): string {
  const groups = groupsOf(inventory, need)
  return JSON.stringify(sides.map((side) => keyOfEnd(need, side, groups[side])))
}

function keyOfEnd(need: NeedDraft, side: Side, group: PodGroup | undefined): string {
  const { key, kind, owner } = need[side]
  const widening = need.bundle?.widening
  if (group !== undefined) return printGroup(group)
  return owner !== undefined || kind === 'name' || widening?.peer === undefined ? key : widening.text
}

/** Returns the port or the range of a need as a title has it, such as `:443`. */
export function portsOfCall(need: NeedDraft): string {
  return need.bundle?.widening?.ports === undefined ? portTitle(need) : need.bundle.name.ports
}

function isOfMost(
  clusterNeeds: ClusterNeeds,
  needs: readonly NeedDraft[],
  side: Side,
  members: readonly PodOwner[],
): boolean {
  const start = countUse(needs)?.firstSeen ?? 0
  // A review of one namespace does not know the activity of the members elsewhere.
  const active = members.filter(
    (member) => member.running.size > 0 || (activityOf(clusterNeeds, member)?.lastSeen ?? -1) >= start,
  )
  return new Set(needs.map((need) => need[side].owner)).size * 2 > active.length
}

const minDaysWithout = 3

/**
 * Returns the traffic of all members, if a new one only does what they do. It returns undefined for a member that had done
 * without the call for days, because an intruder in one member looks like that.
 */
export function trafficOfGroup(clusterNeeds: ClusterNeeds, need: NeedDraft): NeedDraft['facts'] | undefined {
  const { groupCall } = need
  if (!groupCall?.isCommon || !isRecorded(need)) return undefined
  const { all, byPair } = trafficOfCall(groupCall)
  const firstDay = Math.floor((countUse(byPair.get(keyOfOwners(need)) ?? [])?.firstSeen ?? 0) / dayMicros)
  const isNew = (member: PodOwner): boolean =>
    [...(ownActivityOf(clusterNeeds, member)?.days ?? [])].filter((day) => day < firstDay).length < minDaysWithout
  return sides.some((side) => groupCall.groups[side] && need[side].owner && isNew(need[side].owner)) ? all : undefined
}

/** Returns the traffic of a need, with that of its other ports or addresses in one range. */
export function trafficOfMember(need: NeedDraft): NeedDraft['facts'] {
  const same = need.groupCall && trafficOfCall(need.groupCall).byPair.get(keyOfOwners(need))
  return same?.flatMap(({ facts }) => facts) ?? need.facts
}

const keyOfOwners = ({ source, target }: NeedDraft): string => `${source.owner?.key} ${target.owner?.key}`

const trafficOfCall = memoize(({ needs }: GroupCall) => ({
  all: needs.flatMap(({ facts }) => facts),
  byPair: groupBy(needs, keyOfOwners),
}))

export function statedGroupsOf({ groupCall }: NeedDraft): GroupEnds {
  return Object.fromEntries(Object.entries(groupCall?.groups ?? {}).filter(([, group]) => isStated(group)))
}

/** Returns the call of a need's group, if the user has stated a group at either end. */
export function statedCallOf({ groupCall }: NeedDraft): GroupCall | undefined {
  return groupCall && Object.values(groupCall.groups).some(isStated) ? groupCall : undefined
}
