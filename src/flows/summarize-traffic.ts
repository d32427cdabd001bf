/** The traffic of some dependencies over time and for each backend. */
import { groupBy } from '#base/group-by'
import { countOf, isHandshakeFailure, type Tally } from './assess-health'
import { type BackendHealth, type DependencyHealth, serverOf } from './dependency-health'
import type { StoredFlow } from './flow'
import { type FlowHistory, failuresOf, openedOf, wholeDayHistory } from './flow-history'
import { addSignals, type FlowSignals } from './flow-signals'
import { serverAddressOf } from './group-dependencies'
import { type Instant, microsPerSecond, printInstant } from './instant'

export type TrafficBucket = {
  readonly since: string
  readonly attempts: number
  readonly failed: number
  readonly responseMillis?: number
}

const bucketCount = 40
const minBucketMicros = 30 * microsPerSecond

export function responseMillisOf({ responses, responseMicros = 0 }: FlowSignals = {}): { responseMillis?: number } {
  return responses ? { responseMillis: Math.round(responseMicros / responses / 100) / 10 } : {}
}

/** Only a dependency that showed trouble has time slots, so the buckets start at its first slot. */
export function bucketsOf(histories: readonly FlowHistory[], end: Instant): readonly TrafficBucket[] {
  const first = histories.reduce((time, { slots }) => slots.reduce((low, one) => Math.min(low, one.last), time), end)
  if (first >= end) return []
  const width = Math.ceil((end - first) / bucketCount / minBucketMicros) * minBucketMicros
  const start = Math.floor(first / width) * width
  const indexOf = ({ last }: Pick<Tally, 'last'>): number => Math.floor((last - start) / width)
  const failures = groupBy(histories.flatMap(failuresOf), indexOf)
  const opened = groupBy(histories.flatMap(openedOf), indexOf)
  const slots = groupBy(
    histories.flatMap((one) => one.slots),
    indexOf,
  )
  return Array.from({ length: indexOf({ last: end }) + 1 }, (_, index) => {
    const failed = failures.get(index) ?? []
    const unopened = countOf(failed.filter(({ kind }) => isHandshakeFailure(kind)))
    const signals = (slots.get(index) ?? []).reduce((total, one) => addSignals(total, one.signals), {})
    return {
      since: printInstant(start + index * width),
      attempts: Math.max(countOf(failed), unopened + countOf(opened.get(index) ?? [])),
      failed: countOf(failed),
      ...responseMillisOf(signals),
    }
  })
}

/** With trouble, the counts are those of its latest run. Otherwise they are those of the flows. */
export function backendsOf(
  trouble: Pick<DependencyHealth, 'backends'> | undefined,
  flows: readonly StoredFlow[],
): readonly BackendHealth[] {
  const parts = trouble?.backends ?? backendsOfFlows(flows)
  return [...groupBy(parts, ({ address }) => address).values()]
    .map((same) => ({
      ...same[0],
      attempts: same.reduce((sum, { attempts }) => sum + attempts, 0),
      failed: same.reduce((sum, { failed }) => sum + failed, 0),
    }))
    .sort((a, b) => b.failed - a.failed || b.attempts - a.attempts)
}

function backendsOfFlows(flows: readonly StoredFlow[]): readonly BackendHealth[] {
  return [...groupBy(flows, serverAddressOf)].flatMap(([address, same]) => {
    const histories = same.map(wholeDayHistory)
    const attempts = same.reduce((sum, { hits }) => sum + hits, 0)
    const failed = countOf(histories.flatMap(failuresOf))
    return address === undefined
      ? []
      : { address, ...serverOf(same[0]), attempts, failed, ...responseMillisOf(signalsOfFlows(same)) }
  })
}

export function signalsOfFlows(flows: readonly StoredFlow[]): FlowSignals {
  return flows.reduce((total, { signals }) => addSignals(total, signals), {})
}
