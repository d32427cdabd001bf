/** The state of a review in the browser, and its changes. The server proves its decisions in rounds. */
import { undefinedOnError } from '#base/failure'
import { groupBy } from '#base/group-by'
import { looksLikePattern, parsePattern } from '#policies/patterns/parse-pattern'
import { printPattern } from '#policies/patterns/pattern'
import type { ConnectionChange } from './access/access-change'
import type { InboxAnswer, InboxRow } from './describe-row'
import type { InboxCard } from './list-cards'
import type { Refusal, RefusalCause, Session, SessionDecision, SessionScope } from './prove-session'
import { keyOfListed, type ListedAnswer } from './word-saved-answers'

/** `title` and `text` are the words of its question and its choice. The decisions of one answer have the same `step`. */
export type WordedDecision = SessionDecision & {
  readonly title: string
  readonly text: string
  readonly step?: string
  /** Set if it allows, blocks or removes one connection. */
  readonly change?: ConnectionChange
  /** Set if it only adds `except` to the guarantee `id`. */
  readonly isException?: boolean
}

export type MadeDecision = WordedDecision & { readonly round: number }

export type ReviewSession = SessionScope & {
  readonly decisions: readonly MadeDecision[]
  /** The decisions of earlier rounds go to the server. The others wait for the next check. */
  readonly checkedRounds: number
  /** The ids of questions. */
  readonly skipped: readonly string[]
  /** They stay saved until the user dismisses them, or answers their questions again. */
  readonly refused: readonly RefusedDecision[]
  /** The saved answers that did not fit this review. They stay saved while they are in this list. */
  readonly unfit: readonly ListedAnswer[]
  readonly listsUsual?: boolean | undefined
  /** That of the screen on which the user decides. Each new decision remembers it. */
  readonly linesDigest?: string | undefined
  /** The last write, until the next decision. */
  readonly written?: WrittenFiles | undefined
}

/** Another tab can change the session first, so a change must not depend on the identity or the position of a decision. */
export type SessionChange = (session: ReviewSession) => ReviewSession

/** A session as the server of `--web` or of a recording keeps it for all tabs. */
export type KeptSession = {
  readonly session: ReviewSession
  /** Differs after each change. The server takes only a change of its present revision. */
  readonly revision: string
  /** Set until the user has continued with the answers of an earlier review, or has discarded them. */
  readonly hasOffer: boolean
  /** Changes whenever the files do. */
  readonly generation: number
  /** Why the server could not save the latest answers on disk. */
  readonly saveProblem?: string | undefined
}

/** `commands` make the same decisions on the command line. */
type WrittenFiles = {
  readonly paths: readonly string[]
  readonly commands: readonly string[]
  readonly answers: number
}

export type RefusedDecision = RefusalCause & { readonly decision: MadeDecision }

export const emptySession: ReviewSession = { decisions: [], checkedRounds: 0, skipped: [], refused: [], unfit: [] }

export function checkedOf({ decisions, checkedRounds }: ReviewSession): readonly (readonly MadeDecision[])[] {
  const checked = decisions.filter(({ round }) => round < checkedRounds).toSorted((a, b) => a.round - b.round)
  return [...groupBy(checked, ({ round }) => round).values()]
}

/** Returns the checked decisions with only the fields that the proof reads, so that equal requests share one proof. */
export function roundsOf(session: ReviewSession): Session['rounds'] {
  return checkedOf(session).map((round) => round.map(withoutWords))
}

export function withoutWords({ verb, id, reason, except, saw, sawLines }: SessionDecision): SessionDecision {
  return { verb, id, reason, except, saw, sawLines }
}

export function pendingOf({ decisions, checkedRounds }: ReviewSession): readonly MadeDecision[] {
  return decisions.filter(({ round }) => round >= checkedRounds)
}

/** True if the files have changed since the user gave an unchecked answer, which may therefore no longer hold. */
export function hasOutdatedPending(session: ReviewSession): boolean {
  return (
    session.linesDigest !== undefined && pendingOf(session).some(({ sawLines }) => sawLines !== session.linesDigest)
  )
}

/** The decisions of one answer, which are undone together. */
export type UndoStep = readonly [MadeDecision, ...MadeDecision[]]

/** Returns the answers, the oldest first. A pattern and an answer from the terminal have no `step`, and are listed by their words. */
export function stepsOf({ decisions }: ReviewSession): readonly UndoStep[] {
  return [...groupBy(decisions, ({ round, step, title }) => `${round} ${step ?? title}`).values()]
}

/** The unchecked decisions, by the ids of their items. */
export type UncheckedDecisions = ReadonlyMap<string | undefined, MadeDecision>

export function chosenOf(session: ReviewSession): UncheckedDecisions {
  return new Map(pendingOf(session).map((decision) => [decision.saw?.id, decision]))
}

export function isChosen(chosen: UncheckedDecisions, { decisions }: InboxAnswer): boolean {
  return decisions.every(({ verb, id, saw }) => chosen.get(saw.id)?.id === id && chosen.get(saw.id)?.verb === verb)
}

export function isAnswered(chosen: UncheckedDecisions, { subjects }: InboxCard): boolean {
  return subjects.every(({ id }) => chosen.has(id))
}

export function withAnswer(
  session: ReviewSession,
  { decisions, label }: InboxAnswer,
  about: Pick<WordedDecision, 'step' | 'title' | 'reason'>,
): ReviewSession {
  return decisions.reduce((all, decision) => withDecision(all, { ...decision, ...about, text: label }), session)
}

