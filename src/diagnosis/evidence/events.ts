/** The connection errors in recent Warning Events, whichever controller records them. */

import { printDuration } from '#base/print-duration'
import type { Context } from '#diagnosis/context/context'
import { parseTime, timeOfInput } from '#diagnosis/context/time-of-input'
import { locationOf } from '#objects/model/meta'
import {
  creationFailureReason,
  type PlatformObjectOf,
  platformObjectsOf,
  probeFailureReason,
} from '#objects/model/platform-object'
import { parseConnectionError } from '#objects/reports/connection-error'
import { maskLine } from '#objects/reports/mask-line'
import type { Observation } from '#objects/reports/observation'
import { splitQuote, withQuote } from '#objects/reports/quote'
import { availableSince, locateError } from './locate-error'
import { shownBy, wordError } from './word-error'

/** A component that has sent many Events about an object sends only one more every five minutes. */
const recentMs = 360_000
const settleMs = 30_000

export function isRecentEvent(context: Context, { time }: PlatformObjectOf<'event'>): boolean {
  return parseTime(time) > timeOfInput(context) - recentMs
}

/** The line with which a finding quotes an Event. */
export function quoteEvent(
  context: Context,
  { subject, reason, message, count, time }: PlatformObjectOf<'event'>,
): string {
  const age = timeOfInput(context) - parseTime(time)
  const repeats =
    count > 1 ? `, ${count} times${age > 60_000 && time !== '' ? ` until ${printDuration(age)} ago` : ''}` : ''
  return withQuote(`Event ${reason} of ${subject}${repeats}`, maskLine(message))
}

export function eventObservations(context: Context): readonly Observation[] {
  const { cluster } = context
  return platformObjectsOf(cluster, 'event').flatMap((event): readonly Observation[] => {
    const { reason, message, count, meta, subject } = event
    // The rules about pods report these two, for as long as their effect lasts.
    if (reason === probeFailureReason || reason === creationFailureReason) return []
    const error = count > 1 && isRecentEvent(context, event) ? parseConnectionError(message) : undefined
    const located = error?.host === undefined ? undefined : locateError(context, error, meta)
    const time = parseTime(event.time)
    // A short name means nothing without the namespace of the controller, and the outside world is not on a path.
    if (located?.service === undefined || time < availableSince(cluster, located) + settleMs) return []
    const worded = wordError(context, located)
    const { connections, clause, fix, cause, isPredicted, title } = worded
    const [, webhook] = /failed calling webhook "([\w.-]+)"/.exec(message) ?? []
    const text = quoteEvent(context, event)
    const isVague = ['timeout', 'reset', 'status'].includes(located.error.problem)
    const { meta: service } = located.service
    const isOfBundle = webhook !== undefined && located.error.id === 'untrusted'
    const hint = isOfBundle ? 'set caBundle of the webhook to the CA that signed the serving certificate' : fix
    return [
      {
        ...connections,
        source: 'kubernetes',
        outcome: 'failed',
        text: splitQuote(text).text,
        time,
        count,
        shows: shownBy(worded),
        cause: webhook === undefined || isPredicted ? cause : { kind: 'other', id: `webhook ${webhook}` },
        finding: {
          code: webhook === undefined ? 'check.logged-error' : 'check.webhook-call-failed',
          severity: webhook !== undefined ? 'error' : isVague ? 'info' : 'warning',
          title,
          subject: '',
          ...locationOf(service),
          message: `${webhook === undefined ? `the controller of ${subject}` : `the API server, calling webhook ${webhook},`} ${clause}`,
          evidence: [text],
          ...(hint !== undefined && { hint }),
          affects: [subject],
        },
      },
    ]
  })
}
