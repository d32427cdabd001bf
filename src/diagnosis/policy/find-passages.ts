/**
 * Finds the pods that got through although the applied policies deny their connection. The review, `check` and the broker share it.
 *
 * The objects show when a policy was written, but not when a trial or an allow rule was deleted. So a success after the last write
 * is only a passage, and further evidence makes it a breach.
 */

import { groupBy } from '#base/group-by'
import type { Period } from '#flows/directory'
import type { Instant } from '#flows/instant'
import { microsPerSecond } from '#flows/instant'
import type { PodTraffic } from '#flows/pod-traffic'

export type Passage = PodTraffic & {
  /**
   * - `breach`: a new connection at a time when it was to be blocked.
   * - `ongoing`: it has lasted for minutes, and has not stopped.
   * - `already-open`: nothing shows a new connection, and an open one outlasts a new policy.
   * - `unconfirmed`: the plugin may not have been ready, or a policy that is now deleted may have allowed it.
   */
  readonly kind: 'breach' | 'ongoing' | 'already-open' | 'unconfirmed'
  /** The earliest time at which it can have begun. */
  readonly from: Instant
}

export type Closure = {
  /** The last known change of the policies that deny the connection, or zero. */
  readonly closedAt: Instant
  /** Set if one of them was edited after that, at an unknown time. */
  readonly hasUndatedEdit?: boolean
  /** The last write of any policy in its namespaces. That policy can have selected these pods until then. */
  readonly nearbyChangeAt?: Instant
  /** Since when a broker has watched those policies stay the same. */
  readonly steadySince?: Instant | undefined
  /** The start of the record. Only a silence after it shows anything. */
  readonly recordedSince?: Instant
  /** The user's decision against the connection. */
  readonly forbiddenBy?: 'guarantee' | 'denial' | undefined
  /** A mesh's proxy accepts each connection of its pod, so only the server's record shows one that got through. */
  readonly hasClientProxy: boolean
  readonly now: Instant
}

const minute = 60 * microsPerSecond
const hour = 60 * minute
const day = 24 * hour
/** The time of a write has whole seconds, and no plugin reacts at once. */
const roundingMicros = 2 * microsPerSecond
/** The time that a plugin may need for a new policy or a new pod. */
export const programmingMicros = 30 * microsPerSecond
const minAttempts = 3
/** An open connection counts once in each hour, and hardly any pool has this many. */
const maxPooledPerHour = 100

/** `traffic` has the successes and the failures of one denied connection, from all of its pods. */
export function findPassages(traffic: readonly PodTraffic[], closure: Closure): readonly Passage[] {
  const { closedAt, hasClientProxy } = closure
  const successes = fromOneEnd(traffic.filter((one) => one.hasSucceeded && !(hasClientProxy && one.isFromClient)))
  const failures = traffic.filter(({ hasSucceeded, lastSeen }) => !hasSucceeded && lastSeen > closedAt)
  const later = successes.filter(({ lastSeen }) => lastSeen > closedAt + roundingMicros)
  const ongoing = new Set(findOngoing(later, failures, closure))
  const dueAt = dueTimeOf(successes, failures, closure)
  return later.map((success) => {
    const opened = openingOf(success, successes, closedAt)
    const isBreach =
      opened !== undefined &&
      opened.from >= dueAt &&
      opened.until > Math.max(dueAt, success.podStartedAt) + programmingMicros
    if (isBreach) return { ...success, kind: 'breach', from: Math.max(success.firstSeen, dueAt) }
    const kind = ongoing.has(success) ? 'ongoing' : opened === undefined ? 'already-open' : 'unconfirmed'
    return { ...success, kind, from: Math.max(success.firstSeen, closedAt) }
  })
}

/** Both ends record a connection. The client's record is preferred, because it has the handshakes. */
function fromOneEnd(successes: readonly PodTraffic[]): readonly PodTraffic[] {
  const own = groupBy(
    successes.filter(({ isFromClient }) => isFromClient),
    ({ client }) => client,
  )
  const isRecordedByClient = ({ client, firstSeen, lastSeen }: PodTraffic): boolean =>
    (own.get(client) ?? []).some((one) => one.firstSeen <= lastSeen + minute && one.lastSeen >= firstSeen - minute)
  return successes.filter((one) => one.isFromClient || !isRecordedByClient(one))
}

