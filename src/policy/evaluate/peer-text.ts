/** A canonical key for a peer. Peers with equal keys match the same endpoints. */
import type { PeerMatch } from '#policy/rules/policy-rule'

/** Omits the field path. An engine-specific peer supplies its own key. */
export function textOfPeer(peer: PeerMatch): string {
  if (peer.kind === 'own') return `own ${peer.text}`
  const { path: _, ...rest } = peer
  return JSON.stringify(rest)
}
