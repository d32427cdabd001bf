/** A line holds a denial, a wait or a baseline if it has the connections that the decision is about. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { printDay } from '#flows/instant'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import type { Decision, Wait } from './decisions'
import { titleOfDecision } from './decisions'
import { printSubject } from './decisions-text'
import { printableLineOf } from './lines/printable-line'
import { titleOfSide } from './titled-ends'

/** `verb` is that of the line. */
type HoldingTest = (verb: AccessLine['verb'], decision: Pick<Decision, 'id' | 'subject'>) => boolean

/** Returns a test for the decisions that these lines hold. */
export const holdingTest = memoize((lines: readonly AccessLine[]): HoldingTest => {
  const held = new Set(
    lines
      .flatMap((line) => (line.subjects === undefined ? [] : (printableLineOf(line) ?? [])))
      .flatMap(({ verb, id, waitId = id, subjects = [] }) => subjects.map((text) => `${verb} ${waitId} ${text}`)),
  )
  return (verb, { id, subject }) => held.has(`${verb} ${id} ${printSubject(subject)}`)
})

/** Returns the lines with each denial and baseline in them. A denial of several connections gets a line for each. */
export function withDecidedSubjects(
  lines: readonly AccessLine[],
  decisions: readonly Decision[],
): readonly AccessLine[] {
  const byId = groupBy(
    decisions.filter(({ isDecline }) => !isDecline),
    ({ verb, id }) => `${verb} ${id}`,
  )
  const titles = new Set(lines.flatMap(({ verb, id, title }) => (verb === 'deny' ? `${id} ${title}` : [])))
  return lines.flatMap((line) => {
    const verb = line.verb === 'deny' ? 'deny' : line.by === 'baseline' ? 'accept' : undefined
    const decided = byId.get(`${verb} ${line.id}`)?.filter(({ subject }) => subject !== '') ?? []
    const own = decided.filter(
      (one) =>
        titleOfDecision(one) === line.title || (verb === 'deny' && !titles.has(`${one.id} ${titleOfDecision(one)}`)),
    )
    if (own.length === 0) return line
    return [...groupBy(own, titleOfDecision)].map(([title, same]) => {
      const [{ subject }] = same
      const reason =
        verb === 'deny' ? (same.find((one) => one.reason !== undefined)?.reason ?? line.reason) : line.reason
      return {
        ...line,
        title,
        reason,
        subjects: line.subjects !== undefined && title === line.title ? line.subjects : [printSubject(subject)],
      }
    })
  })
}

export function isLineOfWait({ verb, id, waitId = id }: LineFacts, wanted: string): boolean {
  return verb === 'wait' && waitId === wanted
}

/**
 * Returns the fields with which each of the lines of one wait holds its connections.
 * It returns undefined if those lines cannot hold them.
 */
export function fieldsOfWait(
  lines: readonly LineFacts[],
  waits: readonly [Omit<Wait, 'place'>, ...Omit<Wait, 'place'>[]],
): ((line: LineFacts) => Partial<LineFacts> | undefined) | undefined {
  const [{ since, reason }] = waits
  const date = printDay(since)
  const isAlike = waits.every((wait) => printDay(wait.since) === date && wait.reason === reason)
  // The line of an earlier release can lack its date. One with another date or reason would lose that.
  const fits = (line: LineFacts): boolean => line.subjects === undefined || line.date === date
  if (!isAlike || !lines.every(fits) || lines.some(({ title }) => title === undefined)) return undefined
  return (line) => {
    const own = waits.filter((wait) => {
      const title = titleOfDecision(wait)
      if (lines.some((other) => other.title === title)) return line.title === title
      const hasClient = (other: LineFacts): boolean => titleOfSide(other, 'client') === titleOfSide({ title }, 'client')
      return hasClient(line) || !lines.some(hasClient)
    })
    const subjects = [...new Set([...(line.subjects ?? []), ...own.map(({ subject }) => printSubject(subject))])].sort()
    return subjects.length === 0 ? undefined : { subjects, date, reason }
  }
}
