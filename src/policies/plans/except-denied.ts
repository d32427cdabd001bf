/** Leaves the addresses and ports that the user has denied out of a new rule for a range or the internet. */

import { type Ip, parseIp, printIp } from '#base/ip'
import type { PortRange } from '#base/port-range'
import { containsIp, hostPrefix } from '#base/prefix'
import { type Deciding, hasEndAt, type StoredConnection } from '#policies/decisions/stored-ends'
import { deniedPortsIn, type RuleEnds } from '#policies/items/check-offers'
import type { Need, Side, Widening } from '#policies/needs/need'
import type { RulePeer } from '#policies/rules/rule-draft'

export type RunDecisions = {
  /** Every need that this run allows. */
  readonly allowed: ReadonlySet<Need>
  /** The stored denials, and those of this run. */
  readonly denied: readonly StoredConnection[]
  readonly deciding: Deciding
}

/** The wide peer that replaces the end `far` of a need. A denial is for one port, so a rule for a port range gets no exception. */
export function exceptDenied(
  { peer, ports }: Widening,
  need: Need,
  far: Side,
  { allowed, denied, deciding }: RunDecisions,
): RulePeer | undefined {
  if (peer?.kind !== 'ranges' || ports !== undefined) return peer
  const near = far === 'source' ? 'target' : 'source'
  const isAtPort = ({ port, protocol }: Pick<Need, 'port' | 'protocol'>): boolean =>
    port === need.port && protocol === need.protocol
  // An allowed name can have a denied address.
  const isWanted = (address: string): boolean =>
    [...allowed].some(
      (other) => isAtPort(other) && other[near].key === need[near].key && hasAddress(other, far, address),
    )
  const titles = denied.flatMap((denial) =>
    isAtPort(denial) && hasEndAt(deciding, denial, near, need[near]) ? denial[far] : [],
  )
  const addresses = [...new Set(titles)]
    .sort()
    .flatMap((title) => parseIp(title) ?? [])
    .filter((ip) => !isWanted(printIp(ip)))
  return withoutAddresses(peer, addresses)
}

/** Returns the peer with an exception for each of these addresses that its ranges have. */
export function withoutAddresses(peer: RulePeer, addresses: readonly Ip[]): RulePeer {
  if (peer.kind !== 'ranges' || addresses.length === 0) return peer
  const blocks = peer.blocks.map((block) => {
    const inside = addresses.filter(
      (ip) => containsIp(block.cidr, ip) && !block.except.some((range) => containsIp(range, ip)),
    )
    return { ...block, except: [...block.except, ...inside.map(hostPrefix)] }
  })
  return { ...peer, blocks }
}

/** Returns the parts of a range that remain without the ports that the user has denied between the ends of a rule. */
export function withoutDeniedPorts(
  range: PortRange,
  ends: RuleEnds,
  { denied, deciding }: RunDecisions,
): readonly PortRange[] {
  const holes = deniedPortsIn(deciding, range, ends, denied)
  return [range.from - 1, ...holes]
    .map((before, at) => ({ from: before + 1, to: (holes[at] ?? range.to + 1) - 1 }))
    .filter(({ from, to }) => from <= to)
}

function hasAddress({ uses }: Need, side: Side, address: string): boolean {
  return uses.some(
    ({ pair: { [side]: end } }) => end.endpoint.kind === 'address' && printIp(end.endpoint.ip) === address,
  )
}
