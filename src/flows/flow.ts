/** Flow types. A flow is a connection recorded on a node, with the identity of each end at that time. */
import type { CapturedFields } from './flow-detail'
import type { FlowSum } from './flow-sum'
import type { Instant } from './instant'
import type { Labels, PeerKind, RejectionReason, Workload } from './ip-owner'

/** Relative to the pod at which the flow was recorded. */
export type Direction = 'INGRESS' | 'EGRESS'

/** A flow as an agent sends it. Only the peer's address is trusted; the broker resolves its identity. */
export type IncomingFlow = CapturedFields & {
  /** A UUID chosen by the sender. The broker generates one if it is absent or invalid. */
  readonly id?: string
  readonly pod: {
    readonly namespace: string | null
    readonly name: string
    readonly uid?: string | null
    /** Any string. IP addresses are stored in canonical form. */
    readonly address: string | null
  }
  readonly direction: Direction
  readonly protocol: string
  /** Zero or null when the sender gave no port. */
  readonly ownPort: number | null
  readonly peerAddress: string | null
  readonly peerPort: number | null
  readonly decision: string
  readonly time: Instant
  readonly hits?: number
}

/** The resolved peer of a flow. The broker stores all of its fields together, and never changes them. */
export type Peer = {
  readonly kind: PeerKind
  readonly namespace: string
  readonly name: string
  readonly uid: string | null
  readonly workload: Workload | null
  /** Labels that survive a rollout, kept so that policies can be generated after the pod's record is deleted. */
  readonly labels: Labels | null
  readonly resolvedAt: Instant
}

/** The result of peer resolution. Rows stored by an older version have null instead. */
export type PeerResolutionOutcome =
  | { readonly kind: 'resolved' }
  | {
      readonly kind: 'rejected'
      readonly reason: RejectionReason
      readonly nearest: { readonly kind: PeerKind; readonly namespace: string; readonly name: string }
    }
  | { readonly kind: 'never-held' }

/** The class of an address that has no known owner. */
export type AddressClass = 'internet' | 'private' | 'not-an-address'

/** One stored row, which aggregates all observations of a flow key on one UTC day. */
export type StoredFlow = CapturedFields & {
  readonly id: string
  /** The UTC day of the flow, such as `2026-07-23`. */
  readonly day: string
  /** The days with traffic, if the row adds up several. */
  readonly days?: readonly string[]
  /** The bytes by UTC date, if the row adds up several days of a call to a server outside the cluster. */
  readonly dailyBytes?: Readonly<Record<string, number>>
  readonly sum?: FlowSum
  readonly firstSeen: Instant
  readonly lastSeen: Instant
  readonly hits: number
  readonly pod: {
    readonly namespace: string | null
    readonly name: string
    readonly uid: string | null
    readonly address: string | null
    readonly workload: Workload | null
    readonly labels: Labels | null
  }
  readonly direction: Direction
  readonly protocol: string
  readonly ownPort: number | null
  readonly peerAddress: string | null
  readonly peerPort: number | null
  readonly decision: string
  readonly peer: Peer | null
  readonly outcome: PeerResolutionOutcome | null
  /**
   * Set if no peer was stored: the IP's owner at the flow's time, which was reported only after the late resolution job
   * had finished.
   */
  readonly inferredPeer?: Peer
}

/** A rejected row of a batch, with its index and the invalid field. */
export type BadRow = { readonly index: number; readonly field: string; readonly message: string }
