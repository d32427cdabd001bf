/** `policy review -i`: collects decisions, proves them in one batch, and asks again about what they leave or uncover. */

import { printLabeledField } from '#base/terminal'
import { withoutEqual } from '#base/without-equal'
import { editedSince } from '#policies/reconcile/edited-since'
import { CompileNeeded } from '#policies/reconcile/refuse-edits'
import { itemsOf, type Question, usualId } from '#policies/review/questions/question'
import { questionOfItem, withoutItems } from '#policies/review/questions/split-question'
import type { ClusterReview } from '#policies/review/review-cluster'
import { summarizeReview } from '#policies/review/summarize-review'
import { fittingOf, inRounds, judgeAnswer, judgeSavedAnswers, type SavedAnswer } from '#query/inbox/judge-saved-answers'
import { digestsOf, type Reviews } from '#query/inbox/prove-session'
import { givenLinesOf, guardUnseenLines } from '#query/inbox/seen-lines'
import { listSavedAnswers } from '#query/inbox/word-saved-answers'
import { type GivenDecision, printDecisionFlags, proveBatch } from '#query/review/given-decisions'
import type { AnswerStore } from '#sources/policies/saved-answers'
import { isBlocking } from '#wire/review-sections'
import { type Io, terminalStyle } from '../io'
import { askQuestions, type Dialog, say, type Terminal, type TypedDecision } from './ask-questions'
import { openLineReader } from './line-reader'
import { printSavedAnswer, resumeAnswers } from './resume-answers'

/** Applies decisions to the files, or to those of an `earlier` round. It writes nothing, and throws if it refuses one. */
type DecideRound = (decisions: readonly GivenDecision[], earlier?: Reviews) => Reviews

export type Interaction = {
  /** Has the edits of all rounds. */
  readonly review: ClusterReview
  /** Each round is one command, because its ids exist only after the round before. */
  readonly rounds: readonly (readonly GivenDecision[])[]
  /** The saved answers that have no further use once the files are written. */
  readonly settled: readonly SavedAnswer[]
}

type InteractiveSetting = {
  /** The decisions of the command line. */
  readonly given: readonly GivenDecision[]
  /** Set if unused rules are always asked about. */
  readonly failsOnUnused: boolean
  readonly answers: AnswerStore
}

export async function reviewInteractively(
  io: Io,
  decide: DecideRound,
  { given, failsOnUnused, answers }: InteractiveSetting,
): Promise<Interaction> {
  const rounds = given.length === 0 ? [] : [given]
  let reviews = decide(given)
  const [first] = reviews
  const givenLines = givenLinesOf(first)
  const asksOptional = failsOnUnused || !reviews[0].outcome.items.some(isBlocking)
  // An item that was skipped, or that its decision did not settle, is left to the printed review.
  const seen = new Set<string>()
  const proven: SavedAnswer[] = []
  const { readLine, close } = openLineReader(io)
  try {
    const judged = judgeSavedAnswers(answers.read(), answers.scope, (earlier) => replay(decide, reviews, earlier))
    const saved = await resumeAnswers(io, readLine, answers, judged)
    const savedRounds = inRounds(saved.resumed)
    const save = createSaver(io, answers, saved.resumed)
    for (let number = 0, hasQuit = false; !hasQuit; number++) {
      const questions = openQuestions(reviews[0], asksOptional, seen)
      const digests = digestsOf(reviews[0])
      const [own = [], ...later] = savedRounds.slice(number)
      const resumed = (number === 0 ? own : stillFitting(io, reviews[0], answers.scope, own)).map(toTyped)
      if (questions.length + resumed.length === 0) break
      if (number > 0) io.out('\nYour decisions hold, and they raise further questions.\n')
      const toSaved = ({ item, ...decision }: TypedDecision): SavedAnswer => ({
        ...decision,
        sawLines: decision.sawLines ?? givenLines.digest,
        round: number,
        saw: item === undefined ? undefined : { id: item, digest: digests.get(item) ?? '' },
      })
      const keep: Terminal['keep'] = (decisions) => save([...proven, ...decisions.map(toSaved), ...later.flat()])
      const earlier = reviews
      const prove = guardUnseenLines(givenLines, earlier[0], (some: readonly TypedDecision[]) => decide(some, earlier))
      const round = await playRound({ io, readLine, keep }, questions, resumed, prove)
      for (const { id } of questions.flatMap(itemsOf)) seen.add(id)
      keep(round.dialog.decisions)
      hasQuit = round.dialog.hasQuit
      if (round.reviews === undefined) break
      rounds.push(round.dialog.decisions)
      proven.push(...round.dialog.decisions.map(toSaved))
      reviews = round.reviews
    }
    return {
      review: { ...reviews[0], ...editedSince(first.given, reviews[0].workspace) },
      rounds,
      settled: [...proven, ...saved.outdated],
    }
  } finally {
    await close()
  }
}

