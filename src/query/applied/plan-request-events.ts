/** Chooses the Events about HTTP requests that Cilium's proxy denies. */

import { isIgnoredByAnnotation } from '#diagnosis/checks/suppression'
import { type Instant, microsPerSecond, printInstant } from '#flows/instant'
import type { Cluster } from '#objects/model/cluster'
import { type Need, needTitle } from '#policies/needs/need'
import type { WantedEvent } from '#wire/applied-record'
import { eventsOn, objectsOf, printLastAttempt, reviewCommand } from './plan-events'

const recentMicros = 600 * microsPerSecond
const maxConnections = 20

/** Everyone in the client's namespace can read the Event, so it has no path. */
export function planRequestEvents(cluster: Cluster, needs: readonly Need[], now: Instant): WantedEvent[] {
  const denied = needs.filter(
    ({ facts, source, lastSeen }) =>
      facts[0]?.deniedRequest !== undefined && source.owner && now - lastSeen < recentMicros,
  )
  return denied.slice(0, maxConnections).flatMap((need) => {
    const { source, target, facts, key } = need
    const objects = source.owner === undefined ? [] : objectsOf(cluster, source.owner)
    if (objects.some((meta) => isIgnoredByAnnotation(cluster, meta, 'flow.failing'))) return []
    const denying = facts.some(({ isEgress }) => isEgress) ? source : target
    const lastTime = printInstant(need.lastSeen)
    const hits = facts.reduce((sum, fact) => sum + fact.hits, 0)
    return eventsOn(objects, key, {
      reason: 'ConnectionBlocked',
      message: `The HTTP rules of a network policy block requests of ${needTitle(need)}. ${printLastAttempt(lastTime)} To examine them, run: ${reviewCommand(denying.owner?.namespace ?? '')}`,
      count: Math.min(2 ** 31 - 1, Math.max(1, hits)),
      firstTime: printInstant(Math.min(...facts.map(({ firstSeen }) => firstSeen))),
      lastTime,
    })
  })
}
