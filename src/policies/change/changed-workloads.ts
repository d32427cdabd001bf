/** The workloads that a change adds, removes or relabels. */

import { sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { KnownWorkload } from '#flows/directory'
import { workloadsOf } from '#policies/files/deployed-objects'
import { printOwner } from '#policies/record/pod-owners'
import { type Difference, onlyIn } from './compare-sides'

/** `relabeled` has the workloads of the base whose labels the head lacks, and so also the removed ones. */
type ChangedWorkloads = Readonly<Record<'added' | 'removed' | 'relabeled', readonly KnownWorkload[]>>

export const changedWorkloads = memoize(({ base, head }: Pick<Difference, 'base' | 'head'>): ChangedWorkloads => {
  const [old, next] = [workloadsOf(base.deployed), workloadsOf(head.deployed)]
  return {
    added: onlyIn(next, old, printOwner),
    removed: onlyIn(old, next, printOwner),
    relabeled: onlyIn(old, next, (workload) => printOwner(workload) + sortedJson(workload.labels)),
  }
})
