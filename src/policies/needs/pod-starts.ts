/** Finds the calls that pods make when they start. A record of new connections shows nothing more of one that stays open. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import type { FlowCollector } from '#policies/record/gather-flows'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { dayNumberOf } from '#policies/record/traffic'
import { countUse } from './count-use'
import type { ClusterNeeds, Need } from './need'

/** A pod's start includes pulling its image and running its init containers. */
const startMicros = 900 * microsPerSecond

/** The pods of one rollout start together, so they are one occasion. */
const minStartDays = 2

/** Returns a lookup of the starts of a workload's pods. The first flow of a pod stands for a start that the objects lack. */
export function findPodStarts(inventory: PodInventory, collector: FlowCollector): ClusterNeeds['podStartsOf'] {
  const podsByOwner = memoize(({ ends }: FlowCollector) =>
    groupBy(
      [...ends.own.values()].flat().map(({ end }) => end),
      ({ namespace, name, workload }) => namespace !== null && ownerOfPod(inventory, { namespace, name, workload }),
    ),
  )
  const startOfRecord = memoize(({ firstFlows }: FlowCollector) =>
    firstFlows.reduce((first, time) => Math.min(first, time), Number.POSITIVE_INFINITY),
  )
  const startsOf = ({ id, pod }: LocalEndpoint): readonly Instant[] => {
    const firstFlow = collector.firstFlows[id]
    if (firstFlow === undefined) return []
    const startedAt = pod?.startedAt ?? Number.POSITIVE_INFINITY
    if (startedAt <= firstFlow) return startedAt > startOfRecord(collector) ? [startedAt] : []
    return dayNumberOf(firstFlow) > dayNumberOf(startOfRecord(collector)) ? [firstFlow] : []
  }
  return memoize((owner: PodOwner) => (podsByOwner(collector).get(owner) ?? []).flatMap(startsOf))
}

type KnownStarts = Pick<ClusterNeeds, 'podStartsOf'>

/** True if the record has enough starts of the client to show that each makes this call. */
export function isAtEachStart(known: KnownStarts, need: Need): boolean {
  return countStartDaysWith(known, need) >= minStartDays
}

/** True if the call's silence proves nothing: it may be open since the last start of its client, and the next pod needs it again. */
export function mayBeOpenSinceStart(known: KnownStarts, need: Need): boolean {
  return countStartDaysWith(known, need) > 0
}

/**
 * Counts the days on which pods of the client started, if it made the call on each of them and seldom otherwise.
 * A broker adds up the pods of a workload by day, so only the first and the last connection are compared to the minute.
 */
function countStartDaysWith({ podStartsOf }: KnownStarts, { source: { owner }, facts }: Need): number {
  if (owner === undefined || owner.isScheduled || owner.hasRuns || owner.kind === 'Pod') return 0
  const starts = podStartsOf(owner)
  const startDays = new Set(starts.map(dayNumberOf))
  const worked = facts.filter(({ isAllowed }) => isAllowed)
  const use = starts.length === 0 ? undefined : countUse([{ facts: worked }])
  if (use === undefined) return 0
  const hasCall = (start: Instant): boolean =>
    use.days.has(dayNumberOf(start)) || use.days.has(dayNumberOf(start + startMicros))
  const followsStart = (time: Instant): boolean => starts.some((start) => Math.abs(time - start) <= startMicros)
  // A client connects again when its server restarts. A connection that stays open can count on each of its days.
  const isSeldom = use.days.size <= 2 * startDays.size || use.count <= 2 * starts.length
  const isTimely = worked.some(({ firstSeen, lastSeen }) => followsStart(firstSeen) || followsStart(lastSeen))
  return isSeldom && isTimely && starts.every(hasCall) ? startDays.size : 0
}
