/** `workload-removed`: a change no longer deploys a workload, and keeps its rules. Any pod with its labels would get them. */

import { viewOf } from '#policies/assessment/namespace-view'
import type { ListedItem } from '#policies/items/item'
import { printOwner } from '#policies/record/pod-owners'
import type { Change } from '../assess-change'
import { removedWorkloadsOf, unnamedRenamesOf } from '../removed-workloads'
import { riskItem } from '../risk-item'

/** The names are those of a line. */
export type WorkloadRemoved = {
  readonly kind: 'workload-removed'
  readonly workload: string
  readonly connections: readonly string[]
  /** The new workloads that may be this one under another name. */
  readonly candidates: readonly string[]
  /** The labels of its pods, as in `app=web,tier=front`. It is set if the files do not show which lines select it. */
  readonly oldLabels?: string
}

/** A workload whose rules rightly stay for its old pods. Without `hasLines`, its successor only has the same labels. */
export type RenamedWorkload = {
  readonly former: string
  readonly successor: string
  readonly hasLines: boolean
  /** Set if the lines select both by the same labels, and have neither name. No command is needed then. */
  readonly isSettled?: true
  readonly oldLabels?: string
}

/** With a record, `client-replaced` asks about a workload that lines name, and that may have been renamed. */
export function removedWorkloadItems(change: Change, isUnrecorded: boolean): readonly ListedItem<WorkloadRemoved>[] {
  return removedWorkloadsOf(change).flatMap((removed) => {
    const { workload, name, namespace, connections, candidates, successor, oldLabels } = removed
    if (successor !== undefined || (candidates.length > 0 && !isUnrecorded && removed.isNamed)) return []
    return riskItem<WorkloadRemoved>(viewOf(change.after.lasting, namespace), {
      kind: 'open',
      meaning: `removed ${printOwner(workload)}`,
      extent: connections,
      title: `the change removes ${printOwner(workload)}, and keeps its rules`,
      situation: { kind: 'workload-removed', workload: name, connections, candidates, ...(oldLabels && { oldLabels }) },
    })
  })
}

export function renamedWorkloadsOf(change: Change): readonly RenamedWorkload[] {
  const withRules = removedWorkloadsOf(change).flatMap(({ name, successor, oldLabels }) =>
    successor === undefined
      ? []
      : { former: name, successor: successor.name, hasLines: successor.hasLines, ...(oldLabels && { oldLabels }) },
  )
  const settled = unnamedRenamesOf(change).filter(({ former }) => !withRules.some((one) => one.former === former))
  return [...withRules, ...settled.map((one): RenamedWorkload => ({ ...one, hasLines: true, isSettled: true }))]
}