/**
 * Returns the time from which the connection certainly had to fail, or infinity.
 * That takes two of three facts: the user forbids it, some pod's attempts were blocked, and a broker watched the policies.
 */
function dueTimeOf(successes: readonly PodTraffic[], failures: readonly PodTraffic[], closure: Closure): Instant {
  const { closedAt, steadySince, forbiddenBy } = closure
  const wasBlocked = hitsOf(failures) >= minAttempts
  const isDated = closedAt > 0 && !closure.hasUndatedEdit
  const times: Instant[] = []
  if (steadySince !== undefined && (forbiddenBy || wasBlocked)) times.push(Math.max(closedAt, steadySince))
  if (isDated && forbiddenBy && wasBlocked)
    times.push(...failures.map(({ firstSeen, lastSeen }) => (firstSeen > closedAt ? firstSeen : lastSeen)))
  if (isDated && forbiddenBy === 'guarantee' && steadySince === undefined)
    times.push(silenceOf(successes, Math.max(closedAt, closure.recordedSince ?? closure.now)))
  return Math.min(...times)
}

/**
 * Returns the start of the first silence that shows the closing, or infinity. A trial lets traffic go on as before,
 * so a connection that first appears later, or returns after an unusually long pause, is not explained by one.
 */
function silenceOf(successes: readonly PodTraffic[], closedAt: Instant): Instant {
  let [end, longestPause] = [0, 0]
  for (const { firstSeen, lastSeen } of successes.toSorted((a, b) => a.firstSeen - b.firstSeen)) {
    const isUnusual = firstSeen - end > 2 * longestPause
    if (isUnusual && firstSeen - Math.max(end, closedAt) > day) return Math.max(end, closedAt)
    if (end > 0) longestPause = Math.max(longestPause, firstSeen - end)
    end = Math.max(end, lastSeen)
  }
  return Number.POSITIVE_INFINITY
}

/** Returns a period after the closing in which the pod opened a connection, if the record shows one. */
function openingOf(success: PodTraffic, all: readonly PodTraffic[], closedAt: Instant): Period | undefined {
  const { openedAt, firstSeen, lastSeen, client } = success
  if (openedAt === 'none') return undefined
  if (openedAt !== undefined) return openedAt > closedAt ? { from: openedAt, until: openedAt } : undefined
  if (firstSeen <= closedAt) return undefined
  if (success.hits > maxPooledPerHour * (1 + (lastSeen - firstSeen) / hour)) return { from: firstSeen, until: lastSeen }
  // A connection that stays open starts a new flow each day.
  const continues = all.some(
    (one) => one.client === client && one.firstSeen < firstSeen && firstSeen - one.lastSeen < 2 * hour,
  )
  return continues ? undefined : { from: firstSeen, until: firstSeen }
}

/** A pod's own later failure ends its passage. That of another replica does not. */
function findOngoing(
  successes: readonly PodTraffic[],
  failures: readonly PodTraffic[],
  closure: Closure,
): readonly PodTraffic[] {
  const { now, nearbyChangeAt = 0 } = closure
  const closedAt = Math.max(closure.closedAt, nearbyChangeAt)
  const failuresByPod = groupBy(failures, ({ client }) => client)
  const startOf = ({ client, firstSeen }: PodTraffic): Instant =>
    Math.max(firstSeen, closedAt, ...(failuresByPod.get(client) ?? []).map(({ lastSeen }) => lastSeen))
  const endOf = ({ openedAt, lastSeen }: PodTraffic): Instant => (openedAt === 'none' ? 0 : (openedAt ?? lastSeen))
  const current = successes.filter((one) => endOf(one) >= startOf(one))
  if (hitsOf(current) < minAttempts) return []
  const firstSeen = Math.min(...current.map((one) => one.firstSeen))
  const [from, until] = [Math.min(...current.map(startOf)), Math.max(...current.map(endOf))]
  const pause = (until - firstSeen) / hitsOf(current)
  const isGoingOn = now - until <= Math.min(hour, Math.max(5 * minute, 2 * pause))
  const hasNewConnections =
    current.some(({ openedAt }) => openedAt !== undefined) ||
    firstSeen > closedAt ||
    pause < hour / maxPooledPerHour ||
    until - from > day
  return isGoingOn && hasNewConnections && until - from > 2 * minute ? current : []
}

function hitsOf(traffic: readonly PodTraffic[]): number {
  return traffic.reduce((sum, { hits }) => sum + hits, 0)
}
