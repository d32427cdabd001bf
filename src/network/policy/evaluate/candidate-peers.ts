/** An index of the address blocks of a rule, which skips those that cannot match an endpoint. */

import { getOrAdd } from '#base/get-or-add'
import { addToGroup } from '#base/group-by'
import type { Ip } from '#base/ip'
import { memoize } from '#base/memoize'
import { prefixOf } from '#base/prefix'
import type { PeerMatch } from '#network/policy/rules/policy-rule'

/** Fewer peers than this are scanned, because an index would not be faster. */
const minIndexedPeers = 32

/**
 * Returns the places of the peers that may match an endpoint with this IP, in order, or undefined if all may.
 * In every engine, a block matches an endpoint that has an IP only if it contains that IP.
 */
export function candidatePeers(peers: readonly PeerMatch[], ip: Ip | undefined): readonly number[] | undefined {
  if (ip === undefined || peers.length < minIndexedPeers) return undefined
  const { others, byLength } = indexBlocks(peers)
  const found = [...others]
  for (const [length, byNetwork] of byLength[ip.family]) found.push(...(byNetwork.get(networkOf(ip, length)) ?? []))
  return found.sort((a, b) => a - b)
}

type BlocksByLength = Map<number, Map<string, number[]>>

const indexBlocks = memoize((peers: readonly PeerMatch[]) => {
  const others: number[] = []
  const byLength: Record<Ip['family'], BlocksByLength> = { ipv4: new Map(), ipv6: new Map() }
  for (const [place, peer] of peers.entries()) {
    if (peer.kind !== 'addresses') {
      others.push(place)
      continue
    }
    const { ip, length } = peer.cidr
    const byNetwork = getOrAdd(byLength[ip.family], length, () => new Map<string, number[]>())
    addToGroup(byNetwork, networkOf(ip, length), place)
  }
  return { others, byLength }
})

function networkOf(ip: Ip, length: number): string {
  return prefixOf(ip, length).ip.words.join()
}
