/** Takes rows out of a table, so that they can get another answer than the rest. */

import { rowOf } from './propose-answers'
import { itemsOf, type Question, type QuestionItem, type QuestionRow } from './question'

/** Returns a question for each item of `rows`, and then the table of the others. */
export function splitQuestion(question: Question, rows: readonly QuestionRow[]): readonly Question[] {
  // Any decision writes the default deny.
  const items = itemsOf({ rows }).filter(({ code }) => code !== 'default-deny-missing')
  if (items.length === 0) return [question]
  const taken = new Set(itemsOf({ rows }))
  return [...items.map((item) => questionOfItem(question, item)), ...withoutItems(question, (item) => taken.has(item))]
}

export function questionOfItem(question: Question, item: QuestionItem): Question {
  const signs = question.rows.find(({ items }) => items.includes(item))?.signs
  return { ...question, topic: 'single', section: item.section, rows: [rowOf([item], signs)] }
}

/** Returns the question without these items, or nothing if it has no others. */
export function withoutItems(question: Question, isLeftOut: (item: QuestionItem) => boolean): readonly Question[] {
  const rows = question.rows.flatMap((row) => {
    const [first, ...others] = row.items.filter((item) => !isLeftOut(item))
    if (first === undefined) return []
    return others.length + 1 === row.items.length ? row : rowOf([first, ...others], row.signs)
  })
  // The rule of a wanted server depends on an answer that this table no longer has.
  return rows.every(({ isNeighbor }) => isNeighbor)
    ? itemsOf({ rows }).map((item) => questionOfItem(question, item))
    : [{ ...question, rows }]
}
