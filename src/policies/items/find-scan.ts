/** Finds a scan among the needs of one client: many failed attempts, or one short visit to each of many new servers. */

import { memoize } from '#base/memoize'
import { microsPerSecond } from '#flows/instant'
import type { Assessed } from '#policies/assessment/namespace-view'
import { countUse } from '#policies/needs/count-use'
import { hasOnlyFailed, isDeclared, type Need } from '#policies/needs/need'
import { countQuietDays } from '#policies/needs/routine'
import { isUnexplained } from './irregularity'

const scanMicros = 3600 * microsPerSecond
const minFailed = 10

/** Blocking a sweep cuts connections that worked, so a rare report that reads several services must not look like one. */
const sweep = { minServers: 5, minNamespaces: 3, minQuietDays: 2, maxConnections: 10, maxBytes: 100_000 }

/** Returns the needs of the scan, or none. */
export function findScan(view: Assessed, needs: readonly Need[]): readonly Need[] {
  if (needs.length < sweep.minServers) return []
  const start = startOfBurst(needs.filter(hasOnlyFailed), minFailed)
  if (start === undefined) return findSweep(view, needs)
  return needs.filter((need) => !isDeclared(need) && (hasOnlyFailed(need) || isWithinBurst(need, start)))
}

/** An intruder can come back on the next day to use what a scan has found. */
const aftermathMicros = 36 * 3600 * microsPerSecond

/** True if the needs are the scanner's, and all began shortly before its scan or soon after that. */
export function beganWithScan(scan: readonly [Need, ...Need[]], needs: readonly Need[]): boolean {
  if (!needs.every(({ source }) => source.key === scan[0].source.key)) return false
  const start = startOfScan(scan)
  const firstSeen = countUse(needs)?.firstSeen
  return firstSeen !== undefined && firstSeen > start - scanMicros && firstSeen < start + aftermathMicros
}

/** A scan also has the client's earlier failures, so its first attempt need not be its start. */
const startOfScan = memoize(
  (scan: readonly Need[]): number => startOfBurst(scan, sweep.minServers) ?? countUse(scan)?.firstSeen ?? 0,
)

/**
 * Returns the short visits that reach many servers and namespaces in one burst.
 * In an open cluster, an informed intruder finds only open ports.
 */
function findSweep(view: Assessed, needs: readonly Need[]): readonly Need[] {
  const visits = needs.filter((need) => isShortVisit(view, need))
  const start = startOfBurst(visits, sweep.minServers)
  const swept = start === undefined ? [] : visits.filter((need) => isWithinBurst(need, start))
  const namespaces = new Set(swept.map(({ target }) => target.owner?.namespace))
  return swept.length >= sweep.minServers && namespaces.size >= sweep.minNamespaces ? swept : []
}

function isShortVisit(view: Assessed, need: Need): boolean {
  const use = need.source.owner && need.target.owner && countUse([need])
  if (use === undefined || use.count > sweep.maxConnections || use.bytes > sweep.maxBytes) return false
  return isUnexplained(view, need) && countQuietDays(view, need) >= sweep.minQuietDays
}

/** The first time from which `count` of the needs began within the time of a scan. */
function startOfBurst(needs: readonly Need[], count: number): number | undefined {
  const starts = needs.map((need) => countUse([need])?.firstSeen ?? 0).sort((a, b) => a - b)
  return starts.find((time, place) => (starts[place + count - 1] ?? Number.POSITIVE_INFINITY) - time < scanMicros)
}

function isWithinBurst(need: Need, start: number): boolean {
  const use = countUse([need])
  return use !== undefined && [use.firstSeen, use.lastSeen].every((time) => Math.abs(time - start) < scanMicros)
}
