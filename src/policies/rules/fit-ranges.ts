/** Adapts the wide rules of a NetworkPolicy to the cluster's own addresses, and to what its plugin does with `except` and IPv6. */

import { containsPrefix, type Prefix } from '#base/prefix'
import { subtractPrefixes } from '#base/subtract-prefixes'
import type { IpBlockPeer } from '#objects/model/network-policy'
import type { AddressBlock } from '#policies/access/access'
import { blocksOfWorld } from './draft-access'
import type { RulePeer } from './rule-draft'
import type { WorkloadRuleDrafts } from './workload-drafts'

export type RangeOptions = {
  /** The ranges of the pods, Services and nodes. They are not part of the internet, even if they are global. */
  readonly ownRanges?: readonly Prefix[] | undefined
  readonly lacksIpv6?: boolean | undefined
  readonly sharesExcepts?: boolean | undefined
}

export function fitRanges({ ingress, egress }: WorkloadRuleDrafts, options: RangeOptions): void {
  for (const drafts of [ingress, egress])
    for (const [key, draft] of drafts) drafts.set(key, { ...draft, peer: fitPeer(draft.peer, options) })
}

function fitPeer(peer: RulePeer, { ownRanges = [], sharesExcepts, lacksIpv6 }: RangeOptions): RulePeer {
  if (peer.kind !== 'ranges' && peer.kind !== 'world') return peer
  const given =
    peer.kind === 'ranges'
      ? peer.blocks
      : blocksOfWorld(peer).map((block): IpBlockPeer => ({ ...block, kind: 'ipBlock', path: '' }))
  const isPublicOnly = peer.kind === 'ranges' || peer.isPublicOnly
  const supported = lacksIpv6 ? given.filter(({ cidr }) => cidr.ip.family === 'ipv4') : given
  // A rule without any peer would admit everyone.
  const blocks = (supported.length > 0 ? supported : given).map((block) =>
    isPublicOnly && block.cidr.length === 0 ? excepting(block, ownRanges) : block,
  )
  return { kind: 'ranges', blocks: sharesExcepts ? blocks.flatMap(withoutExcept) : blocks }
}

/** Returns the block with an exception for each of these ranges that it has. */
export function excepting<Block extends AddressBlock>(block: Block, ranges: readonly Prefix[]): Block {
  const except = [...block.except]
  for (const range of ranges.toSorted((a, b) => a.length - b.length))
    if (range.length > 0 && containsPrefix(block.cidr, range) && !except.some((one) => containsPrefix(one, range)))
      except.push(range)
  return { ...block, except }
}

function withoutExcept(block: IpBlockPeer): readonly IpBlockPeer[] {
  return subtractPrefixes(block.cidr, block.except).map((cidr) => ({ ...block, cidr, except: [] }))
}
