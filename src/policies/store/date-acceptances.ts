/** Adds the date to the new `accept` lines of a decisions file. */

import type { Decision, Decisions } from './decisions'
import { decisionsFile } from './decisions'
import { parseDecisions, printDecision, rowsOf } from './decisions-text'

/** A line that repeats one of `earlier` keeps what that has. If the file has it with a date too, the repetition is dropped. */
export function dateNewAcceptances(text: string, earlier: Decisions, date: string): string {
  const withoutDate = (decision: Decision): string => printDecision({ ...decision, date: undefined })
  const rows = rowsOf(text).map((row) => ({
    row,
    decision: row.startsWith('accept ') ? parseDecisions(row, decisionsFile).decisions[0] : undefined,
  }))
  const dated = new Set(rows.flatMap(({ decision }) => (decision?.date === undefined ? [] : withoutDate(decision))))
  const edited = rows.map(({ row, decision }) => {
    if (decision === undefined || decision.date !== undefined) return row
    const line = withoutDate(decision)
    if (dated.has(line)) return ''
    const isOld = earlier.acceptances.get(decision.id)?.some((old) => withoutDate(old) === line)
    return isOld ? row : printDecision({ ...decision, date }) + (/\r?\n?$/.exec(row)?.[0] ?? '')
  })
  return edited.join('')
}
