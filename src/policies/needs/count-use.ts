/** Adds up the traffic of needs. */

import { microsPerSecond } from '#flows/instant'
import { dayMicros, type Traffic } from '#policies/record/traffic'
import type { Need } from './need'

/** `count` includes the `failed` attempts. */
export type UseCounts = Pick<Traffic, 'firstSeen' | 'lastSeen' | 'bytes' | 'days'> & {
  readonly count: number
  readonly failed: number
}

/** Adds up the traffic of the needs, if they have any. Both ends can record a connection, so the larger count applies. */
export function countUse(needs: readonly Pick<Need, 'facts'>[]): UseCounts | undefined {
  // The flows to a Service belong to the need of each backend.
  const facts = new Set<Traffic>()
  for (const need of needs) for (const fact of need.facts) facts.add(fact)
  if (facts.size === 0) return undefined
  const atClient = { count: 0, failed: 0, bytes: 0 }
  const atServer = { ...atClient }
  const days = new Set<number>()
  let firstSeen = Number.POSITIVE_INFINITY
  let lastSeen = 0
  for (const fact of facts) {
    const sums = fact.isEgress ? atClient : atServer
    // The connection can have been counted before the record begins.
    sums.count += fact.hits || Number(fact.wasOpen === true)
    sums.failed += fact.isAllowed ? 0 : fact.hits
    sums.bytes += fact.bytes
    firstSeen = Math.min(firstSeen, fact.firstSeen)
    lastSeen = Math.max(lastSeen, fact.lastSeen)
    for (const day of fact.days) days.add(day)
  }
  return {
    count: Math.max(atClient.count, atServer.count),
    failed: Math.max(atClient.failed, atServer.failed),
    bytes: Math.max(atClient.bytes, atServer.bytes),
    firstSeen,
    lastSeen,
    days,
  }
}

/** Like `countUse`, without the attempts that failed. */
export function countSuccesses(needs: readonly Pick<Need, 'facts'>[]): ReturnType<typeof countUse> {
  return countUse(needs.map(({ facts }) => ({ facts: facts.filter(({ isAllowed }) => isAllowed) })))
}

const minRecoveryMicros = 20 * microsPerSecond

/**
 * True if most attempts have failed, and the connection has not recovered.
 * A client retries quickly while its server starts, and then keeps one connection open.
 * So failures do not count once it has worked for clearly longer than the usual pause between them.
 */
export function mostlyFails(needs: readonly Pick<Need, 'facts'>[]): boolean {
  const use = countUse(needs)
  if (use === undefined || use.failed * 2 <= use.count || needs.every(waitsForListener)) return false
  const failures = countUse(needs.map(({ facts }) => ({ facts: facts.filter(({ isAllowed }) => !isAllowed) }))) ?? use
  const pause = (failures.lastSeen - failures.firstSeen) / failures.count
  return use.lastSeen - failures.lastSeen < Math.max(minRecoveryMicros, 3 * pause)
}

/** True if the server itself refused each failed attempt, and the client got through afterwards, as when it polls a new pod. */
function waitsForListener({ facts }: Pick<Need, 'facts'>): boolean {
  const successes = countSuccesses([{ facts }])
  if (successes === undefined) return false
  return facts.every(
    ({ isAllowed, mayBeDenied, lastSeen, days }) =>
      isAllowed ||
      (!mayBeDenied && lastSeen <= successes.lastSeen && [...days].every((day) => successes.days.has(day))),
  )
}

/** A call is regular if it came on this many days, over at least a week. */
export const minRegularDays = 4

export function isRegular({ days, firstSeen, lastSeen }: UseCounts): boolean {
  return days.size >= minRegularDays && lastSeen - firstSeen >= 7 * dayMicros
}

/** The most days from one day with traffic to the next. */
export function longestPause(days: ReadonlySet<number>): number {
  const sorted = [...days].sort((a, b) => a - b)
  return Math.max(1, ...sorted.slice(1).map((day, at) => day - (sorted[at] ?? day)))
}
