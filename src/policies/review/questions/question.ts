/** A question is what a person answers: a table of items, each row with a proposed choice. */

import type { Period } from '#flows/directory'
import type { OtherClusterFact, RecordedTraffic } from '#policies/items/facts'
import type { Situation } from '#policies/items/list-items'
import { digestOf } from '#policies/store/item-id'
import type { ReviewSection } from '#wire/review-sections'
import type { ReviewChoice, ReviewItem } from '../describe-item'

/** In the order in which they are asked. */
export const topics = [
  'blocked',
  'guarantee',
  'new-traffic',
  'overdue',
  'unexplained',
  'less-unusual',
  'like',
  'new-workloads',
  'each-start',
  'trial',
  'groups',
  'outside-servers',
  'moving-servers',
  'entrances',
  'other-connections',
  'shared-peers',
  'open-rules',
  'unseen',
  'single',
  'usual',
  'elsewhere',
  'optional',
] as const

export type Topic = (typeof topics)[number]

export type QuestionItem = ReviewItem<Situation>

export type Question = {
  readonly topic: Topic
  readonly section: ReviewSection
  readonly rows: readonly QuestionRow[]
  /** The teams of the namespaces that share one of its items. */
  readonly sharingTeams?: readonly string[]
  /** The period of the record, in which a card marks the days with traffic. */
  readonly period: Period | null
  /** For the unexplained connections of one client: its other calls, the most similar first. */
  readonly otherCalls: readonly { readonly server: string; readonly recorded: RecordedTraffic }[]
}

export const answerKinds = ['block', 'allow', 'ask'] as const
export type AnswerKind = (typeof answerKinds)[number]

/** Several items are one row if they have one cause, or get one rule. */
export type QuestionRow = {
  readonly items: readonly [QuestionItem, ...QuestionItem[]]
  /** What each answer means for this row, with one choice for each of `items`. */
  readonly choices: Readonly<Partial<Record<AnswerKind, readonly ReviewChoice[]>>>
  /** Null if only a person can choose. */
  readonly proposed: AnswerKind | null
  /** What makes it more or less unusual. */
  readonly signs: readonly Sign[]
  /** Set for a wanted server whose rule can admit the unexplained one. No answer of the question blocks it. */
  readonly isNeighbor: boolean
}

export type Sign =
  | 'scan'
  | 'other-namespace'
  | 'bare-address'
  | 'unusual-port'
  | 'only-caller'
  | 'common-server'
  | 'much-data'
  | 'keeps-calling'
  | 'began-with-pod'
  | 'at-each-start'
  | 'never-worked'

/** One answer to a whole question. `mixed` takes proposals that differ between the rows. */
export type Answer = {
  readonly kind: AnswerKind | 'mixed'
  /** `--VERB ID` gives this answer on the command line. */
  readonly verb: ReviewChoice['verb']
  readonly id: string
  readonly isProposed: boolean
  readonly picks: readonly { readonly item: QuestionItem; readonly choice: ReviewChoice }[]
}

/** The id of the question about all usual connections, and the word after `--allow` that takes them. */
export const usualId = 'usual'

/** True if the review can be READY without an answer. */
export function isOptionalQuestion({ topic }: Pick<Question, 'topic'>): boolean {
  return topic === 'optional' || topic === 'elsewhere'
}

/** True for the open rules of a Helm release. No answer removes them, so they do not share a table with handwritten ones. */
export function isOfRelease({ facts: [situation] }: QuestionItem): boolean {
  return situation.kind === 'rule-open' && situation.release !== undefined
}

/** Returns the answer of the cluster of `--like`, if the item's suggested choice follows from it. */
export function followedAnswerOf({ facts: [, ...facts] }: QuestionItem): OtherClusterFact | undefined {
  return facts.filter((fact) => fact.kind === 'other-cluster').find(({ isProposed }) => isProposed)
}

export function itemsOf({ rows }: Pick<Question, 'rows'>): readonly QuestionItem[] {
  return rows.flatMap(({ items }) => items)
}

/** Returns the item of a question that is about nothing else. */
export function onlyItemOf(question: Question): QuestionItem | undefined {
  const [first, second] = itemsOf(question)
  return second === undefined && question.topic !== 'usual' ? first : undefined
}

/**
 * Returns the id by which a question is answered.
 * The id of a table hashes the choices of its rows, so that it covers only what the user saw.
 */
export function idOfQuestion(question: Question): string {
  if (question.topic === 'usual') return usualId
  const choices = question.rows.flatMap((row) => Object.values(row.choices).flat())
  return onlyItemOf(question)?.id ?? idOfChoices('table', choices)
}

export function isTableId(word: string): boolean {
  return /^q[\da-f]{7}$/.test(word)
}

function idOfChoices(purpose: string, choices: readonly ReviewChoice[]): string {
  return `q${digestOf([purpose, ...choices.map(({ args }) => args.join(' '))]).slice(0, 7)}`
}

/** Returns the answers that every row takes. Where something is unexplained, Block comes first, as it does for an item. */
export function answersOf(question: Question): readonly Answer[] {
  const { rows, topic, section } = question
  const id = idOfQuestion(question)
  const picksOf = (kindOf: (row: QuestionRow) => AnswerKind | null): Answer['picks'] =>
    rows.flatMap((row) => {
      const kind = kindOf(row)
      return row.items.flatMap((item, at) => {
        const choice = kind && row.choices[kind]?.[at]
        return choice ? { item, choice } : []
      })
    })
  const asked = rows.filter(({ isNeighbor }) => !isNeighbor)
  const order: readonly AnswerKind[] = section === 'suspicious' ? answerKinds : ['allow', 'block', 'ask']
  const uniform = (topic === 'usual' ? order.slice(0, 1) : order)
    .filter((kind) => rows.every(({ choices }) => choices[kind] !== undefined))
    .map(
      (kind): Answer => ({
        kind,
        verb: asked[0]?.choices[kind]?.[0]?.verb ?? 'allow',
        id,
        isProposed: rows.every(({ proposed }) => proposed === kind),
        picks: picksOf(() => kind),
      }),
    )
  const picks = picksOf(({ proposed }) => proposed)
  if (picks.length === 0 || uniform.some(({ isProposed }) => isProposed)) return uniform
  const choices = picks.map(({ choice }) => choice)
  const verb =
    (['ask', 'allow', 'deny'] as const).find((one) => choices.some((choice) => choice.verb === one)) ?? 'remove'
  return [...uniform, { kind: 'mixed', verb, id: idOfChoices('proposals', choices), isProposed: true, picks }]
}

/** Returns `NAMESPACE/NAME` of each workload that is a client in these items. */
export function clientsOf(items: readonly QuestionItem[]): readonly string[] {
  const keys = items
    .flatMap(({ connections }) => connections)
    .flatMap(({ source, sourceKind }) => (sourceKind === 'workload' || sourceKind === 'pod' ? source : []))
  return [...new Set(keys.map((key) => key.replace(/\/[^/]+\//, '/')))]
}
