/** Recovers the range of a connection's rule from the stored access, so that a later decision is about that whole rule. */

import { addressBitsOf, printPrefix } from '#base/prefix'
import type { AccessLine } from '#policies/access/access-line'
import { theInternet } from '#policies/needs/address-ranges'
import { isGuessed, type Need, outerSideOf, type Widening } from '#policies/needs/need'

/** Returns the internet or the network that these lines have in place of a name or of the API server. */
export function storedWideningOf(need: Need, lines: readonly AccessLine[]): Widening | undefined {
  const side = outerSideOf(need)
  if ((need[side].kind !== 'name' && need[side].role !== 'api-server') || isGuessed(need)) return undefined
  const ends = lines.flatMap(({ clients, servers }) => (side === 'source' ? clients : servers))
  if (ends.some(({ kind }) => kind === 'internet')) return theInternet
  const blocks = ends
    .filter((end) => end.kind === 'range')
    .filter(({ cidr }) => cidr.length < addressBitsOf(cidr.ip.family))
    .map(({ cidr, except }) => ({ kind: 'ipBlock', path: '', cidr, except }) as const)
  const text = [...new Set(blocks.map(({ cidr }) => printPrefix(cidr)))].join(' and ')
  return blocks.length === 0 ? undefined : { text, peer: { kind: 'ranges', blocks } }
}
