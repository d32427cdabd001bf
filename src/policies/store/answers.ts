/** The answer to a wait is stored in its line. It outranks the wait wherever that remains. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import { accessIn } from '#policies/access/access'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import { namespacesOfLine } from '#policies/access/access-line'
import { within } from '#policies/access/beyond'
import type { Decisions, Wait } from './decisions'
import { waitOfLine } from './line-decisions'

/** Returns the waits that have no stored answer. A merge can bring back an answered line, and a shared file keeps it. */
export function unansweredWaits(waits: readonly Wait[], lines: readonly AccessLine[]): readonly Wait[] {
  const answers = answersById(lines)
  const isAnswered = (wait: Wait): boolean =>
    (answers.get(wait.id) ?? []).some(({ date }) => date === undefined || date >= printDay(wait.since))
  return waits.filter((wait) => !isAnswered(wait))
}

/**
 * Returns a function that puts the answer in place of a wait that is over. `lines` have the answers.
 * An answer with `--owner` leaves the server's line as it is.
 */
export function answering(
  lines: readonly AccessLine[],
  unanswered: readonly Wait[],
): <Facts extends LineFacts>(facts: Facts) => Facts {
  const answers = answersById(lines)
  for (const { id } of unanswered) answers.delete(id)
  return (facts) => {
    const [answer] = (facts.verb === 'wait' && answers.get(facts.waitId ?? facts.id)) || []
    if (answer === undefined) return facts
    const { date, reason, answeredBy } = answer
    return { ...facts, verb: 'allow', by: 'answer', date, reason, answeredBy }
  }
}

function answersById(lines: readonly AccessLine[]): Map<string, readonly AccessLine[]> {
  return groupBy(
    lines.filter(({ verb, by }) => verb === 'allow' && by === 'answer'),
    ({ id, waitId = id }) => waitId,
  )
}

/**
 * Returns the waits that only a server's line still has, although the client's file was read and has no answer.
 * Without them, the rule of such a line would stay for good. `converted` are the namespaces whose lines hold their waits.
 */
export function orphanedWaits(
  { waits, byId }: Decisions,
  lines: readonly AccessLine[],
  converted: ReadonlySet<string>,
): readonly Wait[] {
  const listed = new Set(waits.map(({ id }) => id))
  const isOrphaned = (line: AccessLine): boolean => {
    const { verb, id, waitId = id } = line
    if (verb !== 'wait' || listed.has(waitId) || !namespacesOfLine(line).every((name) => converted.has(name)))
      return false
    return ![id, waitId].some((one) => byId.get(one)?.verb === 'deny') && !meetsDenial(line, lines)
  }
  return lines.filter(isOrphaned).flatMap((line) => waitOfLine(line, line.title ?? ''))
}

/** True if one of the `deny` lines has all of a line's access, or lies inside it. */
export function meetsDenial(line: AccessLine, lines: readonly AccessLine[]): boolean {
  const denied = lines.filter(({ verb }) => verb === 'deny').flatMap(accessIn)
  const waiting = accessIn({ ...line, direction: undefined })
  return within(denied, waiting).length > 0 || within(waiting, denied).length > 0
}
