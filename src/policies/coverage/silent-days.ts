/** Finds the days on which a file of flows has no flow of any workload. Such a file has no other sign of an outage. */

import { parseInstant, printDay } from '#flows/instant'
import type { ObservedFlow } from '#flows/observed-flow'
import { dayMicros, dayNumberOf } from '#policies/record/traffic'
import type { CoverageGap } from './coverage-gap'

/** Days are counted from 1970. `first` and `last` leave out jobs, whose runs a record keeps for longer than other flows. */
type FlowDays = {
  readonly dates: Set<string>
  /** The last day of the longest row that begins on each day. */
  readonly spans: Map<number, number>
  first: number
  last: number
}

export function createFlowDays(): FlowDays {
  return { dates: new Set(), spans: new Map(), first: Number.POSITIVE_INFINITY, last: 0 }
}

/** A row that does not list its days can have had traffic on each of them. */
export function addFlowDays(all: FlowDays, { firstSeen, lastSeen, days, pod, peer }: ObservedFlow): void {
  const [first, last] = [dayNumberOf(firstSeen), dayNumberOf(lastSeen)]
  const addSpan = (from: number, to: number): void => {
    if ((all.spans.get(from) ?? -1) < to) all.spans.set(from, to)
  }
  addSpan(first, days === undefined ? last : first)
  addSpan(last, last)
  for (const date of days ?? []) all.dates.add(date)

  if (isJob(pod.workload?.kind) || (peer?.kind === 'pod' && isJob(peer.workload?.kind))) return
  all.first = Math.min(all.first, first)
  all.last = Math.max(all.last, last)
}

function isJob(kind: string | undefined): boolean {
  return kind === 'Job' || kind === 'CronJob'
}

export function findSilentDays({ dates, spans, first, last }: FlowDays): readonly CoverageGap[] {
  const listed = [...dates].map((date) => Math.floor((parseInstant(`${date}T00:00:00Z`) ?? 0) / dayMicros))
  const periods = [...spans, ...listed.map((day) => [day, day] as const)].sort(([a], [b]) => a - b)
  const gaps: CoverageGap[] = []
  let coveredUntil = first
  for (const [from, to] of periods) {
    if (from > coveredUntil + 1 && from <= last) gaps.push(gapOf(coveredUntil + 1, from - 1))
    coveredUntil = Math.max(coveredUntil, to)
  }
  return gaps
}

function gapOf(firstDay: number, lastDay: number): CoverageGap {
  const [from, until] = [firstDay * dayMicros, (lastDay + 1) * dayMicros]
  const days =
    firstDay === lastDay
      ? `on ${printDay(from)}`
      : `on the ${lastDay - firstDay + 1} days from ${printDay(from)} to ${printDay(lastDay * dayMicros)}`
  return { reason: `the record has no flow of any workload ${days}`, from, until }
}
