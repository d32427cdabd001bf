/** The peers that a rule can have had before someone added exceptions to its address blocks. */

import { printIp } from '#base/ip'
import type { Prefix } from '#base/prefix'
import { classifyAddress } from '#flows/address'
import type { PeerMatch } from '#network/policy/rules/policy-rule'

/** The number of runs grows with the square of a list's length. */
const maxSearchedExceptions = 48

/**
 * Returns copies of the peers that each lack some exceptions, and so admit everything that the peers admit.
 * A copy lacks adjacent exceptions, or public ones with only private ones between them.
 */
export function formerPeersOf(peers: readonly PeerMatch[]): readonly (readonly PeerMatch[])[] {
  const all = peers.flatMap((peer) => (peer.kind === 'addresses' ? peer.except : []))
  const ofInternet = all.filter(({ ip }) => classifyAddress(printIp(ip)) === 'internet')
  return [ofInternet, all]
    .flatMap(runsOf)
    .map((added) =>
      peers.map((peer) =>
        peer.kind === 'addresses' ? { ...peer, except: peer.except.filter((one) => !added.includes(one)) } : peer,
      ),
    )
}

/** Returns each run of adjacent exceptions, or only the whole list if it is long. */
function runsOf(list: readonly Prefix[]): readonly (readonly Prefix[])[] {
  if (list.length > maxSearchedExceptions) return [list]
  return [...list.keys()].flatMap((last) => Array.from({ length: last + 1 }, (_, first) => list.slice(first, last + 1)))
}
