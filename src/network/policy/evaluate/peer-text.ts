/** A canonical key for a peer. Peers with equal keys match the same endpoints. */

import { memoize } from '#base/memoize'
import type { PeerMatch } from '#network/policy/rules/policy-rule'

/**
 * A key that is equal for peers that match the same endpoints. It omits the field path, and an engine-specific peer
 * supplies its own.
 */
export const textOfPeer = memoize((peer: PeerMatch): string => {
  if (peer.kind === 'own') return `own ${peer.text}`
  const { path: _, ...rest } = peer
  return JSON.stringify(rest)
})
