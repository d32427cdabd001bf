/** Recognizes a rule that writes "nearly every address" as many ranges, because it must avoid `except`. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { addressBitsOf } from '#base/prefix'
import type { PeerMatch, PolicyRule } from './policy-rule'

/** The ranges of a rule that together are more than half of their IP family. Single addresses are not among them. */
export const coveringPeers = memoize(({ peers }: PolicyRule): ReadonlySet<PeerMatch> => {
  const ranges = (peers === 'any' ? [] : peers).flatMap((peer) =>
    peer.kind === 'addresses' && peer.cidr.length < addressBitsOf(peer.cidr.ip.family) ? peer : [],
  )
  const covering = [...groupBy(ranges, ({ cidr }) => cidr.ip.family).values()].flatMap((same) => {
    const share = same.reduce((sum, { cidr }) => sum + 2 ** -cidr.length, 0)
    return share > 0.5 && same.every(({ cidr }) => cidr.length > 0) ? same : []
  })
  return new Set(covering)
})
