/** The questions of a review as the browser shows them, in the order of `policy review -i`. */

import { compareText } from '#base/text'
import type { Period } from '#flows/directory'
import { printDay } from '#flows/instant'
import { dayMicros } from '#policies/record/traffic'
import type { ReviewConnection } from '#policies/review/describe-item'
import type { QuestionItem } from '#policies/review/questions/question'
import {
  isOptionalQuestion,
  itemsOf,
  onlyItemOf,
  type Question,
  type QuestionRow,
  type Topic,
  usualId,
} from '#policies/review/questions/question'
import { sharingTeamsOf } from '#policies/review/questions/sharing-teams'
import type { ClusterReview } from '#policies/review/review-cluster'
import type { Review } from '#policies/review/summarize-review'
import { wordTraffic } from '#policies/words/fact-words'
import { likeHeading, movingHeading } from '#policies/words/lay-out-questions'
import type { FactLine } from '#policies/words/layout'
import { newTrafficHeading, newTrafficOf, wordAdmittingRules, wordNewAmount } from '#policies/words/new-traffic-words'
import { wordQuestion } from '#policies/words/question-words'
import { type ReviewSection, sectionHeadings } from '#wire/review-sections'
import { describeViolation, type OfferedException, offerExceptions, type Violation } from './access/describe-violation'
import { describeAnswer, describeRow, type InboxAnswer, type InboxRow } from './describe-row'
import { namespacesOf } from './list-questions'
import { type Mark, marksOf } from './mark-row'
import { digestsOf, type SeenQuestion } from './prove-session'
import { releaseDaysOf } from './release-days'

export type InboxCard = {
  readonly id: string
  readonly section: ReviewSection
  readonly heading: string
  readonly title: string
  readonly owners: readonly string[]
  readonly namespaces: readonly string[]
  /** Set if the review can be READY without an answer. */
  readonly isOptional: boolean
  /** The question is answered once each of these has a decision. */
  readonly subjects: readonly SeenQuestion[]
  readonly facts: readonly FactLine[]
  /** Those of its rows, for a question about one item. */
  readonly marks: readonly Mark[]
  /** Its connections that work, and that nobody has decided. */
  readonly newTraffic: readonly NewTrafficRow[]
  /** The servers of its calls, if `otherCalls` has further ones of the same client. */
  readonly unexplainedServers: readonly string[]
  /** Empty for a question about one item. */
  readonly rows: readonly InboxRow[]
  /** The number of usual rows that only `listsUsual` lists. */
  readonly moreRows: number
  readonly answers: readonly InboxAnswer[]
  /** Set for a guarantee that the files violate. */
  readonly violation: Violation | null
  readonly exceptions: readonly OfferedException[]
  /** The last UTC dates of the record. */
  readonly calendar: readonly string[]
  /** For a question about one item: the dates with its traffic. */
  readonly days: readonly string[]
  /** Set if all connections have this client. `workload` is `NAMESPACE/KIND/NAME`, and `releases` has dates. */
  readonly client: { readonly workload: string; readonly releases: readonly string[] } | null
  readonly otherCalls: readonly { readonly server: string; readonly seen: string; readonly days: readonly string[] }[]
  /** Its recorded connections, if they are few enough for a link to their flows. */
  readonly connections: readonly ReviewConnection[]
}

type NewTrafficRow = { readonly title: string; readonly bytes: number; readonly amount: string; readonly rules: string }

/** `command` repeats the review. */
type CardSetting = { readonly listsUsual: boolean; readonly command: string }

const maxConnections = 50
const maxUsualRows = 500
const maxDays = 28

const topicHeadings: Partial<Record<Topic, string>> = {
  overdue: 'Overdue',
  like: likeHeading,
  'new-workloads': 'New workloads',
  'each-start': 'Calls at each start',
  groups: 'Groups',
  'outside-servers': 'External destinations',
  'moving-servers': movingHeading,
  entrances: 'Entrances',
  'other-connections': 'Other connections',
  'open-rules': 'Open rules',
}

