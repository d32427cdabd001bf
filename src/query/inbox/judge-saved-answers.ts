/** Compares the answers that `-i` and `--web` have saved with today's review. Both resume only those that still fit. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { QueryError } from '#diagnosis/context/query-error'
import { isDeniedByUser } from '#policies/decisions/decided-needs'
import { needOfId } from '#policies/decisions/ids'
import type { AnswerVerb } from '#policies/items/choices'
import { needTitle } from '#policies/needs/need'
import { looksLikePattern } from '#policies/patterns/parse-pattern'
import { findAllowedItem, findDeniedGroup } from '#policies/review/decide/find-item'
import { usualId } from '#policies/review/questions/question'
import type { ClusterReview } from '#policies/review/review-cluster'
import { digestOf } from '#policies/store/item-id'
import { isBlocking } from '#wire/review-sections'
import { digestsOf, type RefusalCause, type SeenQuestion, type SessionDecision } from './prove-session'

/** `saw` names its item. `title` and `text` are the words of its question and of the choice. */
export type SavedAnswer = SessionDecision & {
  readonly round: number
  readonly title: string
  readonly text: string
  /** The store adds this time. It is null for an answer that the browser of 0.9.0 kept. */
  readonly savedAt?: string | null
  /** The flags that chose the namespaces of its review, such as `-n shop`. Release 0.10.0 stored none. */
  readonly scope?: string
  /** Set if a review has refused it. Releases up to 0.14.0 stored no such answer. */
  readonly refusal?: RefusalCause
}

/** The answer that the files give to an item. */
export type AnswerInFiles = Exclude<AnswerVerb, 'remove'>

export type AnswerFit =
  /** Its item is as the user saw it. */
  | { readonly kind: 'fits' }
  /** The files have the same answer by now, or another. */
  | { readonly kind: 'written' | 'contradicted'; readonly inFiles: AnswerInFiles }
  /** Its item covers something else now, no longer exists, or is outside the scope of this review. */
  | { readonly kind: 'changed' | 'gone' | 'elsewhere' }
  /** It waits until the user dismisses or replaces it. */
  | { readonly kind: 'refused'; readonly cause: RefusalCause }

export type JudgedAnswer = {
  readonly saved: SavedAnswer
  /** Gives the same answer to the item as it is now. */
  readonly renewed: SavedAnswer
  readonly fit: AnswerFit
  /** Set if it is about one connection. */
  readonly title?: string | undefined
  /** Set if a denial has ended its question. No saved answer lifts that denial. */
  readonly isOutranked?: boolean
}

/** Returns the review with these rounds of answers, and throws a `QueryError` if it refuses one. */
type ReviewAfter = (rounds: readonly (readonly SavedAnswer[])[]) => ClusterReview

/** Judges each round after the fitting answers of the earlier rounds, because its items can exist only then. */
export function judgeSavedAnswers(
  answers: readonly SavedAnswer[],
  scope: string,
  reviewAfter: ReviewAfter,
): readonly JudgedAnswer[] {
  const judged: JudgedAnswer[] = []
  for (const round of inRounds(answers)) {
    try {
      const review = reviewAfter(inRounds(fittingOf(judged)))
      judged.push(...round.map((saved) => judgeAnswer(review, scope, saved)))
    } catch (error) {
      if (!(error instanceof QueryError)) throw error
      // The user gets the same refusal, and answers that question again. This round is checked after that.
      judged.push(...round.map((saved) => withStoredRefusal({ saved, renewed: saved, fit: { kind: 'fits' } })))
    }
  }
  return judged
}

export function inRounds(answers: readonly SavedAnswer[]): readonly (readonly SavedAnswer[])[] {
  const inOrder = answers.toSorted((a, b) => a.round - b.round)
  return [...groupBy(inOrder, ({ round }) => round).values()]
}

export function fittingOf(judged: readonly JudgedAnswer[]): readonly SavedAnswer[] {
  return judged.flatMap(({ renewed, fit }) => (fit.kind === 'fits' ? renewed : []))
}

/** Returns the answers that have no further use once this review is written. */
export function outdatedOf(judged: readonly JudgedAnswer[]): readonly SavedAnswer[] {
  return judged.flatMap(({ saved, fit }) => (['written', 'changed', 'gone'].includes(fit.kind) ? saved : []))
}

