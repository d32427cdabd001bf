/** The connections that keep their rule while their owner is asked about them. */

import { memoize } from '#base/memoize'
import type { Instant } from '#flows/instant'
import { type Need, needTitle } from '#policies/needs/need'
import { type Decisions, titleOfDecision, type Wait } from './decisions'

/** After this many days without an answer, a waiting connection fails the review. */
export const waitDays = 30

/** Returns the line under which a need waits. */
export function waitOf(decisions: Decisions, need: Need): Wait | undefined {
  return decisions.waits.length === 0 ? undefined : waitsByConnection(decisions).get(needTitle(need))
}

const waitsByConnection = memoize(({ waits }: Decisions) => new Map(waits.map((wait) => [titleOfDecision(wait), wait])))

/** The time by which a wait is dated: the clock, or the end of the record if that is later. */
export function presentTimeOf({
  clock = 0,
  now,
}: {
  readonly clock: Instant | undefined
  readonly now: Instant
}): Instant {
  return Math.max(clock, now)
}
