/** Keeps the session of `--web` or of a recording for all tabs, and saves its answers in the store that `-i` uses. */

import { badArgument } from '#base/failure'
import { sha256Hex } from '#base/hash'
import { withoutEqual } from '#base/without-equal'
import {
  fittingOf,
  type JudgedAnswer,
  judgeSavedAnswers,
  outdatedOf,
  type SavedAnswer,
} from '#query/inbox/judge-saved-answers'
import type { SessionDecision } from '#query/inbox/prove-session'
import {
  emptySession,
  type KeptSession,
  type RefusedDecision,
  type ReviewSession,
  stepsOf,
  withoutDecisions,
  withoutWords,
  withResumed,
} from '#query/inbox/review-session'
import { keyOfListed, type ListedAnswer, listSavedAnswers } from '#query/inbox/word-saved-answers'
import { type AnswerStore, placeOf, type ReviewProgress, subjectOfAnswer } from '#sources/policies/saved-answers'
import type { ChangedSession } from '#wire/review-session-record'
import type { Inbox } from './open-inbox'

export type SessionKeeper = {
  readonly read: () => Promise<KeptSession>
  /** `isTaken` is false if the session has another revision by now. The page then repeats its change on the present one. */
  readonly change: (changed: ChangedSession) => KeptSession & { readonly isTaken: boolean }
  /** Lists the answers that are saved for the directory. */
  readonly list: () => Promise<readonly ListedAnswer[]>
  /** Continues with the saved answers that fit the review. The others stay saved. */
  readonly resume: () => Promise<KeptSession>
  /** Deletes these saved answers, and starts in the scope of the command. Throws if it cannot. */
  readonly discard: (answers: readonly SavedAnswer[]) => KeptSession
  /** Saves the answers that a browser has kept for release 0.9.0, unless their items have newer ones. Throws if it cannot. */
  readonly adopt: (answers: readonly SavedAnswer[]) => KeptSession
  /** Drops every answer about the items of these decisions, once the files have them, and those that were shown as outdated. */
  readonly settle: (written: readonly SessionDecision[], paths: readonly string[], commands: readonly string[]) => void
}

/** The files of `--web`. A recording has none, and leaves the answers of earlier reviews to the terminal. */
export type FollowedFiles = {
  readonly readInbox: () => Promise<Inbox>
  /** Raises the generation if the files on disk have changed. */
  readonly follow: () => Promise<void>
  readonly generation: () => number
}

export function createSessionKeeper(store: AnswerStore, files?: FollowedFiles): SessionKeeper {
  let session: ReviewSession = { ...emptySession, ...(files && store.readProgress()) }
  let hasBegun = files === undefined
  let outdated: readonly SavedAnswer[] = []
  /** What the store has of this session. */
  let saved: readonly SavedAnswer[] = []
  let saveProblem: string | undefined

  const describe = (): KeptSession => {
    const hasOffer = !hasBegun && store.read().length > 0
    const state = { session, hasOffer, generation: files?.generation() ?? 0, saveProblem }
    return { ...state, revision: sha256Hex(JSON.stringify(state), 16) }
  }
  const save = (): void => {
    const scope = store.scopeWith(session)
    const refused = session.refused.map(({ decision, ...refusal }) => ({ ...decision, refusal }))
    const own = [...session.decisions, ...refused].map((decision) => ({ ...decision, scope }))
    const places = new Set(own.map(placeOf))
    const unfit = session.unfit.flatMap(({ decisions }) => decisions.map(savedOfUnfit))
    const answers = [...unfit.filter((answer) => !places.has(placeOf(answer))), ...own]
    saveProblem = store.change(withoutEqual(answers, saved), withoutEqual(saved, answers), progressOf(session))
    if (saveProblem === undefined) saved = answers
  }
  const changeStore = (added: readonly SavedAnswer[], removed: readonly SavedAnswer[]): void => {
    const problem = store.change(added, removed)
    if (problem !== undefined) throw badArgument(problem)
  }
  const judge = async (): Promise<readonly JudgedAnswer[]> => {
    if (files === undefined) return []
    const inbox = await files.readInbox()
    const { start, direction } = session
    return judgeSavedAnswers(store.read(), store.scopeWith(session), (rounds) =>
      inbox.review({ start, direction, rounds: rounds.map((round) => round.map(withoutWords)) }),
    )
  }
  return {
    async read() {
      await files?.follow()
      if (saveProblem !== undefined) save()
      return describe()
    },
    change({ revision, unfit, keepsWritten, ...changed }) {
      if (revision !== describe().revision) return { ...describe(), isTaken: false }
      session = {
        ...changed,
        unfit: session.unfit.filter((answer) => unfit.includes(keyOfListed(answer))),
        written: keepsWritten ? session.written : undefined,
      }
      hasBegun ||= session.decisions.length > 0
      save()
      return { ...describe(), isTaken: true }
    },
    list: async () => listSavedAnswers(await judge()),
    async resume() {
      const judged = await judge()
      // The store lacks some answers of this session, and they would be lost.
      if (saveProblem !== undefined) throw badArgument(saveProblem)
      const unfit = listSavedAnswers(judged.filter(({ fit }) => fit.kind !== 'fits' && fit.kind !== 'refused'))
      session = withResumed(session, { decisions: fittingOf(judged), refused: judged.flatMap(refusedOf), unfit })
      saved = judged.map((answer) => answer.saved)
      outdated = outdatedOf(judged)
      hasBegun = true
      save()
      return describe()
    },
    discard(answers) {
      // Another tab has continued with them.
      if (hasBegun) return describe()
      changeStore([], answers)
      session = emptySession
      return describe()
    },
    adopt(answers) {
      const answered = new Set(store.read().map(subjectOfAnswer))
      changeStore(
        answers.flatMap((one) => (answered.has(subjectOfAnswer(one)) ? [] : { ...one, savedAt: null })),
        [],
      )
      return describe()
    },
    settle(written, paths, commands) {
      const keys = new Set(written.map(keyOfDecision))
      const decisions = session.decisions.filter((decision) => keys.has(keyOfDecision(decision)))
      const answers = stepsOf({ ...session, decisions }).length
      const subjects = new Set(written.map(subjectOfAnswer))
      const settled = store.read().filter((answer) => subjects.has(subjectOfAnswer(answer)))
      store.change([], [...outdated, ...settled])
      session = { ...withoutDecisions(session, decisions), unfit: [], written: { paths, commands, answers } }
      // The other unfit answers stay saved for their own reviews. The answers that were given meanwhile are saved again.
      saved = []
      hasBegun = true
      save()
    },
  }
}

/** The question about a contradiction replaces the refusal, so the answer is resumed once the files permit it. */
function savedOfUnfit({ saved, fit }: JudgedAnswer): SavedAnswer {
  const { refusal: _, ...answer } = saved
  return fit.kind === 'contradicted' ? answer : saved
}

function refusedOf({ saved: { refusal: _, ...decision }, fit }: JudgedAnswer): readonly RefusedDecision[] {
  return fit.kind === 'refused' ? [{ ...fit.cause, decision }] : []
}

function progressOf({ start, direction, skipped }: ReviewSession): ReviewProgress {
  return { start, direction, skipped }
}

function keyOfDecision(decision: SessionDecision): string {
  return JSON.stringify(withoutWords(decision))
}
