/** Warns of the decided connections that succeeded against the applied policies, and are not shown to be a breach. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import type { Passage } from '#diagnosis/policy/find-passages'
import { microsPerSecond, printDay } from '#flows/instant'
import { isConfirmed, isOfApply, passagesOf } from '#policies/assessment/find-breaches'
import type { Assessed } from '#policies/assessment/namespace-view'
import { reviewFinding } from '#policies/findings/review-findings'
import { namespacesOf, needTitle } from '#policies/needs/need'

const recentMicros = 300 * microsPerSecond

/** An undecided connection has an item that says so. */
export function passageNotes({ assessment, namespace, standingOf, now, since }: Assessed): readonly Finding[] {
  const latest = passagesOf(assessment).flatMap(({ need, passages }) => {
    if (!namespacesOf(need).includes(namespace) || standingOf(need) !== 'decided' || passages.some(isConfirmed))
      return []
    const last = passages.reduce((a, b) => (b.lastSeen > a.lastSeen ? b : a))
    return last.lastSeen < since || isOfApply(last) ? [] : { ...last, title: needTitle(need) }
  })
  const stateOf = ({ kind, lastSeen }: Passage) =>
    kind === 'already-open' ? kind : now - lastSeen < recentMicros ? 'recent' : 'past'
  return [...groupBy(latest, stateOf)].map(([state, same]) => {
    const titles = joinWithLimit(
      same.map(({ title }) => title),
      3,
    )
    const day = printDay(Math.max(...same.map(({ lastSeen }) => lastSeen)))
    const words = {
      'already-open': {
        message: `${titles} had traffic after the policies were applied, last on ${day}, probably on a connection that was already open`,
        hint: `an open connection outlasts a new policy, so replace ${joinWithLimit(
          same.map(({ client }) => client),
          3,
        )} if it continues`,
      },
      recent: {
        message: `${titles} has just succeeded, although the applied policies deny that`,
        hint: 'review again in two minutes, because the network plugin may be stuck',
      },
      past: {
        message: `${titles} succeeded after the policies were applied, last on ${day}`,
        hint: 'a trial or a rule that is now deleted may have allowed it; if there was none, check the network plugin',
      },
    }
    return reviewFinding('review.cluster-differs', words[state])
  })
}
