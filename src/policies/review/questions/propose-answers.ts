/** Says what each answer means for a row, and proposes one. No proposal cuts a connection that works, except with a scan or to a metadata server. */

import type { Risk } from '#policies/items/choices'
import { isNetworkChoice } from '#policies/items/network-offer'
import { askingChoiceOf, canBeProposed, outlastingChoiceOf, type ReviewChoice } from '../describe-item'
import {
  type AnswerKind,
  answerKinds,
  followedAnswerOf,
  type QuestionItem,
  type QuestionRow,
  type Sign,
} from './question'

export function rowOf(items: QuestionRow['items'], signs: readonly Sign[] = []): QuestionRow {
  const entries = answerKinds.flatMap((kind) => {
    const choices = items.flatMap((item) => choosers[kind](item) ?? [])
    return choices.length === items.length ? [[kind, choices] as const] : []
  })
  const choices: QuestionRow['choices'] = Object.fromEntries(entries)
  const [proposed = null, other] = new Set(items.map(proposalOf))
  const isPossible = proposed !== null && other === undefined && choices[proposed] !== undefined
  return { items, choices, proposed: isPossible ? proposed : null, signs, isNeighbor: false }
}

/** Returns the row of a wanted server beside an unexplained one. To block that, this one gets a rule for its addresses. */
export function neighborRowOf(item: QuestionItem, canBeSeparated: boolean): QuestionRow | undefined {
  const lasting = lastingChoiceOf(item)
  if (lasting === undefined || !canBeProposed(lasting)) return undefined
  const byAddress = canBeSeparated ? item.choices.find(({ effect }) => effect.kind === 'allow-addresses') : undefined
  const choices = { block: [byAddress ?? lasting], allow: [lasting], ask: [lasting] }
  return { items: [item], choices, proposed: 'ask', signs: [], isNeighbor: true }
}

const choosers: Readonly<Record<AnswerKind, (item: QuestionItem) => ReviewChoice | undefined>> = {
  allow: lastingChoiceOf,
  block: ({ choices }) => choices.find(({ verb }) => verb === 'deny' || verb === 'remove'),
  ask: (item) => item.choices.find(({ verb }) => verb === 'ask') ?? askingChoiceOf(item),
}

const hasRisk = ({ risks }: ReviewChoice, kind: Risk['kind']): boolean => risks.some((risk) => risk.kind === kind)

const risksOfMoving = ['address-can-change', 'address-will-change', 'may-leave-range'] as const

/** Returns the narrowest choice that keeps the item working: the internet for a public name, the network of a private one, or else its own rule. */
export function lastingChoiceOf(item: QuestionItem): ReviewChoice | undefined {
  const allowing = item.choices.filter(({ verb }) => verb === 'allow')
  const safe = allowing.filter(
    (choice) => !hasRisk(choice, 'admits-denied') && !hasRisk(choice, 'admits-any-namespace'),
  )
  const narrowest = safe.find(({ isSuggested }) => isSuggested) ?? outlastingChoiceOf(item) ?? safe[0] ?? allowing[0]
  if (narrowest !== undefined && (isNetworkChoice(narrowest) || narrowest.effect.kind === 'same-server'))
    return narrowest
  if (item.section !== 'question' || followedAnswerOf(item)?.answer === 'allowed') return narrowest
  const isPublicName =
    item.connections.every(({ destinationKind }) => destinationKind === 'name') &&
    allowing.some(({ effect }) => effect.kind === 'allow-internet')
  const lasting = safe.filter((choice) => !isPublicName || !risksOfMoving.some((kind) => hasRisk(choice, kind)))
  return lasting[0] ?? narrowest
}

/** Accepting one of these writes its declared rules, or only admits what the record lacks. */
const acceptedByDefault: ReadonlySet<QuestionItem['code']> = new Set([
  'workload-unseen',
  'record-incomplete',
  'connection-unknown',
  'release-unread',
  'rule-except',
  'default-deny-missing',
])

const kindsOfVerbs = { allow: 'allow', deny: 'block', remove: 'block', ask: 'ask' } as const

function proposalOf(item: QuestionItem): AnswerKind | null {
  const { code, section, kind, choices } = item
  const suggested = choices.find(({ isSuggested }) => isSuggested)
  if (suggested !== undefined) return kindsOfVerbs[suggested.verb]
  if (acceptedByDefault.has(code)) return 'allow'
  // The recorded connections of a deleted rule become questions, and the review is not READY before they have their rules.
  if (code === 'rule-open') return 'block'
  // Declining a rule for every pod blocks nothing, and opens nothing.
  if (section === 'baseline') return 'block'
  if (kind !== 'denied' || section === 'blocked' || section === 'suspicious') return null
  const allowing = lastingChoiceOf(item)
  const needsPerson = choices.some((choice) => hasRisk(choice, 'moved-to-internet'))
  return allowing === undefined || needsPerson || !canBeProposed(allowing) ? null : 'allow'
}