const cachedDigestsOf = memoize(digestsOf)

export function judgeAnswer(review: ClusterReview, scope: string, saved: SavedAnswer): JudgedAnswer {
  return withStoredRefusal(judgeItem(review, scope, saved))
}

/** A refused answer is never resumed by itself, and it outlasts its question. */
function withStoredRefusal(judged: JudgedAnswer): JudgedAnswer {
  const { refusal: cause, ...renewed } = judged.renewed
  const staysRefused = cause !== undefined && ['fits', 'changed', 'gone'].includes(judged.fit.kind)
  return { ...judged, renewed, fit: staysRefused ? { kind: 'refused', cause } : judged.fit }
}

function judgeItem(review: ClusterReview, scope: string, saved: SavedAnswer): JudgedAnswer {
  const { saw } = saved
  if (saw === undefined) return { saved, renewed: saved, fit: { kind: 'fits' } }
  const digest = cachedDigestsOf(review).get(saw.id)
  const renewed = { ...saved, saw: { id: saw.id, digest: digest ?? saw.digest } }
  const isUnchanged = digest === saw.digest || hasReleasedDigest(review, saved, saw)
  const need = needOfId(review.outcome.assessment, saved.id)
  const title = need && needTitle(need)
  const fit: AnswerFit = isUnchanged ? { kind: 'fits' } : whyUnfit(review, scope, saved, saw.id)
  const isOutranked = digest === undefined && fit.kind === 'contradicted' && fit.inFiles === 'deny'
  return { saved, renewed, title, fit, isOutranked }
}

function whyUnfit(review: ClusterReview, scope: string, saved: SavedAnswer, id: string): AnswerFit {
  const asked = askedItemsOf(review, id)
  const isOfScope = saved.scope === undefined ? review.isCluster : saved.scope === scope
  // Every scope has usual connections of its own.
  if (id === usualId && !isOfScope) return { kind: 'elsewhere' }
  if (asked.some(isBlocking)) return { kind: 'changed' }
  // A pattern says more than its item, so the answer of the files to that item neither repeats nor contradicts it.
  const inFiles = id === usualId || looksLikePattern(saved.id) ? undefined : findAnswerInFiles(review, id)
  if (inFiles !== undefined) return { kind: inFiles === saved.verb ? 'written' : 'contradicted', inFiles }
  if (asked.length > 0) return { kind: 'changed' }
  const isInOpenNamespace = review.reports.some(({ items }) => items.some((item) => item.id === id))
  return { kind: isOfScope && !isInOpenNamespace ? 'gone' : 'elsewhere' }
}

function askedItemsOf({ reports, isCluster }: ClusterReview, id: string): ClusterReview['reports'][number]['items'] {
  return reports
    .flatMap(({ affectsStatus, items }) => (affectsStatus || !isCluster ? items : []))
    .filter((item) => (id === usualId ? item.takenBy === 'usual' : item.id === id))
}

function findAnswerInFiles({ outcome }: ClusterReview, id: string): AnswerInFiles | undefined {
  const { assessment } = outcome
  const { byId, waits } = assessment.decisions
  const need = needOfId(assessment, id)
  const verb = byId.get(id)?.verb
  if (verb === 'deny' || (need ? isDeniedByUser(assessment, need) : findDeniedGroup(outcome, id))) return 'deny'
  if (waits.some((wait) => wait.id === id)) return 'ask'
  return verb === 'accept' || findAllowedItem(outcome, id) !== undefined ? 'allow' : undefined
}

/**
 * True if the item has the connections that release 0.9.0 showed.
 * That digest omits what a rule admits, so it cannot show that an allowed name or range still has the same addresses.
 */
function hasReleasedDigest(review: ClusterReview, { verb, savedAt }: SavedAnswer, saw: SeenQuestion): boolean {
  if (savedAt !== null) return false
  const items = askedItemsOf(review, saw.id)
  const ends = items.flatMap(({ connections }) => connections).flatMap((one) => [one.sourceKind, one.destinationKind])
  if (verb === 'allow' && ends.some((kind) => kind !== 'workload' && kind !== 'pod')) return false
  return saw.digest === digestOf(items.flatMap(({ id, connections }) => [id, ...connections.map((one) => one.id)]))
}
