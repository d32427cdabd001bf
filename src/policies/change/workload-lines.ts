/** Compares the workloads of a change with their `workload` lines. */

import { once } from '#base/memoize'
import { matchesSelector } from '#objects/model/selector'
import { podsIn } from '#policies/access/access'
import { workloadsOf } from '#policies/files/deployed-objects'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { printWorkloadLines } from '#policies/store/lines/workload-line'
import { workloadsOfStore } from '#policies/store/relate-ends'
import { storeOf } from '#policies/store/workspace'
import { changedWorkloads } from './changed-workloads'
import type { Difference } from './compare-sides'
import type { ChangeSide } from './side'

/** `lines` are those that `policy compile` adds for it. */
export type RelabeledWorkload = { readonly workload: string; readonly lines: readonly string[] }

/** Returns those whose new labels their lines do not select. The check sees only the pods from before the change. */
export function relabeledWorkloadsOf(difference: Difference): readonly RelabeledWorkload[] {
  const { head } = difference
  const changed = new Set(changedWorkloads(difference).relabeled.map(printOwner))
  if (changed.size === 0) return []
  const table = workloadsOfStore(storeOf(head.workspace))
  return workloadsOf(head.deployed)
    .filter((workload) => changed.has(printOwner(workload)))
    .flatMap(({ namespace, name, kind, labels, selector }) => {
      const line = table.get(`${namespace}/${name}`)?.find((one) => one.kind === kind)
      if (line === undefined || line.selectors.some(({ pods }) => matchesSelector(pods, labels))) return []
      const selectors = selector === undefined ? [] : [podsIn(namespace, selector)]
      return { workload: `${namespace}/${name}`, lines: printWorkloadLines({ namespace, name, kind, selectors }) }
    })
}

/** Returns a test for the workloads whose labels a command finds in the files alone. */
export function definedWorkloadTest({ deployed, workspace }: ChangeSide): (owner: PodOwner) => boolean {
  const ofManifests = once(() => new Set(workloadsOf(deployed).map(printOwner)))
  return (owner) =>
    workloadsOfStore(storeOf(workspace)).has(`${owner.namespace}/${owner.name}`) || ofManifests().has(printOwner(owner))
}
