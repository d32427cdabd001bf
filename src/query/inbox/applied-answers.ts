/** The answers to a review of the applied policies. No file takes them, so only their command in a checkout proves them. */

import { badRequest } from '#diagnosis/context/query-error'
import { viewOf } from '#policies/assessment/namespace-view'
import { answerVerbs } from '#policies/items/choices'
import { type ListedItem, offersOf } from '#policies/items/item'
import { linesOfOffer } from '#policies/items/rows/shown-lines'
import { type Need, needTitle, ownersOf } from '#policies/needs/need'
import type { Choices } from '#policies/review/decide/choose-items'
import { usualId } from '#policies/review/questions/question'
import { withoutItems } from '#policies/review/questions/split-question'
import type { ClusterReview } from '#policies/review/review-cluster'
import type { Review } from '#policies/review/summarize-review'
import type { Reviews, SessionDecision } from './prove-session'

/** Returns the same reviews. It throws unless each choice answers one of their items. */
export function decideApplied(choices: Choices, reviews: Reviews): Reviews {
  const ids = answerVerbs.flatMap((verb) => choices[verb] ?? [])
  if (choices.lines?.length || ids.some((id) => offersWithId(reviews[0], id).length === 0))
    throw badRequest(
      'the applied policies have no such question, and any other decision needs the files. In your checkout, run portolan policy review DIR --web --broker',
    )
  return reviews
}

/** Returns the lines that these answers add to an access file. */
export function linesOfAnswers(review: ClusterReview, decisions: readonly SessionDecision[]): readonly string[] {
  const lines = decisions.flatMap(({ verb, id }) =>
    offersWithId(review, id).flatMap((offer) => {
      if (verb === 'deny' && offer.kind === 'denied') return offer.connections.flatMap(denialOf)
      const view = viewOf(review.outcome.assessment, offer.namespace)
      return (verb !== 'ask' && linesOfOffer(view, offer, verb)?.added) || []
    }),
  )
  return [...new Set(lines)].sort()
}

/** The line of any other denial depends on the files. */
function denialOf(need: Need): readonly string[] {
  const isOfWorkloads = ownersOf(need).length === 2 && need.bundle === undefined
  return isOfWorkloads ? [`deny ${needTitle(need).replace('→', '->')}`] : []
}

export function withoutAnswered(review: Review, decisions: readonly SessionDecision[]): Review {
  const ids = new Set(decisions.map(({ id, saw }) => saw?.id ?? id))
  return {
    ...review,
    questions: review.questions.flatMap((question) =>
      withoutItems(question, ({ id, takenBy }) => ids.has(id) || (takenBy === usualId && ids.has(usualId))),
    ),
    waiting: review.waiting.filter(({ item }) => !ids.has(item.id)),
  }
}

function offersWithId({ outcome }: ClusterReview, id: string): readonly ListedItem[] {
  return outcome.items.flatMap((item) => {
    if (id === usualId) return item.takenBy === usualId ? item : []
    const offers = offersOf(item).filter((offer) => offer.id === id || offer.offerId === id)
    return offers.slice(0, 1).map((offer) => ({ namespace: item.namespace, ...offer }))
  })
}