/** Returns the change that gives a row this answer, or that takes it back if the row has it in `chosen`. */
export function toggleRow(
  chosen: UncheckedDecisions,
  { items, title }: InboxRow,
  answer: InboxAnswer,
  reason?: string,
): SessionChange {
  if (!isChosen(chosen, answer))
    return (session) => withAnswer(session, answer, { step: `row ${items[0]}`, title, reason })
  return (session) => items.flatMap((id) => chosen.get(id) ?? []).reduce(withoutDecision, session)
}

/** Returns the session with the saved decisions, all of which the next screen includes. */
export function withResumed(
  session: ReviewSession,
  saved: Pick<ReviewSession, 'decisions' | 'refused' | 'unfit'>,
): ReviewSession {
  return withAllChecked({ ...session, ...saved, checkedRounds: 0 })
}

function isAboutSame(a: WordedDecision, b: WordedDecision): boolean {
  return a.saw && b.saw ? a.saw.id === b.saw.id : a.id === b.id
}

/** Adds a decision, which replaces an unchecked one about the same question. A question can take several patterns. */
export function withDecision(session: ReviewSession, decision: WordedDecision): ReviewSession {
  const replaced = pendingOf(session).filter((one) =>
    looksLikePattern(one.id) || looksLikePattern(decision.id) ? one.id === decision.id : isAboutSame(one, decision),
  )
  return {
    ...session,
    decisions: [
      ...session.decisions.filter((one) => !replaced.includes(one)),
      { ...decision, sawLines: session.linesDigest ?? '', round: session.checkedRounds },
    ],
    skipped: session.skipped.filter((id) => id !== decision.saw?.id && id !== decision.step),
    refused: session.refused.filter((one) => !isAboutSame(one.decision, decision)),
    written: undefined,
  }
}

/** Adds decisions that are checked at once, after all earlier ones. A later change can so reverse an earlier one. */
export function withOwnRound(session: ReviewSession, decisions: readonly WordedDecision[]): ReviewSession {
  return withAllChecked(decisions.reduce(withDecision, withAllChecked(session)))
}

export function withSkipped(session: ReviewSession, id: string): ReviewSession {
  return { ...session, skipped: [...new Set([...session.skipped, id])] }
}

/**
 * Removes one decision, and the exceptions to it if it is a guarantee.
 * The other decisions of its round and of later ones are kept, and wait for the next check.
 */
export function withoutDecision(session: ReviewSession, decision: MadeDecision): ReviewSession {
  if (!session.decisions.some((one) => isSameDecision(one, decision))) return session
  return {
    ...session,
    decisions: session.decisions.filter((one) => !isSameDecision(one, decision) && !isExceptionTo(one, decision)),
    checkedRounds: Math.min(session.checkedRounds, decision.round),
  }
}

function isSameDecision(a: MadeDecision, b: MadeDecision): boolean {
  return a.round === b.round && a.verb === b.verb && a.id === b.id && a.saw?.id === b.saw?.id
}

/** An exception names its guarantee, so it would state that guarantee again. */
function isExceptionTo(exception: MadeDecision, { verb, id, round, isException }: MadeDecision): boolean {
  if (!exception.isException || isException || verb !== 'deny' || exception.round <= round) return false
  return spellingOf(exception.id) === spellingOf(id)
}

function spellingOf(pattern: string): string {
  return undefinedOnError(() => printPattern(parsePattern(pattern, 'a guarantee'))) ?? pattern
}

export function withAllChecked(session: ReviewSession): ReviewSession {
  return {
    ...session,
    checkedRounds: Math.max(session.checkedRounds, ...session.decisions.map(({ round }) => round + 1)),
  }
}

export function withRefusal(session: ReviewSession, { round, index, message, again }: Refusal): ReviewSession {
  const decision = checkedOf(session)[round]?.[index]
  if (decision === undefined) return session
  const exceptions = session.decisions
    .filter((one) => isExceptionTo(one, decision))
    .map((one) => ({ decision: one, message: 'it is an exception to a guarantee that was refused' }))
  return {
    ...withoutDecision(session, decision),
    refused: [...session.refused, { decision, message, again }, ...exceptions],
  }
}

/** Gives a refused answer again. It overrides only the lines that its refusal has quoted, even if the files have changed since. */
export function withRepeated(session: ReviewSession, { decision, again }: RefusedDecision): ReviewSession {
  const repeated = withOwnRound({ ...session, linesDigest: again?.sawLines }, [{ ...decision, ...again }])
  return { ...repeated, linesDigest: session.linesDigest }
}

export function withoutRefusal(session: ReviewSession, { decision }: RefusedDecision): ReviewSession {
  return { ...session, refused: session.refused.filter((one) => !isSameDecision(one.decision, decision)) }
}

export function withoutUnfit(session: ReviewSession, answers: readonly ListedAnswer[]): ReviewSession {
  const keys = answers.map(keyOfListed)
  return { ...session, unfit: session.unfit.filter((answer) => !keys.includes(keyOfListed(answer))) }
}

/** Starts again in the same scope, without these decisions. Those that another tab has made since are kept. */
export function withoutDecisions(session: ReviewSession, decisions: readonly MadeDecision[]): ReviewSession {
  const { start, direction, refused, unfit } = session
  const kept = session.decisions.filter((one) => !decisions.some((other) => isSameDecision(one, other)))
  return { ...emptySession, start, direction, refused, unfit, decisions: kept, checkedRounds: kept[0]?.round ?? 0 }
}
