/** The denied addresses that the rule of an allowed `internet` leaves out. */

import { type Ip, parseIp, printIp } from '#base/ip'
import { classifyAddress } from '#flows/address'
import { type Need, workloadEnd } from '#policies/needs/need'
import type { Pattern } from '#policies/patterns/pattern'
import { ownersOfEnd } from '#policies/patterns/pattern-scope'
import { portsOfPattern, subtractPorts } from '#policies/patterns/port-sets'
import { portsOfNeed } from './pattern-of-need'
import { type Deciding, hasEndAt } from './stored-ends'

/**
 * Returns the public addresses that the user has denied to the pattern's client on the pattern's port.
 * A pattern for several workloads or ports has none, because an exception would close more than was denied.
 */
export function addressesLeftOutOf(deciding: Deciding, pattern: Pattern): readonly Ip[] {
  const { client, server } = pattern
  if (client.kind !== 'workload' || server.kind !== 'internet') return []
  const [owner, other] = ownersOfEnd(deciding.inventory, client)
  if (owner === undefined || other !== undefined) return []
  const denials = deciding.decisions.denials
    .filter(({ target }) => classifyAddress(target) === 'internet')
    .filter((denial) => hasEndAt(deciding, denial, 'source', workloadEnd(owner)))
    .filter((denial) => {
      const ports = portsOfNeed(denial)
      return (
        ports !== undefined && subtractPorts(portsOfPattern(pattern), portsOfPattern({ ...pattern, ports })).size === 0
      )
    })
  return [...new Set(denials.map(({ target }) => target))].sort().flatMap((address) => parseIp(address) ?? [])
}

export function leavesOutNeed(deciding: Deciding, pattern: Pattern, { target }: Need): boolean {
  return addressesLeftOutOf(deciding, pattern).map(printIp).includes(target.key)
}
