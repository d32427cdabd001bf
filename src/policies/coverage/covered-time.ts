/** The time that a Hubble export covers, which can be far less than the span of its timestamps. */
import { compareText, joinWithLimit } from '#base/text'
import type { Period } from '#flows/directory'
import { silencesIn } from '#flows/export-coverage'
import { microsPerSecond } from '#flows/instant'
import { printLength, printPeriod, printTimes } from '#flows/recorded-period'
import { microsWithin } from './coverage-gap'
import type { Coverage } from './measure-coverage'

/** The node is empty if the export does not name it. */
export type CoveredTime = { readonly node: string; readonly seconds: number }

/** The least covered node comes first. Undefined for other flows than Hubble's. */
export function coveredTimeOf({ exported }: Coverage, period: Period | undefined): readonly CoveredTime[] | undefined {
  if (exported === undefined || period === undefined) return undefined
  const times = [...exported.nodes].map(([node, periods]) => {
    const holes = exported.holes.filter((hole) => hole.node === node)
    const silence = microsWithin(period, [...silencesIn(period, periods), ...holes])
    const covered = Math.min(period.until - period.from - silence, exported.samples.get(node) ?? Infinity)
    return { node, seconds: Math.floor(covered / microsPerSecond) }
  })
  return times.sort((a, b) => a.seconds - b.seconds || compareText(a.node, b.node))
}

/** As much of the period as the best node covers. */
export function coveredPart(period: Period, covered: readonly CoveredTime[] | undefined): Period {
  const seconds = covered?.at(-1)?.seconds
  return seconds === undefined ? period : { from: 0, until: seconds * microsPerSecond }
}

/** Such as `2026-12-01 10:00 to 2026-12-09 10:00 UTC, of which the export covers 3 hours on n1 and 8 days on n2`. */
export function printCoveredPeriod(period: Period, covered: readonly CoveredTime[] | undefined): string {
  const [least] = covered ?? []
  if (least === undefined || (least.seconds + 1) * microsPerSecond > period.until - period.from)
    return printPeriod(period)
  const texts = (covered ?? []).map(
    (one) => `${printLength(coveredPart(period, [one]))}${one.node && ` on ${one.node}`}`,
  )
  if (texts.length > 3) texts.splice(2, texts.length, `no less on ${texts.length - 2} other nodes`)
  return `${printTimes(period)}, of which the export covers ${joinWithLimit(texts, 3)}`
}
