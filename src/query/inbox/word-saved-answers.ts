/** The words in which the terminal and the browser list saved answers. */

import { groupBy } from '#base/group-by'
import type { AnswerInFiles, JudgedAnswer, SavedAnswer } from './judge-saved-answers'

/** One answer as the user gave it, which can have a decision for each row of a table. */
export type ListedAnswer = {
  readonly date: string
  readonly title: string
  readonly text: string
  /** Why it is not resumed. */
  readonly note: string | null
  readonly isContradicted: boolean
  readonly decisions: readonly JudgedAnswer[]
}

export function listSavedAnswers(judged: readonly JudgedAnswer[]): readonly ListedAnswer[] {
  const groups = groupBy(judged, (answer) => keyOfListed(wordAnswer(answer)))
  return [...groups.values()].map((decisions) => ({ ...wordAnswer(decisions[0]), decisions }))
}

export function keyOfListed({ date, title, text, note }: Omit<ListedAnswer, 'decisions'>): string {
  return JSON.stringify([date, title, text, note])
}

function wordAnswer(answer: JudgedAnswer): Omit<ListedAnswer, 'decisions'> {
  const { saved, fit } = answer
  return {
    date: saved.savedAt?.slice(0, 'YYYY-MM-DD'.length) ?? 'Undated',
    title: answer.title ?? saved.title,
    text: textOf(answer),
    note: noteOf(answer),
    isContradicted: fit.kind === 'contradicted',
  }
}

const verbWords: Readonly<Record<SavedAnswer['verb'], string>> = {
  allow: 'Allow',
  deny: 'Block',
  ask: 'Ask the team',
  remove: 'Remove the rule',
}

/** The words of a table's answer, such as "As proposed", do not say what one of its rows got. */
function textOf({ saved, title = saved.title }: JudgedAnswer): string {
  return title === saved.title ? saved.text : verbWords[saved.verb]
}

const effects: Readonly<Record<AnswerInFiles, string>> = {
  allow: 'allow it',
  deny: 'block it',
  ask: 'allow it until its team answers',
}

function noteOf({ saved: { scope }, fit }: JudgedAnswer): string | null {
  switch (fit.kind) {
    case 'fits':
      return null
    case 'written':
      return `The files already ${effects[fit.inFiles]}.`
    case 'contradicted':
      return `The files now ${effects[fit.inFiles]}.`
    case 'changed':
      return 'Its question has changed, so the review asks it again.'
    case 'refused':
      return `It was refused: ${fit.cause.message}`
    case 'gone':
      return 'The review no longer has its question.'
    case 'elsewhere':
      return `This review does not have its question. It stays saved${scope === undefined ? '' : ` for ${scope}`}.`
  }
}
