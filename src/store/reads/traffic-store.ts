/** The part of the store that the map and the timeline read. */
import type { FlowFilter } from '#flows/filter'
import type { Instant } from '#flows/instant'
import type { TrafficSum } from '#query/map/observed-map'

export type TrafficFilter = Required<FlowFilter>
export type TrafficSums = {
  readonly sums: readonly TrafficSum[]
  readonly isTruncated: boolean
  /** Set if flows that arrived after this time are not included yet. */
  readonly asOf: Instant | undefined
}
export type TrafficHour = { readonly hour: Instant; readonly connections: number; readonly dropped: number }

export type TrafficReads = {
  /** Dropped traffic first, then the busiest. */
  readonly sums: (filter: TrafficFilter, limit: number) => Promise<TrafficSums>
  readonly hours: (filter: TrafficFilter) => Promise<readonly TrafficHour[]>
}
