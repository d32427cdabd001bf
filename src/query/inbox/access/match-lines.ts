/** Finds the lines of the access files that are about a connection, and says what each has decided. */

import type { PortRanges } from '#network/policy/evaluate/connection-set'
import type { AccessEnd, AccessPort } from '#policies/access/access'
import { type AccessLine, accessFile, withGroupEnds } from '#policies/access/access-line'
import { printAccessEnd } from '#policies/access/access-text'
import { isSameEnd } from '#policies/access/beyond'
import { endsOfOwner } from '#policies/decisions/owner-ends'
import type { Side } from '#policies/needs/need'
import { everyPort, intersectPorts, portProtocols, singlePort, unitePorts } from '#policies/patterns/port-sets'
import type { Member } from '#policies/reach/population'
import { selects } from '#policies/reach/selects'
import type { PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import type { Decisions } from '#policies/store/decisions'

export function endsAt(line: AccessLine, side: Side): readonly AccessEnd[] {
  const { clients, servers } = withGroupEnds(line)
  return side === 'source' ? clients : servers
}

/** True if the line has the member at one side. */
export function hasMember(line: AccessLine, side: Side, member: Member): boolean {
  return endsAt(line, side).some((end) => selects(end, member))
}

/** Returns the numbers of these ports. A name has those that the server gives it. */
export function portRangesOf(ports: readonly AccessPort[], server?: Member): PortRanges {
  const rangesOf = (port: AccessPort): readonly PortRanges[] => {
    if (port.kind === 'all') return [everyPort]
    if (port.kind === 'numbers') {
      const protocols = portProtocols.filter((protocol) => protocol === port.protocol)
      return protocols.map((protocol) => new Map([[protocol, [{ from: port.from, to: port.to }]]]))
    }
    const named = (server?.of.ports ?? []).filter((one) => one.name === port.name && one.protocol === port.protocol)
    return named.map((one) => singlePort(port.protocol, one.port))
  }
  return ports.flatMap(rangesOf).reduce(unitePorts, new Map())
}

export function hasAnyPort(line: AccessLine, ports: PortRanges, server: Member): boolean {
  return intersectPorts(portRangesOf(line.ports, server), ports).size > 0
}

/** Returns the workloads whose own selector an end is. */
export function ownersWithEnd(inventory: PodInventory, end: AccessEnd, namespace: string): readonly PodOwner[] {
  return (inventory.byLabel.get(namespace) ?? []).filter((owner) =>
    endsOfOwner(inventory, owner).some((own) => isSameEnd(own, end)),
  )
}

/** Names an end that is not a workload. */
export function titleOfEnd(end: AccessEnd): string {
  if (end.kind === 'name') return end.name
  return printAccessEnd(end).replace(/^([\d.]+)\/32$|^([\da-f:]+)\/128$/, '$1$2')
}

/** Returns the sentences that say who has decided a line, when and why. */
export function wordLine({ patterns }: Decisions, line: AccessLine): readonly string[] {
  const reason = line.reason ?? patterns.find(({ id }) => id === line.id)?.reason
  return [wordDecision(line), ...(reason === undefined ? [] : [`Reason: ${reason}`])]
}

function wordDecision({ verb, by, date, owner, answeredBy }: AccessLine): string {
  const day = date === undefined ? '' : ` on ${date}`
  if (verb === 'deny') return `Blocked${day}.`
  if (verb === 'wait')
    return `${owner === undefined ? 'Its team' : `Team ${owner}`} was asked${day}. It works until the answer.`
  switch (by) {
    case 'bulk':
      return `Allowed${day}, with the regular traffic.`
    case 'answer': {
      const team = answeredBy ?? owner
      return `Allowed${day}, as the answer of ${team === undefined ? 'its team' : `team ${team}`}.`
    }
    case 'baseline':
      return `Allowed${day}, by a rule that all namespaces share.`
    case 'platform':
      return 'Every pod needs it.'
    case 'accepted':
      return `Its rule was accepted${day}.`
    case 'adopted':
      return 'Its rule is older than the access file.'
    default:
      // `policy allow` and a person who types a line store no date.
      return date === undefined ? `Allowed by a line of ${accessFile}.` : `Allowed${day}.`
  }
}
