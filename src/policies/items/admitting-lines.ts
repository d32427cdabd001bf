/** Finds stored access by the ends and the port of a need, because the id of a range changes with the record. */

import { type AccessEnd, accessPort, rangeEnds } from '#policies/access/access'
import type { AccessLine } from '#policies/access/access-line'
import { containsEnd, containsPorts } from '#policies/access/beyond'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { selectsPod } from '#policies/assessment/assessed-access'
import type { End, Need } from '#policies/needs/need'

export type Stored = Pick<ClusterAssessment, 'decisions' | 'endpointOf'>

/** Returns the lines of single workloads and addresses that have the ends and the port of a need. */
export function linesContaining(stored: Stored, need: Need): readonly AccessLine[] {
  return stored.decisions.access.lines.filter((line) => line.scope !== 'group' && containsNeed(stored, line, need))
}

export function containsNeed({ endpointOf }: Stored, { clients, servers, ports }: AccessLine, need: Need): boolean {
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
