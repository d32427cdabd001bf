/** The part of a TCP flow that shows which pod got through, or failed to, and when. */

import type { Instant } from './instant'
import type { LocalEndpoint, PeerEndpoint } from './intern-endpoints'
import type { ObservedFlow } from './observed-flow'

export type PodTraffic = Pick<ObservedFlow, 'firstSeen' | 'lastSeen' | 'hits'> & {
  /** The client's pod as `NAMESPACE/NAME`, or else its address. */
  readonly client: string
  /** The server's pod in the same form, if it is known. */
  readonly server: string | undefined
  /** The node that recorded it. */
  readonly node: string | null
  readonly isFromClient: boolean
  readonly hasSucceeded: boolean
  readonly bytes: number
  /** The time of its last handshake. It is `none` if handshakes were counted and it had none, and undefined if that is unknown. */
  readonly openedAt: Instant | 'none' | undefined
  /** When the younger of its pods started, or zero. */
  readonly podStartedAt: Instant
}

export function podTrafficOf(flow: ObservedFlow, own: LocalEndpoint, { identity }: PeerEndpoint): PodTraffic {
  const { firstSeen, lastSeen, signals } = flow
  const { hits, bytes = 0 } = flow.inSum ?? flow
  const isFromClient = flow.direction === 'EGRESS'
  const peer = identity.kind === 'pod' ? identity : undefined
  const client = isFromClient ? own : peer
  const server = isFromClient ? (peer ?? flow.detail?.backend) : own
  // Only the client's node counts handshakes.
  const lacksHandshake = flow.detail?.wasOpen || (isFromClient && signals !== undefined && !signals.handshakes)
  return {
    firstSeen,
    lastSeen,
    hits,
    bytes,
    client: client ? `${client.namespace}/${client.name}` : (flow.peerAddress ?? 'an unknown client'),
    server: server && `${server.namespace}/${server.name}`,
    node: flow.detail?.node ?? own.pod?.nodeName ?? null,
    isFromClient,
    hasSucceeded: ['ALLOW', 'AUDIT'].includes(flow.decision.toUpperCase()),
    openedAt: signals?.openedAt ?? (lacksHandshake ? 'none' : undefined),
    podStartedAt: Math.max(own.pod?.startedAt ?? 0, peer?.pod?.startedAt ?? 0),
  }
}
