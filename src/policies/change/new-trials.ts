/** The trials that a change starts, renews or edits. */

import { printDay } from '#flows/instant'
import { viewOf } from '#policies/assessment/namespace-view'
import { nameOfPolicy } from '#policies/files/deployed-state'
import type { ListedItem } from '#policies/items/item'
import { forgottenTrialItems } from '#policies/items/trial-items'
import type { Trial } from '#policies/trial/list-trials'
import type { Change } from './assess-change'
import { closedDirections } from './isolation'
import { riskItem } from './risk-item'

export function newTrials({ after, policies }: Change): readonly Trial[] {
  return after.enforced.trials.filter((trial) => trial.policies.some((meta) => policies.has(nameOfPolicy({ meta }))))
}

/** The label of a trial must not hide a lasting or wider rule, and the trial of a namespace suspends its default deny. */
export function newTrialItems(change: Change): readonly ListedItem[] {
  const trials = newTrials(change)
  if (trials.length === 0) return []
  const after = { ...change.after.lasting, trials }
  const suspending = trials.flatMap(({ subject, untilMs = 0 }) => {
    if (subject === undefined || subject.workload !== undefined || !after.workspace.has(subject.namespace)) return []
    const { namespace } = subject
    if (closedDirections(viewOf(change.before.lasting, namespace)).length === 0) return []
    const until = printDay(untilMs * 1000)
    const items = riskItem(viewOf(after, namespace), {
      kind: 'open',
      meaning: 'trial of the namespace',
      extent: [until],
      title: `a trial of all of ${namespace}, until ${until}`,
      evidence: ['it suspends the default deny of the namespace'],
    })
    return items.map((item) => ({ ...item, namespace }))
  })
  return [...suspending, ...forgottenTrialItems([...after.workspace.keys()].map((name) => viewOf(after, name)))]
}
