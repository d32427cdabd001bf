/** Finds stored access by the ends and the port of a need, because the id of a range changes with the record. */

import { type AccessEnd, accessPort, rangeEnds } from '#policies/access/access'
import { type AccessLine, outranksWiderDenial } from '#policies/access/access-line'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import { idsOfAccess } from '#policies/decisions/ids'
import type { End, Need } from '#policies/needs/need'
import type { Item } from './item'

type Stored = Pick<ClusterAssessment, 'decisions' | 'endpointOf'>

/** Returns the lines of single workloads and addresses that have the ends and the port of a need. */
export function linesContaining(stored: Stored, need: Need): readonly AccessLine[] {
  return stored.decisions.access.lines.filter((line) => line.scope !== 'group' && containsNeed(stored, line, need))
}

function containsNeed({ endpointOf }: Stored, { clients, servers, ports }: AccessLine, need: Need): boolean {
  const hasEnd = (ends: readonly AccessEnd[], { owner, key }: End): boolean =>
    ends.some((end) =>
      owner === undefined
        ? rangeEnds([key]).some((own) => containsEnd(end, own))
        : selectsPod(end, endpointOf(owner).of),
    )
  return (
    containsPorts(ports, [accessPort(need.protocol, need.port)]) &&
    hasEnd(clients, need.source) &&
    hasEnd(servers, need.target)
  )
}

/**
 * Returns the connections that the denial of an item blocks.
 * A range that has grown includes the connections of a narrower one. Those stay open if that was a decision of its own.
 * The owner of a wait was asked only about the rest, so its denial also spares what was taken in bulk.
 */
export function connectionsToDeny(stored: Stored, { connections, widening, situation }: Item): readonly Need[] {
  if (widening === undefined) return connections
  const ownIds = new Set(connections.flatMap(idsOfAccess))
  const staysOpen = (line: AccessLine): boolean =>
    situation.kind === 'connection-waiting' ? line.verb === 'allow' : outranksWiderDenial(line)
  const narrower = stored.decisions.access.lines.filter(
    (line) => staysOpen(line) && !ownIds.has(line.id) && !connections.every((need) => containsNeed(stored, line, need)),
  )
  const rest = connections.filter((need) => !narrower.some((line) => containsNeed(stored, line, need)))
  return rest.length > 0 ? rest : connections
}