function openQuestions(review: ClusterReview, asksOptional: boolean, seen: ReadonlySet<string>): readonly Question[] {
  return summarizeReview(review)
    .questions.filter((question) => asksOptional || question.topic !== 'optional')
    .flatMap((question) => {
      // One word takes all usual items, so their question is asked whole or not at all.
      if (question.topic === 'usual') return itemsOf(question).every(({ id }) => seen.has(id)) ? [] : question
      return withoutItems(question, ({ id, choices }) => seen.has(id) || choices.length === 0)
    })
}

function replay(decide: DecideRound, start: Reviews, rounds: Interaction['rounds']): ClusterReview {
  return rounds.reduce((earlier, decisions) => decide(decisions, earlier), start)[0]
}

/** Returns the resumed answers of a later round, and prints those that the new answers of earlier rounds have outdated. */
function stillFitting(
  io: Io,
  review: ClusterReview,
  scope: string,
  resumed: readonly SavedAnswer[],
): readonly SavedAnswer[] {
  const judged = resumed.map((answer) => judgeAnswer(review, scope, answer))
  const unfit = judged.filter(({ fit }) => fit.kind !== 'fits')
  for (const answer of listSavedAnswers(unfit)) printSavedAnswer(io, answer)
  return fittingOf(judged)
}

function toTyped({ saw, round: _, ...decision }: SavedAnswer): TypedDecision {
  return { ...decision, item: saw?.id }
}

/**
 * Returns a function that takes all answers of this review, and saves what has changed.
 * If that fails, as on a full disk, it prints flags that repeat them.
 */
function createSaver(
  io: Io,
  store: AnswerStore,
  resumed: readonly SavedAnswer[],
): (all: readonly SavedAnswer[]) => void {
  let saved = resumed
  return (all) => {
    const problem = store.change(withoutEqual(all, saved), withoutEqual(saved, all))
    if (problem === undefined) saved = all
    else if (all.length > 0) {
      say(io, `${problem}. These flags repeat your decisions so far:`, 'Not saved  ')
      io.out(`${printDecisionFlags(all)}\n`)
    }
  }
}

type Round = { readonly dialog: Dialog; readonly reviews?: Reviews }
type Prove = (decisions: readonly TypedDecision[]) => Reviews

/** Asks until the proof takes all decisions. `reviews` is absent if the user made none. */
async function playRound(
  terminal: Terminal,
  questions: readonly Question[],
  resumed: readonly TypedDecision[],
  prove: Prove,
): Promise<Round> {
  const answered = new Set(resumed.map(({ item }) => item))
  const open = questions.flatMap((question) =>
    withoutItems(question, ({ id, section }) => answered.has(id) || (section === 'usual' && answered.has(usualId))),
  )
  const done = Math.max(0, questions.length - open.length)
  let dialog = await askQuestions(terminal, { decisions: resumed, done, open, hasQuit: false })
  while (dialog.decisions.length > 0) {
    const proof = proveBatch(dialog.decisions, prove)
    if (proof.kind === 'proven') return { dialog, reviews: proof.result }
    const { decision, error } = proof
    if (error instanceof CompileNeeded) {
      terminal.io.out('\nYour answers are saved. Once the files are compiled, -i offers to continue with them.\n')
      throw error
    }
    terminal.io.out('\n')
    const lines = [...error.message.split('\n'), 'Your other decisions are kept.']
    terminal.io.out(`${printLabeledField(terminalStyle(terminal.io), 'Refused    ', lines).join('\n')}\n`)
    const again = await askQuestions(terminal, {
      decisions: dialog.decisions.filter((one) => one !== decision),
      done: Math.max(0, dialog.done - 1),
      open: questions.flatMap((question) => questionsAbout(question, decision)),
      hasQuit: false,
    })
    dialog = { ...again, hasQuit: again.hasQuit || dialog.hasQuit }
  }
  return { dialog }
}

function questionsAbout(question: Question, { item }: TypedDecision): readonly Question[] {
  if (item === usualId) return question.topic === 'usual' ? [question] : []
  return itemsOf(question).flatMap((own) => (own.id === item ? questionOfItem(question, own) : []))
}
