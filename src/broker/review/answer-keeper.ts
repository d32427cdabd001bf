/** Lets the pages of `--web` list, resume and change the answers in the store that `-i` uses. */

import {
  fittingOf,
  type JudgedAnswer,
  judgeSavedAnswers,
  outdatedOf,
  type SavedAnswer,
} from '#query/inbox/judge-saved-answers'
import type { SessionDecision, SessionScope } from '#query/inbox/prove-session'
import { type ListedAnswer, listSavedAnswers } from '#query/inbox/word-saved-answers'
import { type AnswerStore, subjectOfAnswer } from '#sources/policies/saved-answers'
import type { Inbox } from './open-inbox'

/** Each function that changes the store returns the reason if it cannot. */
export type AnswerKeeper = Pick<AnswerStore, 'change'> & {
  readonly count: () => number
  readonly list: (scope: SessionScope) => Promise<readonly ListedAnswer[]>
  /** Adds the answers that a browser has kept for release 0.9.0, unless their items have newer ones. */
  readonly adopt: (answers: readonly SavedAnswer[]) => string | undefined
  readonly discard: () => string | undefined
  /** Drops every answer about the items of these decisions, once the files have them, and those that were shown as outdated. */
  readonly settle: (written: readonly SessionDecision[]) => string | undefined
  readonly resume: (scope: SessionScope) => Promise<ResumedAnswers>
}

/** The answers that do not fit stay saved. `unfit` lists them, and `leftOut` counts their decisions. */
type ResumedAnswers = {
  readonly answers: readonly SavedAnswer[]
  readonly unfit: readonly ListedAnswer[]
  readonly leftOut: number
}

export function createAnswerKeeper(store: AnswerStore, readInbox: () => Promise<Inbox>): AnswerKeeper {
  let outdated: readonly SavedAnswer[] = []
  const judge = async (scope: SessionScope): Promise<readonly JudgedAnswer[]> => {
    const saved = store.read()
    if (saved.length === 0) return []
    const inbox = await readInbox()
    return judgeSavedAnswers(saved, store.scope, (rounds) =>
      inbox.review({ ...scope, rounds: rounds.map((round) => round.map(decisionOf)) }),
    )
  }
  return {
    change: store.change,
    count: () => store.read().length,
    list: async (scope) => listSavedAnswers(await judge(scope)),
    adopt(answers) {
      const answered = new Set(store.read().map(subjectOfAnswer))
      const added = answers.flatMap((one) => (answered.has(subjectOfAnswer(one)) ? [] : { ...one, savedAt: null }))
      return store.change(added, [])
    },
    discard: () => store.change([], store.read()),
    settle(written) {
      const settled = new Set(written.map(subjectOfAnswer))
      return store.change([], [...outdated, ...store.read().filter((answer) => settled.has(subjectOfAnswer(answer)))])
    },
    async resume(scope) {
      const judged = await judge(scope)
      const answers = fittingOf(judged)
      const replaced = judged.flatMap(({ saved, fit }) => (fit.kind === 'fits' ? saved : []))
      const unfit = judged.filter(({ fit }) => fit.kind !== 'fits')
      // The page saves these answers again, and reports if that fails.
      store.change(answers, replaced)
      outdated = outdatedOf(judged)
      return { answers, unfit: listSavedAnswers(unfit), leftOut: unfit.length }
    },
  }
}

/** Returns the fields that a page sends, so that its request finds this proof in the cache. */
function decisionOf({ verb, id, reason, except, saw, sawLines }: SavedAnswer): SessionDecision {
  return { verb, id, reason, except, saw, sawLines }
}
