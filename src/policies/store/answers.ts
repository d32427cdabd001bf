/** The answer to a wait is stored in its line. It outranks the wait wherever that remains. */

import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import type { AccessLine, LineFacts } from '#policies/access/access-line'
import type { Wait } from './decisions'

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
