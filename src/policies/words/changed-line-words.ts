/** The sentences about the lines of a change: lifted denials, rules at one end, and lines without their rules. */

import { joinWithLimit } from '#base/text'
import { accessFile } from '#policies/access/access-line'
import type { CallBlocked } from '#policies/change/codes/call-blocked'
import type { LineUncompiled } from '#policies/change/codes/line-uncompiled'
import type { ChangedDecision, ChangeReview } from '#policies/change/review-change'
import type { ChangeSummary } from '#policies/change/summarize-change'
import { wordDifferences } from './conflict-words'
import { type Block, type CodeWords, fix, labeled, why } from './layout'
import { firstLines } from './phrases'
import { wordPlaces } from './place-words'

/** An approver must not miss these, so they begin the first line. */
export function wordLiftedDenials({ decisions, summary }: ChangeReview): readonly string[] {
  const isKept = ({ id, title }: ChangedDecision): boolean =>
    decisions.some((one) => one.change === 'added' && one.verb === 'deny' && (one.id === id || one.title === title))
  const removed = decisions.filter(
    (one) => one.change === 'removed' && one.verb === 'deny' && !one.isOffer && !isKept(one),
  )
  const lifted = [...new Set(removed.map(({ title }) => title))]
  const [inside, ...others] = summary.linesInDenials ?? []
  return [
    ...(lifted.length === 0 ? [] : [`The change lifts the denial of ${joinWithLimit(lifted, 2)}.`]),
    ...(inside === undefined
      ? []
      : [
          `The change allows ${inside.connection} inside the denial of ${inside.denial}${others.length === 0 ? '' : `, and ${others.length} more`}.`,
        ]),
  ]
}

export function wordOneEnded({ oneEnded = [] }: ChangeSummary): readonly string[] {
  return oneEnded.map(
    ({ connection, place, namespace, direction }) =>
      `${connection.join(' → ')} has a new rule at one end (${wordPlaces([place])}), and the ${direction} of ${namespace} still denies it`,
  )
}

export function wordUncompiled(situation: LineUncompiled): CodeWords {
  const oneEnded = joinWithLimit(situation.oneEnded, 5)
  const denied = oneEnded === '' ? [] : [`A line allows ${oneEnded} at one end, but the other end denies it.`]
  return { facts: [...wordDifferences(situation), ...denied].map(why) }
}

export function wordBlockedCall({ declarations }: CallBlocked): CodeWords {
  return {
    facts: [
      ...labeled('Source', declarations),
      fix(`remove that setting, or ask whoever has put the deny line into ${accessFile} to allow the call`),
    ],
    accepting: 'Go on. The call fails.',
  }
}

const maxLines = 12

export function layOutChangedLines(lines: ChangeReview['lines'], isWide: boolean): readonly Block[] {
  if (lines === undefined) return []
  const diff = [...lines.deleted.map((line) => `- ${line}`), ...lines.added.map((line) => `+ ${line}`)]
  const code = isWide ? diff : firstLines(diff, maxLines)
  return [{ kind: 'field', label: 'Lines', lines: [`${accessFile} changes:`], code }]
}

/** `policy compile` adds no line: neither that of an added rule, nor that of an end which has not consented. */
export function canBeCompiled({ opened, closed, defaultDenies, undefinedLines }: LineUncompiled): boolean {
  return [opened, closed, defaultDenies, undefinedLines].some(({ length }) => length > 0)
}
