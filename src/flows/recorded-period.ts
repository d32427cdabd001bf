/** The period and the directions that a set of flows covers. */
import { pluralize } from '#base/text'
import type { Period } from './directory'
import type { Direction } from './flow'
import { microsPerSecond, printWithoutZone } from './instant'
import type { ObservedFlow } from './observed-flow'

export type RecordedPeriod = {
  period: Period | undefined
  readonly directions: Set<Direction>
  /** Every flow is from Hubble and has the verdict AUDIT. */
  hasOnlyAudits: boolean
}

export function createRecordedPeriod(): RecordedPeriod {
  return { period: undefined, directions: new Set(), hasOnlyAudits: false }
}

export function extendRecordedPeriod(recorded: RecordedPeriod, flows: readonly ObservedFlow[]): void {
  if (flows.length === 0) return
  recorded.hasOnlyAudits =
    (recorded.period === undefined || recorded.hasOnlyAudits) &&
    flows.every(({ decision, isFromCilium }) => isFromCilium === true && decision === 'AUDIT')
  let { from, until } = recorded.period ?? { from: Number.POSITIVE_INFINITY, until: Number.NEGATIVE_INFINITY }
  for (const { firstSeen, lastSeen, direction } of flows) {
    from = Math.min(from, firstSeen)
    until = Math.max(until, lastSeen)
    recorded.directions.add(direction)
  }
  recorded.period = { from, until }
}

/** Such as `2026-12-20 06:00 to 2026-12-20 06:10 UTC (10 minutes)`. */
export function printPeriod(period: Period): string {
  return `${printTimes(period)} (${printLength(period)})`
}

export function printTimes(period: Period): string {
  const [from, until] = [period.from, period.until].map((time) => printWithoutZone(time).slice(0, 16).replace('T', ' '))
  return `${from} to ${until} UTC`
}

export function printLength({ from, until }: Period): string {
  const minutes = Math.floor((until - from) / microsPerSecond / 60)
  if (minutes < 1) return 'less than a minute'
  if (minutes < 120) return pluralize(minutes, 'minute')
  return minutes < 48 * 60 ? pluralize(Math.floor(minutes / 60), 'hour') : pluralize(Math.floor(minutes / 1440), 'day')
}

/** A warning if the flows look like a filtered export. */
export function describeOneDirection({ directions }: RecordedPeriod): string | undefined {
  if (directions.size !== 1) return undefined
  return directions.has('INGRESS')
    ? 'only ingress flows were recorded, so the egress of the workloads, including DNS, is mostly unknown'
    : 'only egress flows were recorded, so clients whose own flows are missing are unknown'
}
