/** Repeats a connection with a peer that was not recorded. */

import type { PeerIdentity } from '#flows/identify-peer'
import { placesOfIdentity } from './declared-needs'
import type { Need, Use, UsePeer } from './need'
import type { NeedSources } from './recorded-needs'

/** The same connection with another peer. */
export function usesAt(sources: NeedSources, { source, uses: [use] }: Need, identity: PeerIdentity): readonly Use[] {
  if (use === undefined) return []
  const isEgress = source.owner !== undefined
  const { protocol, port } = use.pair
  const peer: UsePeer = { kind: 'recorded', identity, at: { protocol, port, isEgress } }
  return placesOfIdentity(sources, identity, use.pair).map(({ endpoint }) => ({
    pair: { ...use.pair, [isEgress ? 'target' : 'source']: endpoint },
    lastSeen: Number.POSITIVE_INFINITY,
    peer,
  }))
}
