/** A question in the JSON of `policy review`. */

import { distinctValues } from '#base/distinct-values'
import type { ReviewChoice } from '#policies/review/describe-item'
import { clientsOf, itemsOf, onlyItemOf, type Question } from '#policies/review/questions/question'
import { decisionsOf, wordQuestion } from '#policies/words/question-words'

export type QuestionResult = Pick<Question, 'section' | 'topic'> & {
  readonly id: string
  readonly title: string
  readonly owners: readonly string[]
  /** The ids of its items. */
  readonly items: readonly string[]
  /** Each is `NAMESPACE/NAME`. */
  readonly clients: readonly string[]
  /** The proposal comes first, and is suggested. */
  readonly choices: readonly AnswerResult[]
}

/** `args` has a flag for each row. `--VERB ID` is short for all of them. */
type AnswerResult = Omit<ReviewChoice, 'effect'> & {
  readonly effect: ReviewChoice['effect'] | { readonly kind: 'answer-rows'; readonly count: number }
  readonly text: string
  readonly warnings: readonly string[]
}

export function resultOfQuestion(question: Question): QuestionResult {
  const { section, topic, rows } = question
  const { id, title, owners, answers } = wordQuestion(question)
  const items = itemsOf(question)
  const choices = answers
    .toSorted((a, b) => Number(b.isProposed) - Number(a.isProposed))
    .map(
      (answer): AnswerResult => ({
        verb: answer.verb,
        id: answer.id,
        args: decisionsOf(answer).flatMap((decision) => [`--${decision.verb}`, decision.id]),
        effect: (onlyItemOf(question) && answer.picks[0]?.choice.effect) ?? { kind: 'answer-rows', count: rows.length },
        risks: distinctValues(answer.picks.flatMap(({ choice }) => choice.risks)),
        isSuggested: answer.isProposed,
        text: answer.text,
        warnings: answer.risks,
      }),
    )
  return { id, section, topic, title, owners, items: items.map((item) => item.id), clients: clientsOf(items), choices }
}
