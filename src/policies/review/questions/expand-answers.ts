/** Replaces the id of a table by the choices of its rows. A flag for one of its items makes that row differ. */

import { FlagError, refuseFlag } from '#diagnosis/context/query-error'
import { type AnswerVerb, answerVerbs } from '#policies/items/choices'
import type { Choices } from '#policies/review/decide/choose-items'
import { answersOf, isTableId, type Question, type QuestionItem } from './question'

export function hasTableIds(choices: Choices): boolean {
  return answerVerbs.some((verb) => choices[verb]?.some(isTableId))
}

/**
 * Replaces the id of each table with the choices of its rows.
 * `questions` are those of the review without any of the choices.
 */
export function expandAnswers<Given extends Choices>(choices: Given, questions: readonly Question[]): Given {
  const answers = questions.flatMap(answersOf)
  const given = answerVerbs.flatMap((verb) => (choices[verb] ?? []).map((id) => ({ verb, id })))
  const named = new Set(given.map(({ id }) => id))
  const hasOwnFlag = (item: QuestionItem): boolean => [item, ...item.choices].some(({ id }) => named.has(id))
  const reasons = new Map(choices.reasons)
  const expanded = given.flatMap(({ verb, id }): readonly { readonly verb: AnswerVerb; readonly id: string }[] => {
    if (!isTableId(id)) return [{ verb, id }]
    const possible = answers.filter((answer) => answer.id === id)
    const answer = possible.find((one) => one.verb === verb)
    if (answer === undefined)
      throw refuseAnswer(
        `--${verb} ${id}`,
        possible.map((one) => one.verb),
      )
    const taken = answer.picks.flatMap(({ item, choice }) => (hasOwnFlag(item) ? [] : choice))
    const reason = reasons.get(id)
    if (reason !== undefined) for (const choice of taken) reasons.set(choice.id, reason)
    return taken
  })
  const idsOf = (verb: AnswerVerb): readonly string[] => expanded.flatMap((one) => (one.verb === verb ? one.id : []))
  return { ...choices, allow: idsOf('allow'), deny: idsOf('deny'), remove: idsOf('remove'), ask: idsOf('ask'), reasons }
}

function refuseAnswer(flag: string, verbs: readonly AnswerVerb[]): FlagError {
  if (verbs.length === 0)
    return refuseFlag(flag, 'no question has this id, because it was answered or its rows have changed', {
      withFlags: 'run the review without decisions to list them',
      withoutFlags: 'reload the page to list the current questions',
    })
  const flags = verbs.map((verb) => `--${verb}`).join(' or ')
  return new FlagError(`${flag}: this id takes ${flags}`, 'its question does not offer this answer. Choose another one')
}
