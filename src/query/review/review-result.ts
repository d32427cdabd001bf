/** The JSON of `policy review`. It has the typed review, and its sentences. */

import { printInstant } from '#flows/instant'
import type { AccountEntry } from '#policies/change/account'
import type { ChangeItem, ChangeReview } from '#policies/change/review-change'
import type { Deployment } from '#policies/review/apply-plan'
import type { ReviewChoice } from '#policies/review/describe-item'
import { rowOfWaiting, type WaitingRow } from '#policies/review/list-waiting'
import type { NamespaceReport } from '#policies/review/report-namespace'
import type { Review } from '#policies/review/summarize-review'
import { type AnyItem, orderedChoices, wordChoice, wordItem } from '#policies/words/item-words'
import type { FactLine } from '#policies/words/layout'
import { type QuestionResult, resultOfQuestion } from './question-result'

export type ItemResult = Omit<AnyItem, 'choices' | 'canWait'> & {
  /** The suggested one comes first, unless it asks the owner. */
  readonly choices: readonly ChoiceResult[]
  /** The facts as sentences, for a person. Their wording can change. */
  readonly evidence: readonly string[]
  /** A command that is the way forward. */
  readonly command?: string
}

/** `text` says what it does to the traffic, and `warnings` has a sentence for each risk. */
export type ChoiceResult = ReviewChoice & { readonly text: string; readonly warnings: readonly string[] }

export type NamespaceResult = Pick<
  NamespaceReport,
  | 'status'
  | 'namespace'
  | 'directions'
  | 'enforced'
  | 'enforcement'
  | 'trials'
  | 'covered'
  | 'needs'
  | 'findings'
  | 'written'
> & {
  /** Both are null without flows. */
  readonly period: { readonly from: string | null; readonly until: string | null }
  readonly items: readonly ItemResult[]
  readonly sharedItems?: readonly string[]
  readonly deployment?: Deployment
}

type Overview = Pick<Review, 'exposure' | 'summary'> & {
  readonly questions: readonly QuestionResult[]
  readonly waiting: readonly WaitingRow[]
}

/** The review of one namespace. */
export type ReviewResult = NamespaceResult & Overview

export type ClusterResult = Overview & {
  readonly status: Review['status']
  readonly namespaces: readonly (Omit<NamespaceResult, 'status'> & Pick<Review, 'status'>)[]
}

export type ChangeResult = Omit<ChangeReview, 'items' | 'account'> & {
  readonly account: readonly Omit<AccountEntry, 'digest'>[]
  readonly items: readonly (ItemResult & Pick<ChangeItem, 'namespace' | 'isAcceptable'>)[]
}

/** What a front end knows about the files of a namespace. */
export type FileFields = (report: NamespaceReport) => Partial<Pick<NamespaceResult, 'written' | 'deployment'>>

export function resultOfReview(review: Review, fieldsOf: FileFields = () => ({})): ReviewResult | ClusterResult {
  const { status, isCluster, reports, exposure, summary } = review
  const resultOf = (report: NamespaceReport): NamespaceResult => ({ ...resultOfNamespace(report), ...fieldsOf(report) })
  const questions = review.questions.filter(({ topic }) => topic !== 'optional').map(resultOfQuestion)
  const overview = { exposure, summary, questions, waiting: review.waiting.map(rowOfWaiting) }
  const [first] = reports
  if (!isCluster && first !== undefined) return { ...resultOf(first), ...overview }
  const namespaces = reports.map((report) => ({
    ...resultOf(report),
    status: report.affectsStatus ? report.status : ('not-started' as const),
  }))
  return { status, namespaces, ...overview }
}

export function resultOfNamespace(report: NamespaceReport): NamespaceResult {
  const { status, namespace, directions, enforced, trials, period, covered, needs, sharedItems, findings, written } =
    report
  return {
    status,
    namespace,
    directions,
    enforced,
    enforcement: report.enforcement,
    trials,
    period: { from: period && printInstant(period.from), until: period && printInstant(period.until) },
    ...(covered && { covered }),
    needs,
    items: report.items.map(resultOfItem),
    ...(sharedItems.length > 0 && { sharedItems }),
    findings,
    written,
  }
}

export function resultOfChange(change: ChangeReview): ChangeResult {
  const items = change.items.map((item) => ({
    ...resultOfItem(item),
    namespace: item.namespace,
    isAcceptable: item.isAcceptable,
  }))
  return { ...change, items, account: change.account.map(({ digest: _digest, ...entry }) => entry) }
}

function resultOfItem(item: AnyItem): ItemResult {
  const { id, code, kind, section, title, facts, takenBy, connections, rules } = item
  const [, ...shared] = facts
  const choices = orderedChoices(item).map((choice): ChoiceResult => {
    const { text, risks } = wordChoice(item, choice)
    return { ...choice, text, warnings: risks }
  })
  const command = shared.find((fact) => fact.kind === 'command')?.command
  const { newTraffic, ...plain } = item
  const { recorded } = item
  return {
    id,
    code,
    kind,
    section,
    title,
    owners: item.owners,
    facts,
    choices,
    evidence: wordItem({ ...plain, rules: [], choices: [] }, null).facts.map((line) => wordEvidence(line, command)),
    takenBy,
    ...(command !== undefined && { command }),
    connections,
    ...(recorded && { recorded }),
    rules,
    ...(newTraffic && { newTraffic }),
  }
}

/** Prints a fact as one line. The item's own command has a field, and is not repeated. */
function wordEvidence({ label, text, command }: FactLine, own: string | undefined): string {
  return command === undefined || command === own ? `${label}: ${text}` : `${label}: ${text} ${command}`
}
