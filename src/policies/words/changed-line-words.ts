/** The sentences about the lines of a change: lifted denials, rules at one end, and lines without their rules. */

import { distinctValues } from '#base/distinct-values'
import { undefinedOnError } from '#base/failure'
import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { LineUncompiled } from '#policies/change/codes/line-uncompiled'
import type { ChangedDecision, ChangeReview } from '#policies/change/review-change'
import type { ChangeSummary } from '#policies/change/summarize-change'
import { parsePattern } from '#policies/patterns/parse-pattern'
import { wordDifferences } from './conflict-words'
import { type Block, type CodeWords, commandList, why } from './layout'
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

export function layOutLineSteps({ items, summary }: ChangeReview, directory = 'DIR'): readonly Block[] {
  const connections = distinctValues((summary.oneEnded ?? []).map(({ connection }) => connection)).filter(
    (connection) => undefinedOnError(() => parsePattern(connection.join(' -> '), '')) !== undefined,
  )
  const compiling = commandList('To fix', 'Make the policies follow the lines, and commit the result:', [
    shellCommand`portolan policy compile ${directory}`,
  ])
  const allowing = connections.slice(0, 5).map(
    ([client, server], at): Block => ({
      kind: 'commands',
      label: at === 0 ? 'To allow' : '',
      ...(at === 0 && { intro: 'This adds the line, and the rule that the other end lacks:' }),
      commands: [shellCommand`portolan policy allow ${client} ${server} ${directory}`],
    }),
  )
  const needsCompiling = items.some(({ facts: [fact] }) => fact.kind === 'line-uncompiled' && canBeCompiled(fact))
  return [...(needsCompiling ? compiling : []), ...allowing]
}

/** `policy compile` adds no line: neither that of an added rule, nor that of an end which has not consented. */
function canBeCompiled({ opened, closed, defaultDenies, undefinedLines }: LineUncompiled): boolean {
  return [opened, closed, defaultDenies, undefinedLines].some(({ length }) => length > 0)
}
