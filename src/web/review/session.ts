/** The user's decisions in a review. They are kept in the browser, and the server proves them in rounds. */
import { groupBy } from '#base/group-by'
import { looksLikePattern } from '#policies/patterns/parse-pattern'
import type { ConnectionChange } from '#query/inbox/access/access-change'
import type { InboxAnswer, InboxRow } from '#query/inbox/describe-row'
import type { InboxCard } from '#query/inbox/list-cards'
import type { Refusal, SessionDecision, SessionScope } from '#query/inbox/prove-session'
import type { ListedAnswer } from '#query/inbox/word-saved-answers'

/** `title` and `text` are the words of its question and its choice. The decisions of one answer have the same `step`. */
export type WordedDecision = SessionDecision & {
  readonly title: string
  readonly text: string
  readonly step?: string
  /** Set if it allows, blocks or removes one connection. */
  readonly change?: ConnectionChange
}

export type MadeDecision = WordedDecision & { readonly round: number }

export type BrowserSession = SessionScope & {
  readonly decisions: readonly MadeDecision[]
  /** The decisions of earlier rounds go to the server. The others wait for the next check. */
  readonly checkedRounds: number
  /** The ids of questions. */
  readonly skipped: readonly string[]
  readonly refused: readonly RefusedDecision[]
  /** Unset until the user has continued with the saved answers of a checkout, or has discarded them. */
  readonly hasBegun?: boolean
  /** The saved answers that did not fit this review. */
  readonly unfit?: readonly ListedAnswer[]
  /** Why the server could not save the latest answers. */
  readonly saveProblem?: string | undefined
  /** Why the record could not be read again. */
  readonly readProblem?: string | undefined
  readonly listsUsual?: boolean
  /** That of the latest screen. Each new decision remembers it. */
  readonly linesDigest?: string | undefined
  /** Changes whenever the files do. */
  readonly generation: number
  /** The last write, until the next decision. */
  readonly written?: WrittenFiles | undefined
}

/** `commands` make the same decisions on the command line. */
type WrittenFiles = {
  readonly paths: readonly string[]
  readonly commands: readonly string[]
  readonly answers: number
}

export type RefusedDecision = { readonly decision: WordedDecision; readonly message: string }

export const emptySession: BrowserSession = { decisions: [], checkedRounds: 0, skipped: [], refused: [], generation: 0 }

export function checkedOf({ decisions, checkedRounds }: BrowserSession): readonly (readonly MadeDecision[])[] {
  const checked = decisions.filter(({ round }) => round < checkedRounds).toSorted((a, b) => a.round - b.round)
  return [...groupBy(checked, ({ round }) => round).values()]
}

export function pendingOf({ decisions, checkedRounds }: BrowserSession): readonly MadeDecision[] {
  return decisions.filter(({ round }) => round >= checkedRounds)
}

/** The decisions of one answer, which are undone together. */
export type UndoStep = readonly [MadeDecision, ...MadeDecision[]]

/** Returns the answers, the oldest first. A pattern and an answer from the terminal have no `step`, and are listed by their words. */
export function stepsOf({ decisions }: BrowserSession): readonly UndoStep[] {
  return [...groupBy(decisions, ({ round, step, title }) => `${round} ${step ?? title}`).values()]
}

/** The unchecked decisions, by the ids of their items. */
export type UncheckedDecisions = ReadonlyMap<string | undefined, MadeDecision>

export function chosenOf(session: BrowserSession): UncheckedDecisions {
  return new Map(pendingOf(session).map((decision) => [decision.saw?.id, decision]))
}

export function isChosen(chosen: UncheckedDecisions, { decisions }: InboxAnswer): boolean {
  return decisions.every(({ verb, id, saw }) => chosen.get(saw.id)?.id === id && chosen.get(saw.id)?.verb === verb)
}

export function isAnswered(chosen: UncheckedDecisions, { subjects }: InboxCard): boolean {
  return subjects.every(({ id }) => chosen.has(id))
}

export function withAnswer(
  session: BrowserSession,
  { decisions, label }: InboxAnswer,
  about: Pick<WordedDecision, 'step' | 'title' | 'reason'>,
): BrowserSession {
  return decisions.reduce((all, decision) => withDecision(all, { ...decision, ...about, text: label }), session)
}

/** Gives a row this answer, or takes it back if the row has it. */
export function withRowToggled(
  session: BrowserSession,
  { items, title }: InboxRow,
  answer: InboxAnswer,
  reason?: string,
): BrowserSession {
  const chosen = chosenOf(session)
  if (isChosen(chosen, answer)) return items.flatMap((id) => chosen.get(id) ?? []).reduce(withoutDecision, session)
  return withAnswer(session, answer, { step: `row ${items[0]}`, title, reason })
}

/** Returns the session with the saved decisions. The last round stays open, so that the next answers join it. */
export function withResumed(
  session: BrowserSession,
  decisions: readonly MadeDecision[],
  unfit: readonly ListedAnswer[],
): BrowserSession {
  return { ...session, decisions, unfit, checkedRounds: decisions.at(-1)?.round ?? 0, hasBegun: true }
}

function isAboutSame(a: WordedDecision, b: WordedDecision): boolean {
  return a.saw && b.saw ? a.saw.id === b.saw.id : a.id === b.id
}

/** Adds a decision, which replaces an unchecked one about the same question. A question can take several patterns. */
export function withDecision(session: BrowserSession, decision: WordedDecision): BrowserSession {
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
export function withOwnRound(session: BrowserSession, decisions: readonly WordedDecision[]): BrowserSession {
  return withAllChecked(decisions.reduce(withDecision, withAllChecked(session)))
}

export function withSkipped(session: BrowserSession, id: string): BrowserSession {
  return { ...session, skipped: [...new Set([...session.skipped, id])] }
}

/** Removes one decision. The other decisions of its round and of later ones are kept, and wait for the next check. */
export function withoutDecision(session: BrowserSession, decision: MadeDecision): BrowserSession {
  return {
    ...session,
    decisions: session.decisions.filter((one) => one !== decision),
    checkedRounds: Math.min(session.checkedRounds, decision.round),
  }
}

export function withAllChecked(session: BrowserSession): BrowserSession {
  return {
    ...session,
    checkedRounds: Math.max(session.checkedRounds, ...session.decisions.map(({ round }) => round + 1)),
  }
}

export function withRefusal(session: BrowserSession, { round, index, message }: Refusal): BrowserSession {
  const decision = checkedOf(session)[round]?.[index]
  if (decision === undefined) return session
  return { ...withoutDecision(session, decision), refused: [...session.refused, { decision, message }] }
}

/** Clears the session except for its scope, for new files or after the decisions are written. */
export function withoutDecisions({ start, direction, linesDigest, generation }: BrowserSession): BrowserSession {
  return { ...emptySession, hasBegun: true, start, direction, linesDigest, generation: generation + 1 }
}
