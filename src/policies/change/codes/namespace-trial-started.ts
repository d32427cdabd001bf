/** `namespace-trial-started`: a change starts, renews or edits a trial that suspends the default deny of a namespace. */

import { printDay } from '#flows/instant'
import { viewOf } from '#policies/assessment/namespace-view'
import { nameOfPolicy } from '#policies/files/deployed-state'
import { forgottenTrialItems, type TrialForgotten } from '#policies/items/codes/trial-forgotten'
import type { ListedItem } from '#policies/items/item'
import type { Trial } from '#policies/trial/list-trials'
import type { Change } from '../assess-change'
import { closedDirections } from '../isolation'
import { riskItem } from '../risk-item'

export type NamespaceTrialStarted = { readonly kind: 'namespace-trial-started'; readonly until: string }

export function newTrials({ after, policies }: Change): readonly Trial[] {
  return after.enforced.trials.filter((trial) => trial.policies.some((meta) => policies.has(nameOfPolicy({ meta }))))
}

/** The label of a trial must not hide a lasting or wider rule, and the trial of a namespace suspends its default deny. */
export function newTrialItems(change: Change): readonly ListedItem<NamespaceTrialStarted | TrialForgotten>[] {
  const trials = newTrials(change)
  if (trials.length === 0) return []
  const after = { ...change.after.lasting, trials }
  const suspending = trials.flatMap(({ subject, untilMs = 0 }) => {
    if (subject === undefined || subject.workload !== undefined || !after.workspace.has(subject.namespace)) return []
    const { namespace } = subject
    if (closedDirections(viewOf(change.before.lasting, namespace)).length === 0) return []
    const until = printDay(untilMs * 1000)
    return riskItem<NamespaceTrialStarted>(viewOf(after, namespace), {
      kind: 'open',
      meaning: 'trial of the namespace',
      extent: [until],
      title: `a trial of all of ${namespace}, until ${until}`,
      situation: { kind: 'namespace-trial-started', until },
    })
  })
  return [...suspending, ...forgottenTrialItems([...after.workspace.keys()].map((name) => viewOf(after, name)))]
}
