/** What a group's members gain from allowed connections whose flows have left the record. */

import type { AccessEnd } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessSides, canBeWidened } from '#policies/access/access-line'
import { printAccessEnds, printAccessPorts } from '#policies/access/access-text'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import { idsOfAccess } from '#policies/decisions/range-lines'
import { type Need, workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'

/** Returns a title for each connection that one of the `members` gains. `needs` are the group's connections in the record. */
export function unrecordedPairsOf(
  { decisions, inventory }: ClusterAssessment,
  members: readonly PodOwner[],
  needs: readonly Need[],
): readonly string[] {
  const recorded = new Set(needs.flatMap((need) => idsOfAccess(decisions, need)))
  const stored = decisions.access.lines.filter(
    (line) => line.verb === 'allow' && !line.hasNoRule && canBeWidened(line) && !recorded.has(line.id),
  )
  const titlesFor = (line: AccessLine, isAt: (member: PodOwner, side: LineSide) => boolean): readonly string[] => {
    const [clients = [], servers = []] = accessSides.map((side) =>
      members.some((member) => isAt(member, side))
        ? members.map((member) => ({ title: workloadEnd(member).title, isNew: !isAt(member, side) }))
        : [{ title: printAccessEnds(endsAt(line, side)), isNew: false }],
    )
    return clients.flatMap((client) =>
      servers
        .filter((server) => (client.isNew || server.isNew) && client.title !== server.title)
        .map((server) => `${client.title} → ${server.title}:${printAccessPorts(line.ports)}`),
    )
  }
  const denials = decisions.access.lines.filter(({ verb }) => verb === 'deny')
  const endsOfMembers = denials.length === 0 ? [] : members.flatMap((member) => endsOfOwner(inventory, member))
  // The group's rule loses whatever is denied to one of its members.
  const isTakenBy = (denial: AccessLine, line: AccessLine): boolean =>
    containsPorts(denial.ports, line.ports) &&
    accessSides.every((side) => {
      const ends = members.some((member) => isWorkloadAt(line, side, member)) ? endsOfMembers : endsAt(line, side)
      return endsAt(denial, side).some((denied) => ends.some((end) => containsEnd(denied, end)))
    })
  const gained = stored
    .filter((line) => line.scope === undefined && !denials.some((denial) => isTakenBy(denial, line)))
    .flatMap((line) => titlesFor(line, (member, side) => isWorkloadAt(line, side, member)))
  return [...new Set(gained)]
}

function endsAt(line: AccessLine, side: LineSide): readonly AccessEnd[] {
  return side === 'client' ? line.clients : line.servers
}

function isWorkloadAt(line: AccessLine, side: LineSide, { namespace, kind, name }: PodOwner): boolean {
  return (
    line.workloads?.[side] === `${kind}/${name}` && endsAt(line, side).some((end) => namespaceOfEnd(end) === namespace)
  )
}
