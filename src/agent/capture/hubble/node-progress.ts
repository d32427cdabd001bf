/**
 * How far the events of one node have been read, and where some are missing. Hubble numbers nothing, but it replays its buffer
 * to a reader that returns. If the replay contains the last event that was read, nothing is missing.
 */
import type { Period } from '#flows/directory'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { HubbleNodeStatus } from '#sources/hubble/observer-client'

export type NodeProgress = {
  /** Returns false for an event that was read before, or that is older than the start. */
  readonly accept: (time: Instant, now: Instant) => boolean
  /** Notes that the stream or the node failed at `at`. Relay can tell that after it has resumed the node. */
  readonly interrupt: (at: Instant) => void
  /** Returns false for a replayed report. */
  readonly noteLoss: (period: Period) => boolean
  /** The node counted its events at some time from `requestedAt` to `now`, because Relay waits for its slowest node. */
  readonly noteStatus: (status: HubbleNodeStatus | undefined, now: Instant, requestedAt?: Instant) => void
  /** The node has events, according to its own count, and the open stream has long delivered none. */
  readonly isStalled: (now: Instant) => boolean
  /** The time of the latest event, or the start. */
  readonly position: () => Instant
  /** The time up to which all events have arrived. */
  readonly readThrough: () => Instant
  readonly interruptedSince: () => Instant | undefined
  /** Reports an interruption that lasts as a gap. */
  readonly close: (now: Instant) => void
}

type Options = {
  readonly start: Instant
  /** The node has just joined the cluster, so its Hubble starts before its first pod. */
  readonly isNewNode: boolean
  readonly onGap: (gap: Period) => void
}

/** Relay sorts the events, and dates its own reports, only roughly. */
const disorderMicros = 2 * microsPerSecond
/** Relay holds up to 100 events to sort them, which takes about a minute in a nearly idle cluster. */
const silenceMicros = 60 * microsPerSecond
/** Relay releases them after a second or two without any. */
const deliveryMicros = 3 * microsPerSecond
const nodeStartMicros = 300 * microsPerSecond
const maxCheckpoints = 120

export function trackNodeProgress({ start, isNewNode, onGap }: Options): NodeProgress {
  let position = start
  let hasEvent = false
  let interruptedAt: Instant | undefined
  let resumedAt = 0
  let lastLossAt = start
  /** Earlier positions, at least a second apart, to date a failure that is told late. */
  const checkpoints = [start]
  /** The first status since the last message of the node, and the first that counted more events. */
  let silence: { readonly since: Instant; readonly seenEvents: number; busySince?: Instant } | undefined
  let idleThrough = 0
  let lastUptimeMicros = 0

  const positionBefore = (time: Instant): Instant => checkpoints.findLast((one) => one < time) ?? start

  function resume(now: Instant, missingUntil?: Instant): void {
    const from = Math.max(position, idleThrough)
    const isFirstContact = isNewNode && !hasEvent && now - start < nodeStartMicros
    if (missingUntil !== undefined && !isFirstContact)
      onGap({ from: Math.min(from, missingUntil), until: missingUntil })
    interruptedAt = undefined
    resumedAt = now
  }

  function interrupt(at: Instant): void {
    silence = undefined
    if (interruptedAt !== undefined || at < resumedAt) return
    // A status that arrived late has taken the failure for idleness.
    if (idleThrough > at) idleThrough = 0
    if (position > at) onGap({ from: positionBefore(at), until: position })
    // Within the tolerance of the clocks, the latest event can still be from before the failure.
    if (position <= at + disorderMicros) interruptedAt = at
  }

  function accept(time: Instant, now: Instant): boolean {
    silence = undefined
    if (time < start) {
      if (!hasEvent && interruptedAt !== undefined) resume(now)
      return false
    }
    // Relay replays a node without notice when it reconnects to it. A clock that was set back looks the same, but ends in a gap.
    if (time < position - disorderMicros) interruptedAt ??= now
    if (interruptedAt !== undefined) {
      if (time === position) resume(now)
      if (time <= position) return false
      resume(now, time)
    }
    hasEvent = true
    position = Math.max(position, time)
    if (position - (checkpoints.at(-1) ?? 0) >= microsPerSecond) checkpoints.push(position)
    if (checkpoints.length > maxCheckpoints) checkpoints.splice(0, 1)
    return true
  }

  function noteStatus(status: HubbleNodeStatus | undefined, now: Instant, requestedAt: Instant = now): void {
    if (status?.isConnected !== true) {
      // The status call to a busy node can fail while its stream works.
      if (!hasEvent || now - position > silenceMicros) interrupt(now)
      return
    }
    const { uptimeMicros, seenEvents } = status
    if (uptimeMicros < lastUptimeMicros) interrupt(now - uptimeMicros)
    lastUptimeMicros = uptimeMicros
    silence ??= { since: now, seenEvents }
    // Hubble delivers an event only once it has written the next.
    if (seenEvents - silence.seenEvents > 1) silence.busySince ??= now
    if (silence.busySince !== undefined) return
    if (interruptedAt !== undefined && now - silence.since >= silenceMicros) resume(now, silence.since)
    if (interruptedAt === undefined && requestedAt - silence.since >= deliveryMicros)
      idleThrough = requestedAt - deliveryMicros
  }

  return {
    accept,
    interrupt,
    noteStatus,
    noteLoss({ from, until }) {
      if (until <= lastLossAt) return false
      lastLossAt = until
      onGap({ from: positionBefore(from), until })
      return true
    },
    isStalled: (now) => now - (silence?.busySince ?? now) >= silenceMicros,
    position: () => position,
    readThrough: () => Math.max(position, idleThrough),
    interruptedSince: () => interruptedAt,
    close(now) {
      if (interruptedAt !== undefined || silence?.busySince !== undefined) resume(now, now)
    },
  }
}
