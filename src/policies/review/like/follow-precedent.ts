/** Suggests the choice of an item that repeats another cluster's answer. It adds no choice that the item could not take before. */

import type { Fact } from '#policies/items/facts'
import { askingChoiceOf, canBeProposed, type ReviewChoice } from '../describe-item'
import { lastingChoiceOf } from '../questions/propose-answers'
import type { QuestionItem } from '../questions/question'
import type { Precedent } from './find-precedent'

/** Returns the item with the other cluster's answer among its facts. */
export function followPrecedent(item: QuestionItem, precedent: Precedent, cluster: string): QuestionItem {
  const { answer } = precedent
  const isOnlyHere = answer === 'none' && isPublicCall(item)
  if (answer === 'none' && item.section !== 'suspicious' && item.section !== 'usual' && !isOnlyHere) return item
  const followed = canFollow(item) ? choiceLike(item, precedent) : undefined
  // An intruder who was there from the first day looks usual, and only the other cluster is evidence against that.
  const chosen = isOnlyHere && canFollow(item) && !isDeclared(item) ? ifSafe(askingChoiceOf(item)) : followed
  const fact: Fact = {
    kind: 'other-cluster',
    cluster,
    answer,
    isDeclaredHere: isDeclared(item),
    isProposed: followed !== undefined,
  }
  const facts: QuestionItem['facts'] = [...item.facts, fact]
  if (chosen === undefined) return { ...item, facts }
  const isChosen = ({ verb, id }: ReviewChoice): boolean => verb === chosen.verb && id === chosen.id
  const choices = item.choices.some(isChosen) ? item.choices : [...item.choices, chosen]
  return { ...item, facts, choices: choices.map((choice) => ({ ...choice, isSuggested: isChosen(choice) })) }
}

/** True for a recorded call to the internet that would otherwise be proposed without a doubt. */
function isPublicCall({ section, recorded, choices }: QuestionItem): boolean {
  return (
    section === 'question' && recorded !== undefined && choices.some(({ effect }) => effect.kind === 'allow-internet')
  )
}

/** An outage, a trial and a connection against a guarantee keep their own questions. */
function canFollow({ section, facts }: QuestionItem): boolean {
  const isForbidden = facts.some(({ kind }) => kind === 'against-guarantee' || kind === 'rule-against-guarantee')
  return section !== 'blocked' && section !== 'trial' && !isForbidden
}

function choiceLike(item: QuestionItem, { answer, rule }: Precedent): ReviewChoice | undefined {
  const denying = item.choices.find(({ verb }) => verb === 'deny')
  const asking = item.choices.find(({ verb }) => verb === 'ask') ?? askingChoiceOf(item)
  switch (answer) {
    case 'allowed':
      // `--allow usual` takes it, as it did there.
      return item.section === 'usual' ? undefined : ifSafe(allowingChoiceLike(item, rule))
    case 'taken':
      return ifSafe(item.choices.find(({ verb }) => verb === 'allow'))
    case 'waiting':
      return ifSafe(asking)
    case 'denied':
      // A staging cluster is often kept from a server that production is configured to call, such as a mail provider.
      return isDeclared(item) ? ifSafe(asking) : denying
    case 'declined':
      return denying
    default:
      return undefined
  }
}

function isDeclared({ facts }: QuestionItem): boolean {
  return facts.some(({ kind }) => kind === 'declared')
}

function ifSafe(choice: ReviewChoice | undefined): ReviewChoice | undefined {
  return choice !== undefined && canBeProposed(choice) ? choice : undefined
}

/** Returns the same kind of rule as the other cluster has, for the addresses of this one. */
function allowingChoiceLike(item: QuestionItem, rule: Precedent['rule']): ReviewChoice | undefined {
  const withEffect = (kind: ReviewChoice['effect']['kind']): ReviewChoice | undefined =>
    item.choices.find(({ verb, effect }) => verb === 'allow' && effect.kind === kind)
  const own = lastingChoiceOf(item)
  if (rule === 'internet') return withEffect('allow-internet') ?? own
  const narrow = rule === 'addresses' ? withEffect('allow-addresses') : undefined
  const opensInternet =
    own?.effect.kind === 'allow-internet' || own?.risks.some(({ kind }) => kind === 'admits-every-address')
  return narrow ?? (opensInternet ? undefined : own)
}
