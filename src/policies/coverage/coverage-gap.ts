/** The gaps in the record of a workload, and which of them are too large a share of its time. */
import type { Period } from '#flows/directory'
import { type Instant, microsPerSecond } from '#flows/instant'

export type CoverageGap = {
  readonly reason: string
  /** Zero if the start is unknown. */
  readonly from: Instant
  /** Absent while the gap is open. */
  readonly until?: Instant
  /** Set for a condition that is not a period, such as a bypassed capture. Its `from` is zero. */
  readonly isStanding?: true
  /** Set if some packets bypass the agent's hook, so that inbound UDP without a reply can be missing. */
  readonly isUnansweredUdp?: true
  /** Set if the gap concerns every pod of this node. */
  readonly node?: string
}

/** `lostMicros` is the workload's time that a closed gap stands for, if that differs from its length. */
export type MeasuredGap = CoverageGap & { readonly lostMicros?: number }

export type GapScale = {
  /** The reviewed part of the record. */
  readonly window: Period
  /** For how long the workload ran in it. */
  readonly runMicros: number
  /** The latest start of a pod that was captured, or zero. */
  readonly lastStart: Instant
}

const toleratedShare = 0.01
/** An agent needs up to this long to pull its image and start, on a new node or in an upgrade. */
const agentStartMicros = 600 * microsPerSecond
/** Events that were lost at one instant were those of some time before it. */
export const minLossMicros = 60 * microsPerSecond

export function standingGap(reason: string): CoverageGap {
  return { reason, from: 0, isStanding: true }
}

/**
 * Returns the gaps that make the record incomplete.
 * It tolerates the shortest closed gaps up to a share of the workload's time, so that a long outage does not
 * make the next upgrade count.
 * An open gap counts as soon as the start of an agent no longer explains it.
 */
export function gapsThatCount(gaps: readonly MeasuredGap[], scale: GapScale): readonly CoverageGap[] {
  const { window, runMicros } = scale
  const graceMicros = Math.min(agentStartMicros, toleratedShare * (window.until - window.from))
  const counted: CoverageGap[] = []
  const closed: { readonly gap: CoverageGap; readonly micros: number }[] = []
  // The replicas on one node have the same gaps.
  for (const { lostMicros, ...gap } of new Map(gaps.map((one) => [`${one.from} ${one.reason}`, one])).values()) {
    const { from, until } = gap
    if (until === undefined) {
      if (window.until - from >= graceMicros) counted.push(gap)
    } else if (until >= window.from && !isRecordedAgain({ from, until }, scale))
      closed.push({ gap, micros: lostMicros ?? until - from })
  }
  // One upgrade can be most of the time of a short job.
  let spareMicros = Math.max(graceMicros, toleratedShare * runMicros)
  for (const { gap, micros } of closed.sort((a, b) => a.micros - b.micros || a.gap.from - b.gap.from)) {
    spareMicros -= micros
    if (spareMicros < 0) counted.push(gap)
  }
  return counted.sort((a, b) => a.from - b.from)
}

/** True if the record after a gap makes up for it: it has a start of the workload, and is at least as long as the gap. */
function isRecordedAgain({ from, until }: Period, { window, lastStart }: GapScale): boolean {
  return lastStart >= until && window.until - until >= until - from
}

/** The length of the parts of disjoint periods that are within `whole`. */
export function microsWithin(whole: Period, periods: readonly Period[]): number {
  return periods.reduce(
    (sum, { from, until }) => sum + Math.max(0, Math.min(until, whole.until) - Math.max(from, whole.from)),
    0,
  )
}
