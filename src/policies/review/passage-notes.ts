/** Warns of the decided connections that succeeded against the applied policies, and are not shown to be a breach. */

import type { Finding } from '#base/finding'
import { groupBy } from '#base/group-by'
import { joinWithLimit } from '#base/text'
import { openStartOf } from '#diagnosis/context/platform/new-pods'
import { policySupportOf } from '#diagnosis/context/platform/plugin-view'
import type { Passage } from '#diagnosis/policy/find-passages'
import { microsPerSecond, printDay } from '#flows/instant'
import { isConfirmed, isOfApply, type NeedPassages, passagesOf } from '#policies/assessment/find-breaches'
import type { Assessed } from '#policies/assessment/namespace-view'
import { isAtStart, isJob, startOfPod } from '#policies/assessment/pod-start-times'
import { reviewFinding } from '#policies/findings/review-findings'
import { namespacesOf, needTitle } from '#policies/needs/need'

const recentMicros = 300 * microsPerSecond

export function passageNotes(assessed: Assessed): readonly Finding[] {
  const own = passagesOf(assessed.assessment).filter(({ need }) => namespacesOf(need).includes(assessed.namespace))
  const atStart = own.filter((one) => succeedsOnlyAtStart(assessed, one))
  const others = own.filter((one) => !atStart.includes(one))
  return [...notesOfStarts(assessed, atStart), ...notesOfDecided(assessed, others)]
}

/** The first flow of a pod stands for its start only in a job, because any other pod can be older than the record. */
function succeedsOnlyAtStart({ assessment, context }: Assessed, { need, passages }: NeedPassages): boolean {
  const { owner } = need.source
  if (owner === undefined || (policySupportOf(context).newPod ?? 'allowed') !== 'allowed') return false
  return passages.every((passage) => {
    const { client, openedAt, lastSeen, kind } = passage
    const start = startOfPod(assessment, client)
    if (kind === 'already-open' || isOfApply(passage) || (start.startedAt === undefined && !isJob(owner))) return false
    return isAtStart(start, typeof openedAt === 'number' ? openedAt : lastSeen)
  })
}

function notesOfStarts({ context, since }: Assessed, found: readonly NeedPassages[]): readonly Finding[] {
  const recent = found.filter(({ passages }) => passages.some(({ lastSeen }) => lastSeen >= since))
  if (recent.length === 0) return []
  const titles = joinWithLimit(
    recent.map(({ need }) => needTitle(need)),
    3,
  )
  const open = openStartOf(context)
  return [
    reviewFinding('review.cluster-differs', {
      message: `${titles} succeeded only at the start of its pods, although the applied policies deny that`,
      hint:
        open === undefined
          ? 'unless a trial allowed it, the network plugin leaves a new pod open until it has programmed its rules'
          : `${open.plugin} leaves a new pod open until it has programmed its rules. ${open.setting} closes that, but ${open.cost}`,
    }),
  ]
}

/** An undecided connection has an item that says so. */
function notesOfDecided({ standingOf, now, since }: Assessed, found: readonly NeedPassages[]): readonly Finding[] {
  const latest = found.flatMap(({ need, passages }) => {
    if (standingOf(need) !== 'decided' || passages.some(isConfirmed)) return []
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
