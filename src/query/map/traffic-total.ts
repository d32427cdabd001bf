/** The flows that the store has summed by workload, peer and port. */

import type { HealthState } from '#flows/assess-health'
import type { DependencyHealth } from '#flows/dependency-health'
import type { FlowDetail } from '#flows/flow-detail'
import type { FlowSignals } from '#flows/flow-signals'
import type { Instant } from '#flows/instant'
import type { EdgeEndpoint } from '#wire/edge-record'

export type TrafficEndpoint = EdgeEndpoint

export type TrafficTotal = {
  readonly own: TrafficEndpoint
  readonly peer: TrafficEndpoint
  readonly ownAddresses: readonly string[]
  readonly peerAddresses: readonly string[]
  readonly isIngress: boolean
  readonly protocol: string
  readonly port: number
  readonly isDropped: boolean
  readonly connections: number
  readonly bytes: number | null
  readonly detail: Omit<FlowDetail, 'node'> | null
  readonly firstSeen: Instant | null
  readonly lastSeen: Instant | null
  /** Set if the counts were estimated by scaling a whole day's counts to the time range. */
  readonly isEstimate?: boolean
  /** Set on a failure by `correlateFailures`. A recent one has `health` too. */
  readonly state?: HealthState | undefined
  readonly health?: DependencyHealth
  /** The connections failed after they opened, so another total counts them too. */
  readonly isOpened?: boolean
  /** Set only on the totals that listeners receive. */
  readonly signals?: FlowSignals
}
