/** One row of a question as the browser shows it, with the answers that it can get apart from the other rows. */

import type { AnswerVerb, Choice } from '#policies/items/choices'
import type { AddressesFact, RecordedTraffic } from '#policies/items/facts'
import { isNetworkChoice } from '#policies/items/network-offer'
import { rowOf } from '#policies/review/questions/propose-answers'
import { clientsOf, type Question, type QuestionRow } from '#policies/review/questions/question'
import { questionOfItem } from '#policies/review/questions/split-question'
import { wordItem } from '#policies/words/item-words'
import { type CardAnswer, decisionsOf, wordQuestion } from '#policies/words/question-words'
import { addressesOfRow, type RowWords, wordRow } from '#policies/words/row-words'
import { type Mark, marksOf } from './mark-row'
import type { SeenQuestion } from './prove-session'

export type InboxRow = Omit<RowWords, 'days'> & {
  /** The ids of its items. */
  readonly items: readonly string[]
  readonly owners: readonly string[]
  /** `NAMESPACE/NAME`, if one workload is the client of all its connections. */
  readonly client: string | null
  readonly marks: readonly Mark[]
  /** Null without recorded traffic. */
  readonly traffic: Pick<RecordedTraffic, 'days' | 'firstSeen' | 'bytes'> | null
  readonly isDeclared: boolean
  /** The number of recorded addresses of each of its names, the highest first. Null if the rule does not depend on them. */
  readonly addresses: { readonly counts: readonly number[]; readonly haveChanged: boolean } | null
  readonly answers: readonly InboxAnswer[]
  /** A row for each item, if it has several. */
  readonly parts: readonly InboxRow[]
}

/** `label` is the verb on its button, and `text` says what it does to the traffic. */
export type InboxAnswer = Pick<CardAnswer, 'letter' | 'text' | 'lines' | 'risks' | 'isProposed'> & {
  readonly label: string
  /** Set for an answer with the verb `allow` after which calls can fail. */
  readonly letsCallsFail: boolean
  readonly opensInternet: boolean
  readonly decisions: readonly { readonly verb: AnswerVerb; readonly id: string; readonly saw: SeenQuestion }[]
}

type Digests = ReadonlyMap<string, string>

export function describeRow(question: Question, row: QuestionRow, digests: Digests): InboxRow {
  const { items } = row
  const { days: _, ...words } = wordRow(question, row)
  const table = { ...question, rows: [row], otherCalls: [] }
  const { answers, owners } = wordQuestion(
    items.length === 1 ? questionOfItem(table, items[0]) : { ...table, topic: 'single' },
  )
  const [client = null, otherClient] = clientsOf(items)
  return {
    ...words,
    notes: [...words.notes, ...fixesOf(question, row)],
    client: otherClient === undefined ? client : null,
    marks: marksOf(row),
    items: items.map(({ id }) => id),
    owners,
    traffic: sumTraffic(items.flatMap(({ recorded }) => recorded ?? [])),
    isDeclared: items.every(({ facts }) => facts.some(({ kind }) => kind === 'declared')),
    addresses: countAddresses(addressesOfRow(row)),
    answers: answers.map((answer) => describeAnswer(answer, digests)),
    parts: items.length === 1 ? [] : items.map((item) => describeRow(question, rowOf([item], row.signs), digests)),
  }
}

function fixesOf({ topic, period }: Question, { items: [item] }: QuestionRow): readonly string[] {
  if (topic !== 'unseen') return []
  const fixes = wordItem(item, period).facts.filter(({ label }) => label === 'Fix')
  return fixes.map(({ text, withoutFlags, command = '' }) => `Fix: ${withoutFlags || text} ${command}`.trim())
}

function countAddresses(facts: readonly AddressesFact[]): InboxRow['addresses'] {
  if (facts.length === 0) return null
  return {
    counts: facts.map(({ count }) => count).sort((a, b) => b - a),
    haveChanged: facts.some(({ changedOn }) => changedOn !== null),
  }
}

function sumTraffic(recorded: readonly RecordedTraffic[]): InboxRow['traffic'] {
  const [firstSeen] = recorded.map((one) => one.firstSeen).sort()
  if (firstSeen === undefined) return null
  const days = [...new Set(recorded.flatMap((one) => one.days))].sort()
  return { firstSeen, days, bytes: recorded.reduce((sum, { bytes }) => sum + bytes, 0) }
}

export function describeAnswer(answer: CardAnswer, digests: Digests): InboxAnswer {
  const { letter, text, lines, risks, isProposed } = answer
  const decisions = decisionsOf(answer).map(({ item, ...decision }) => ({
    ...decision,
    saw: { id: item, digest: digests.get(item) ?? '' },
  }))
  return {
    letter,
    label: labelOf(answer),
    letsCallsFail: letsCallsFail(answer),
    opensInternet: answer.picks.some(({ choice }) => choice.effect.kind === 'allow-internet'),
    text,
    lines,
    risks,
    isProposed,
    decisions,
  }
}

const verbLabels: Readonly<Record<AnswerVerb, string>> = {
  allow: 'Allow',
  deny: 'Block',
  remove: 'Delete',
  ask: 'Ask the team',
}

/** The effects that the plain verb would misstate, or that stand beside another way to allow. */
const effectLabels: Partial<Record<Choice['effect']['kind'], string>> = {
  'allow-addresses': 'Allow by address',
  'allow-internet': 'Allow the internet',
  'allow-range': 'Allow the range',
  'allow-family': 'Allow the group',
  'state-group': 'Group them',
  'keep-members-apart': 'Keep them apart',
  'share-rule': 'Share',
  'keep-separate-rules': 'Do not share',
  'use-dns-proxy': 'Use the proxy',
  'skip-dns-proxy': 'Do not use it',
  'mark-unwanted': 'Mark as unwanted',
  'write-default-deny': 'Write it',
  accept: 'Accept',
}

function letsCallsFail({ letter, picks }: CardAnswer): boolean {
  return letter === 'a' && picks.length > 0 && picks.every(({ item }) => item.section === 'unseen')
}

function admitsOnlyProxies({ choice: { effect } }: CardAnswer['picks'][number]): boolean {
  return effect.kind === 'block-connections' && effect.proxies !== undefined
}

function labelOf(answer: CardAnswer): string {
  const { letter, verb, picks } = answer
  if (letter === 't') return 'Take the proposals'
  if (letter === 'a' && picks.length > 0 && picks.every(({ item }) => item.newTraffic)) return verbLabels.allow
  if (letsCallsFail(answer)) return 'Let unknown calls fail'
  if (picks.length > 0 && picks.every(admitsOnlyProxies)) return 'Admit only the proxy'
  if (picks.length > 0 && picks.every(({ choice }) => isNetworkChoice(choice))) return 'Allow the network'
  const labels = picks.map(({ item, choice: { effect, risks } }) =>
    item.code === 'connection-waiting' && effect.kind === 'accept' ? labelOfKeptRule(risks) : effectLabels[effect.kind],
  )
  return (new Set(labels).size === 1 && labels[0]) || verbLabels[verb]
}

/** Returns the label that the rule of a waiting connection had as a choice, if that rule lists addresses. */
function labelOfKeptRule(risks: Choice['risks']): string | undefined {
  const listsAddresses = risks.some(({ kind }) => kind === 'address-can-change' || kind === 'address-will-change')
  return listsAddresses ? effectLabels['allow-addresses'] : undefined
}
