/** `trial-forgotten`: a trial is overdue, or opens more than `policy trial` would. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { printDay } from '#flows/instant'
import { refOf } from '#objects/model/meta'
import type { Assessed } from '#policies/assessment/namespace-view'
import { itemId } from '#policies/store/item-id'
import type { Trial } from '#policies/trial/list-trials'
import { describeSubject } from '#policies/trial/trial-marks'
import type { WiderPolicy } from '#policies/trial/wider-policies'
import type { ListedItem } from '../item'

export type TrialForgotten = {
  readonly kind: 'trial-forgotten'
  /** The day on which it should have ended, if that has passed. */
  readonly dueOn: string | null
  readonly lacksDate: boolean
  readonly wider: readonly { readonly policy: string; readonly excess: WiderPolicy['excess'] }[]
}

type Trials = Pick<Assessed, 'trials' | 'namespace'>

/** No decision accepts such an item. Portolan never deletes a trial, because that could cause an outage at night. */
export function forgottenTrialItems(views: readonly Trials[]): readonly ListedItem<TrialForgotten>[] {
  const concerned = groupBy(
    views.flatMap((view) => trialsOf(view).map((trial) => ({ trial, namespace: view.namespace }))),
    ({ trial }) => trial,
  )
  return [...concerned].flatMap(([trial, own]) => {
    const { id, subject, isOverdue, untilMs = 0, lacksDate, wider } = trial
    if (!isOverdue && !lacksDate && wider.length === 0) return []
    const { namespace } = own.find((one) => one.namespace === subject?.namespace) ?? own[0]
    return {
      id: itemId('open', '', `trial ${id}`),
      namespace,
      kind: 'open',
      section: 'open',
      title: subject === undefined ? `the trial ${id}` : `the trial of ${describeSubject(subject)}`,
      situation: {
        kind: 'trial-forgotten',
        dueOn: isOverdue ? printDay(untilMs * 1000) : null,
        lacksDate,
        wider: wider.map(({ policy, excess }) => ({ policy: printRef(refOf(policy)), excess })),
      },
      facts: [],
      choices: [],
      connections: [],
      parts: [],
    }
  })
}

/** A trial belongs to the namespace of its subject, and concerns every namespace that it opens. */
export function trialsOf({ trials, namespace }: Trials): readonly Trial[] {
  return trials.filter(
    ({ subject, policies }) =>
      subject?.namespace === namespace || policies.some((meta) => [namespace, ''].includes(meta.namespace)),
  )
}
