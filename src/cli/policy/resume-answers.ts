/** The start of `policy review -i`: lists the saved answers, and asks which of them to continue with. */

import { pluralize } from '#base/text'
import { fittingOf, type JudgedAnswer, outdatedOf, type SavedAnswer } from '#query/inbox/judge-saved-answers'
import { type ListedAnswer, listSavedAnswers } from '#query/inbox/word-saved-answers'
import type { AnswerStore } from '#sources/policies/saved-answers'
import type { Io } from '../io'
import { say } from './ask-questions'
import type { ReadLine } from './line-reader'

/** `outdated` stay in the store until the files are written. */
type Resumption = { readonly resumed: readonly SavedAnswer[]; readonly outdated: readonly SavedAnswer[] }

const nothing: Resumption = { resumed: [], outdated: [] }

const labelWidth = 12

/** If the input ends at a prompt, nothing is resumed, and the answers stay saved. */
export async function resumeAnswers(
  io: Io,
  readLine: ReadLine,
  store: AnswerStore,
  judged: readonly JudgedAnswer[],
): Promise<Resumption> {
  if (judged.length === 0) return nothing
  const listed = listSavedAnswers(judged)
  const replace: (...change: Parameters<AnswerStore['change']>) => void = (added, removed) => {
    const problem = store.change(added, removed)
    if (problem !== undefined) say(io, `${problem}.`, 'Not saved  ')
  }
  say(io, `An earlier review of this directory left ${pluralize(judged.length, 'decision')} unwritten.`, '')
  for (const answer of listed) printSavedAnswer(io, answer)
  const key = await readKey(readLine, '\nEnter continues, n discards all of them: ', ['', 'y', 'yes', 'n', 'no'])
  if (key === undefined) return nothing
  if (key.startsWith('n')) {
    replace([], savedOf(judged))
    return nothing
  }
  const resumed = [...fittingOf(judged)]
  replace(resumed, savedOf(judged.filter(({ fit }) => fit.kind === 'fits')))
  for (const answer of listed.filter(({ isContradicted }) => isContradicted)) {
    io.out('\nThe files contradict this answer.\n')
    printSavedAnswer(io, answer)
    const choice = await readKey(readLine, '  m uses your answer, f keeps the files as they are: ', ['m', 'f'])
    if (choice === undefined) return nothing
    // The files have its item already, so it depends on no earlier round. The user has just seen their answer.
    const kept =
      choice === 'm' ? answer.decisions.map(({ renewed }) => ({ ...renewed, round: 0, sawLines: undefined })) : []
    replace(kept, savedOf(answer.decisions))
    resumed.push(...kept)
  }
  return { resumed, outdated: outdatedOf(judged) }
}

export function printSavedAnswer(io: Io, { date, title, text, note }: ListedAnswer): void {
  const indent = ' '.repeat(labelWidth)
  say(io, title, date.padEnd(labelWidth))
  say(io, text, `${indent}Your answer  `)
  if (note !== null) say(io, note, `${indent}Not resumed  `)
}

function savedOf(judged: readonly JudgedAnswer[]): readonly SavedAnswer[] {
  return judged.map(({ saved }) => saved)
}

async function readKey(readLine: ReadLine, prompt: string, keys: readonly string[]): Promise<string | undefined> {
  for (;;) {
    const key = (await readLine(prompt))?.trim().toLowerCase()
    if (key === undefined || keys.includes(key)) return key
  }
}
