/** A failed connection that agents recorded, with what its destination saw. */
import type { FailureKind } from './assess-health'
import type { DependencyHealth } from './dependency-health'
import type { FlowFailure } from './flow-detail'

/** `past`: the failures have ended, or the client is gone. */
export const failureCauses = [
  'policy',
  'node',
  'no-endpoints',
  'not-listening',
  'refuses-some',
  'lost-between-nodes',
  'reply-lost',
  'no-reply',
  'no-response',
  'slow-backend',
  'idle-reset',
  'deleted-pod',
  'mtu',
  'stalled',
  'packet-loss',
  'loss-at-pod',
  'snat-ports',
  'pinned-load',
  'rollout',
  'unresolved',
  'unknown-name',
  'outside',
  'past',
  'unknown',
] as const

export type FailureCause = (typeof failureCauses)[number]

export type RecordedFailure = {
  /** The client pod as `NAMESPACE/NAME`. Absent if the client is not a known pod. */
  readonly pod?: string
  readonly source: string
  /** The address that the client connected to. */
  readonly destination: string
  readonly port: number
  readonly protocol: string
  /** `IP:PORT` after DNAT. */
  readonly backend?: string
  /** How the connection failed. `pinned` is no failure: one backend gets nearly all traffic of a Service. */
  readonly failure: FailureKind | 'pinned'
  /** The policy rule that the enforcing program named. */
  readonly rule?: string
  /** Failures of this flow on its UTC day. */
  readonly count: number
  readonly lastSeen: string
  /** What the destination pod recorded. `absent` means that its traffic is captured and the connection never arrived. */
  readonly arrival: FlowFailure | 'answered' | 'absent' | 'unknown'
  /** The failures have ended. */
  readonly isRecovered: boolean
  /** The name that the client resolved to the destination, or failed to resolve. */
  readonly name?: string
  /** The deleted pod that last had the destination address, as `NAMESPACE/NAME`. */
  readonly formerPod?: string
  /** The client is the destination pod's node, which sends its probes. */
  readonly isFromOwnNode?: boolean
  /** Of all connections from the client's workload to this destination. Absent once their time slots have expired. */
  readonly health?: DependencyHealth
}
