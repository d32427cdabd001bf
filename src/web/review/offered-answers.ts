/** The answers of a card, once some of its rows are selected or have their own answer. */
import { pluralize } from '#base/text'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import type { UncheckedDecisions } from '#query/inbox/review-session'

/** Returns the answers that each of these rows takes. */
export function answersOfSelection(rows: readonly InboxRow[]): readonly InboxAnswer[] {
  const labels = { a: 'Allow', b: 'Block', o: 'Ask the team', t: 'Take the proposals' } as const
  return (['a', 'b', 'o', 't'] as const).flatMap((letter) => {
    const isMeant = (answer: InboxAnswer): boolean => (letter === 't' ? answer.isProposed : answer.letter === letter)
    const answers = rows.flatMap((row) => row.answers.find(isMeant) ?? [])
    if (answers.length < rows.length) return []
    const [label = '', otherLabel] = new Set(answers.map((answer) => answer.label))
    return {
      letter,
      label: otherLabel === undefined && letter !== 't' ? label : labels[letter],
      letsCallsFail: letter === 'a' && answers.every(({ letsCallsFail }) => letsCallsFail),
      opensInternet: answers.some(({ opensInternet }) => opensInternet),
      text: `Only for ${pluralize(rows.length, 'selected row')}.`,
      lines: [],
      risks: [...new Set(answers.flatMap(({ risks }) => risks))],
      isProposed: letter === 't',
      decisions: answers.flatMap(({ decisions }) => decisions),
    }
  })
}

/** Returns the ids of the items whose answer was not given for the whole card. */
export function changedItemsOf({ id, rows }: InboxCard, chosen: UncheckedDecisions): ReadonlySet<string> {
  return new Set(rows.flatMap(({ items }) => items).filter((item) => chosen.has(item) && chosen.get(item)?.step !== id))
}

/** Returns the card's answers for the items other than `changed`. */
export function answersOfRest({ answers }: InboxCard, changed: ReadonlySet<string>): readonly InboxAnswer[] {
  return answers
    .map((answer) => ({ ...answer, decisions: answer.decisions.filter(({ saw }) => !changed.has(saw.id)) }))
    .filter(({ decisions }) => decisions.length > 0)
}

/** An answer for the whole card also decides the rows that a search hides, so its label gets their number. */
export function withRowCount(answer: InboxAnswer, card: InboxCard, changed: ReadonlySet<string>): InboxAnswer {
  const count = card.rows.filter(({ items }) => items.some((item) => !changed.has(item))).length + card.moreRows
  return { ...answer, label: `${answer.label}: all ${pluralize(count, 'row')}` }
}
