/** The connections that wait for their owners, as plain data. */

import { compareText } from '#base/text'
import type { Period } from '#flows/directory'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { viewOf } from '#policies/assessment/namespace-view'
import { withCheckedOffers } from '#policies/items/check-offers'
import { type ConnectionWaiting, waitingItems } from '#policies/items/codes/connection-waiting'
import type { ListedItem } from '#policies/items/item'
import { describeItem, type ReviewItem } from './describe-item'

export type Waiting = { readonly item: ReviewItem<ConnectionWaiting>; readonly period: Period | null }

/**
 * Lists the connections that wait for their owners, the oldest first. With `--owner`, it has only those of that team.
 * `listed` are the items of the review, whose choices have been tried.
 */
export function listWaiting(assessment: ClusterAssessment, listed: readonly ListedItem[] = []): readonly Waiting[] {
  const tried = new Map(listed.filter(isWaiting).map((item) => [item.id, item]))
  return waitingItems(assessment)
    .toSorted((a, b) => compareText(a.situation.since, b.situation.since) || compareText(a.title, b.title))
    .map((item) => {
      const view = viewOf(assessment, item.namespace)
      const checked = tried.get(item.id) ?? withCheckedOffers(assessment, item)
      return { item: describeItem(view, checked), period: view.period ?? null }
    })
    .filter(({ item }) => assessment.owner === undefined || item.owners.includes(assessment.owner))
}

function isWaiting(item: ListedItem): item is ListedItem<ConnectionWaiting> {
  return item.situation.kind === 'connection-waiting'
}

export type WaitingRow = Pick<ConnectionWaiting, 'owner' | 'since' | 'dueOn' | 'daysLeft'> & {
  readonly id: string
  readonly title: string
}

export function rowOfWaiting({ item: { id, title, facts } }: Waiting): WaitingRow {
  const [{ owner, since, dueOn, daysLeft }] = facts
  return { id, title, owner, since, dueOn, daysLeft }
}
