/** What a group's members gain from allowed connections whose flows have left the record. */

import type { AccessEnd } from '#policies/access/access'
import { namespaceOfEnd } from '#policies/access/access'
import type { AccessLine, LineSide } from '#policies/access/access-line'
import { accessSides, canBeWidened } from '#policies/access/access-line'
import { printAccessEnds, printAccessPorts } from '#policies/access/access-text'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { idsOfAccess } from '#policies/decisions/ids'
import { type Need, workloadEnd } from '#policies/needs/need'
import type { PodOwner } from '#policies/record/pod-owners'

/** Returns a title for each connection that one of the `members` gains. `needs` are the group's connections in the record. */
export function unrecordedPairsOf(
  { decisions }: ClusterAssessment,
  members: readonly PodOwner[],
  needs: readonly Need[],
): readonly string[] {
  const recorded = new Set(needs.flatMap((need) => idsOfAccess(need)))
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
  const gained = stored
    .filter(({ scope }) => scope === undefined)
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