export function listCards(
  decided: ClusterReview,
  review: Review,
  { listsUsual, command }: CardSetting,
): readonly InboxCard[] {
  const digests = digestsOf(decided)
  const { assessment } = decided.outcome
  const { inventory } = assessment
  const homes = new Map(review.reports.flatMap(({ namespace, items }) => items.map((item) => [item, namespace])))
  const ownersOf = (items: readonly QuestionItem[]): readonly string[] => {
    const sharing = sharingTeamsOf(assessment, review.reports, items)
    return [...new Set([...items.flatMap(({ owners }) => owners), ...sharing])].sort()
  }
  return review.questions.map((question) => {
    const { topic, section, period, otherCalls } = question
    const { id, title, owners, facts, answers } = wordQuestion({ ...question, otherCalls: [] })
    const items = itemsOf(question)
    const rows = rowsOf(question)
    const shown = topic === 'usual' && !listsUsual ? rows.slice(0, maxUsualRows) : rows
    const connections = items.flatMap((item) => (item.recorded ? item.connections : []))
    const [source = '', otherSource] = new Set(items.flatMap((item) => item.connections.map((one) => one.source)))
    const client = otherSource === undefined ? inventory.byKey.get(source) : undefined
    const subjects = topic === 'usual' ? [usualId] : items.map((item) => item.id)
    return {
      id,
      section,
      heading: headingOf(question),
      title,
      owners,
      namespaces: [...new Set(items.flatMap((item) => namespacesOf(item, homes.get(item))))],
      isOptional: isOptionalQuestion(question),
      subjects: subjects.map((subject) => ({ id: subject, digest: digests.get(subject) ?? '' })),
      facts: factsForBrowser(facts, command),
      marks: rows.length === 0 && topic !== 'usual' ? question.rows.flatMap(marksOf) : [],
      newTraffic: newTrafficOf(items).map((item) => ({
        title: item.title,
        bytes: item.newTraffic?.bytes ?? 0,
        amount: wordNewAmount(item),
        rules: wordAdmittingRules(item),
      })),
      unexplainedServers: section === 'suspicious' && otherCalls.length > 0 ? serversOf(question) : [],
      rows: shown.map((row) => ({ ...describeRow(question, row, digests), owners: ownersOf(row.items) })),
      moreRows: rows.length - shown.length,
      answers: answers.map((answer) => describeAnswer(answer, digests)),
      violation: describeViolation(assessment, onlyItemOf(question)),
      exceptions: offerExceptions(items),
      calendar: calendarOf(period),
      days: onlyItemOf(question)?.recorded?.days ?? [],
      client: client ? { workload: client.key, releases: releaseDaysOf(inventory.index.pods, client) } : null,
      otherCalls: otherCalls.map(({ server, recorded }) => ({
        server,
        seen: wordTraffic(recorded, period),
        days: recorded.days,
      })),
      connections: connections.length > maxConnections ? [] : connections,
    }
  })
}

/** A page never tells its reader to pass a flag. What only the command line can do becomes a whole command. */
function factsForBrowser(facts: readonly FactLine[], reviewCommand: string): readonly FactLine[] {
  return facts.flatMap(({ withoutFlags, ...fact }) => {
    if (withoutFlags === '') return []
    const hasOnlyFlags = fact.command?.startsWith('-') === true
    return {
      ...fact,
      text: withoutFlags ?? fact.text,
      ...(hasOnlyFlags && { command: `${reviewCommand} ${fact.command}` }),
    }
  })
}

function headingOf(question: Question): string {
  if (itemsOf(question).some(isBreach)) return 'Got through'
  if (question.topic === 'new-traffic') return newTrafficHeading
  return topicHeadings[question.topic] ?? sectionHeadings[question.section]
}

function serversOf({ rows }: Question): readonly string[] {
  const asked = itemsOf({ rows: rows.filter(({ isNeighbor }) => !isNeighbor) })
  return asked.map(({ title }) => title.split(' → ').at(-1) ?? title)
}

/**
 * Returns the rows that a card shows.
 * The usual connections that began last come first, and among those of one day, the ones between namespaces.
 */
function rowsOf(question: Question): readonly QuestionRow[] {
  if (question.topic !== 'usual') return onlyItemOf(question) === undefined ? question.rows : []
  const firstDayOf = ({ items }: QuestionRow): string => items[0].recorded?.firstSeen.slice(0, 10) ?? ''
  const countNamespaces = ({ items }: QuestionRow): number => namespacesOf(items[0], undefined).length
  return question.rows
    .filter(({ items }) => items[0].kind === 'denied')
    .sort((a, b) => compareText(firstDayOf(b), firstDayOf(a)) || countNamespaces(b) - countNamespaces(a))
}

export function calendarOf(period: Period | null): readonly string[] {
  if (period === null) return []
  const last = Math.floor(period.until / dayMicros)
  const length = Math.min(maxDays, last - Math.floor(period.from / dayMicros) + 1)
  return Array.from({ length }, (_, at) => printDay((last - length + 1 + at) * dayMicros))
}

function isBreach({ facts: [situation] }: QuestionItem): boolean {
  return situation.kind === 'record-contradicts' && 'breaches' in situation
}
