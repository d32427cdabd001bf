/** Which questions are left, and in which order the page asks them. */
import { compareText } from '#base/text'
import type { InboxCard } from '#query/inbox/list-cards'
import { chosenOf, isAnswered, type ReviewSession } from '#query/inbox/review-session'
import { matchesRow } from './row-table'

export type CardListOptions = { readonly search: string; readonly isByOwner: boolean }

type CardLists = {
  /** The questions without an answer that match the search. */
  readonly listed: readonly InboxCard[]
  /** Those that the user must still answer or skip. */
  readonly due: readonly InboxCard[]
}

/**
 * Returns the cards to list, and the due ones in the order in which they are asked.
 * A refused decision is asked again first. The search orders the other due questions, and hides none of them.
 */
export function placeInReview(
  cards: readonly InboxCard[],
  session: ReviewSession,
  { search, isByOwner }: CardListOptions,
): CardLists {
  const chosen = chosenOf(session)
  const open = cards.filter((card) => !isAnswered(chosen, card))
  const isShared = ({ owners }: InboxCard): number => Number(owners.length !== 1)
  if (isByOwner) open.sort((a, b) => isShared(a) - isShared(b) || compareText(teamOf(a), teamOf(b)))
  const listed = open.filter((card) => matchesCard(card, search.trim().toLowerCase()))
  const rankOf = (card: InboxCard): number => (isRefused(session, card) ? 0 : listed.includes(card) ? 1 : 2)
  const due = open.filter(
    (card) => !session.skipped.includes(card.id) && (!card.isOptional || isRefused(session, card)),
  )
  return { listed, due: due.sort((a, b) => rankOf(a) - rankOf(b)) }
}

/** The demo asks its user to find the intruder, so that comes before the outage that its other pages show. */
export function withUnexplainedFirst(cards: readonly InboxCard[]): readonly InboxCard[] {
  return cards.toSorted((a, b) => Number(b.section === 'suspicious') - Number(a.section === 'suspicious'))
}

function matchesCard({ title, namespaces, owners, rows }: InboxCard, text: string): boolean {
  return (
    title.toLowerCase().includes(text) ||
    [...namespaces, ...owners].some((name) => name.toLowerCase() === text) ||
    rows.some((row) => matchesRow(row, text))
  )
}

export function teamOf({ owners }: InboxCard): string {
  return owners.length === 1 ? `Team ${owners[0]}` : 'Several teams'
}

export function isRefused({ refused }: ReviewSession, card: InboxCard): boolean {
  return refused.some(({ decision: { saw } }) => saw !== undefined && hasId(card, saw.id))
}

/** True for the id of the question, of one of its items, or of one of its connections. */
export function hasId(card: InboxCard, id: string): boolean {
  return [card, ...card.connections].some((one) => one.id === id) || card.rows.some(({ items }) => items.includes(id))
}
