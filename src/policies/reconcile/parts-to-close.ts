/** Chooses the edits that close an item, and leave the rest of a range open. */

import { type Ip, parseIp, printIp } from '#base/ip'
import { addressBitsOf, containsIp, hostPrefix, type Prefix } from '#base/prefix'
import { isOneAddress } from '#policies/access/index-access'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import type { Item, RulePart } from '#policies/items/item'
import { addressRangeOf } from '#policies/items/rule-parts'
import { addressesAt, isAboutExactPeers } from '#policies/items/withdrawn-access'
import { type Need, type Side, sides } from '#policies/needs/need'

/** With `except`, the part stays, and loses only these addresses. */
export type ClosedPart = RulePart & { readonly except?: readonly Prefix[] }

export function partsToClose(assessment: ClusterAssessment, item: Item): readonly ClosedPart[] {
  if (!isAboutExactPeers(item)) return item.parts
  const addresses = item.connections.flatMap((need) => sides.flatMap((side) => exceptionsFor(assessment, need, side)))
  const distinct = [...new Map(addresses.map((ip) => [printIp(ip), ip])).values()]
  return item.parts.map((part) => {
    const ranges = rangesOf(part)
    const inside = distinct.filter((ip) => ranges.some((range) => containsIp(range, ip)))
    return inside.length === 0 ? part : { ...part, except: inside.map(hostPrefix) }
  })
}

/**
 * Returns the addresses that a range must leave out to block one end.
 * A name has none, because an exception would end when the name moves. The objects show when a node or the API server moves.
 */
function exceptionsFor(assessment: ClusterAssessment, need: Need, side: Side): readonly Ip[] {
  const { owner, key, kind } = need[side]
  const ip = owner === undefined ? parseIp(key) : undefined
  if (ip !== undefined) return [ip]
  if (kind !== 'moving') return []
  return addressesAt(assessment, need, side)
    .filter(isOneAddress)
    .map(({ cidr }) => cidr.ip)
}

/** The ranges of a peer that has several addresses, and that can have an `except` list. Older Cilium versions compile it to many. */
function rangesOf({ policy, path }: RulePart): readonly Prefix[] {
  if (!/\.(?:from|to|fromCIDRSet|toCIDRSet)\[\d+\](?:\.\w+)*$/.test(path)) return []
  const peers = policy.rules.flatMap((rule) => (rule.peers === 'any' ? [] : rule.peers))
  return peers
    .flatMap((peer) => (peer.path === path && addressRangeOf(peer)) || [])
    .filter(({ ip, length }) => length < addressBitsOf(ip.family))
}
