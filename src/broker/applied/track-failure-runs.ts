/** Keeps the runs of failures that no applied policy explains, of connections that should work. */
import type { TrafficReads } from '#broker/store/reads/traffic-store'
import { type FailureRuns, failuresAfter, findFailureRuns, noFailureRuns } from '#flows/failure-runs'
import { dependencyKeyOf } from '#flows/group-dependencies'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { Round, Suspects } from './track-suspects'

/** A client that calls every minute or two still fails often enough in this time. */
const windowMicros = 300 * microsPerSecond
const stillDenied = Number.POSITIVE_INFINITY

export function trackFailureRuns(reads: TrafficReads): (round: Round, suspects: Suspects) => Promise<FailureRuns> {
  /** For each failing dependency that was denied: when a review first found it allowed. No object dates a deleted policy. */
  let repairedAt = new Map<string, Instant>()

  return async ({ now, screen }, { history }) => {
    const since = now - windowMicros
    const hasFailures = history.some(({ decision, lastSeen }) => decision === 'DROP' && lastSeen > since)
    const { runs, arrivals } = hasFailures
      ? findFailureRuns(await reads.histories({ since, until: now }))
      : noFailureRuns
    const isDenied = await screen(runs.map(({ flow }) => flow))
    const earlier = repairedAt
    repairedAt = new Map()
    for (const [place, { flow }] of runs.entries()) {
      const key = dependencyKeyOf(flow)
      const time = earlier.get(key)
      if (isDenied[place]) repairedAt.set(key, stillDenied)
      else if (time !== undefined && !repairedAt.has(key)) repairedAt.set(key, Math.min(time, now))
    }
    const worked = new Set(history.filter(({ decision }) => decision !== 'DROP').map(dependencyKeyOf))
    const unexplained = runs.flatMap(({ flow, failures }) => {
      const key = dependencyKeyOf(flow)
      // A repair that has no effect is reported even if the connection is new.
      const shouldWork = worked.has(key) || repairedAt.has(key)
      return shouldWork ? { flow, failures: failuresAfter(failures, repairedAt.get(key) ?? 0) } : []
    })
    return { runs: unexplained, arrivals }
  }
}
