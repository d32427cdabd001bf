/** The words for what `--like` adds to a review. */

import { shellCommand } from '#base/shell-command'
import { joinWithLimit } from '#base/text'
import type { AccessElsewhere } from '#policies/items/codes/access-elsewhere'
import type { OtherAnswer, OtherClusterFact } from '#policies/items/facts'
import type { AnySituation } from '#policies/items/item'
import type { ReviewItem } from '#policies/review/describe-item'
import { type Answer, followedAnswerOf } from '#policies/review/questions/question'
import { type Block, type CodeWords, type FactLine, field } from './layout'

const answers: Readonly<Record<OtherAnswer, string>> = {
  allowed: 'has allowed it',
  denied: 'has blocked it',
  waiting: 'is asking its team',
  taken: 'has taken it',
  declined: 'has declined it',
  none: 'has not allowed it',
}

export function wordOtherAnswer({ cluster, answer, isDeclaredHere }: OtherClusterFact): readonly FactLine[] {
  const contrast = answer === 'denied' && isDeclaredHere ? ', but the manifests of this cluster have its address' : ''
  return [{ label: 'Like', text: `${cluster} ${answers[answer]}${contrast}` }]
}

/** Warns of an answer to a whole table that allows what the other cluster has not. */
export function wordOverriddenAnswers(picks: Answer['picks']): readonly string[] {
  const overridden = picks.flatMap(({ item, choice }) => {
    const { answer, cluster } = followedAnswerOf(item) ?? {}
    const isOverridden = choice.verb === 'allow' && (answer === 'denied' || answer === 'waiting')
    return isOverridden ? { title: item.title, cluster } : []
  })
  const titles = joinWithLimit(
    overridden.map(({ title }) => title),
    3,
  )
  return overridden
    .slice(0, 1)
    .map(({ cluster }) => `This allows ${titles} for good, which ${cluster} has blocked or is asking about.`)
}

const maxUnmatched = 8

/** An intruder who was there from the start looks usual, and is unlikely to be in both clusters. */
export function wordUsualOnlyHere(
  items: readonly Pick<ReviewItem<AnySituation>, 'title' | 'facts'>[],
): readonly string[] {
  const unmatched = items.flatMap(({ title, facts: [, ...facts] }) =>
    facts.flatMap((fact) => (fact.kind === 'other-cluster' && fact.answer === 'none' ? { title, ...fact } : [])),
  )
  const titles = joinWithLimit(
    unmatched.map(({ title }) => title),
    maxUnmatched,
  )
  return unmatched.slice(0, 1).map(({ cluster }) => `Of these, ${cluster} has not allowed ${titles}.`)
}

export function wordAccessElsewhere({ cluster, isGroup }: AccessElsewhere): CodeWords {
  const text = isGroup
    ? `${cluster} has this group, and nothing in this cluster suggests it`
    : `${cluster} allows it, and nothing in this cluster has asked for it`
  return { facts: [{ label: 'Like', text }] }
}

/** Suggests the flag for the first of the closed clusters. */
export function layOutLikeAdvice([cluster]: readonly string[]): readonly Block[] {
  if (cluster === undefined) return []
  return field('', [
    `${cluster} has been reviewed already. To get the same answers as suggestions, add:`,
    shellCommand`--like ${cluster}`,
  ])
}
