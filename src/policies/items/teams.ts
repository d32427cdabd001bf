/** The team that answers for a workload or a namespace. The output calls it the owner. */

import type { AccessLine } from '#policies/access/access-line'
import type { Evidence } from '#policies/assessment/collect-evidence'
import { type Need, ownersOf } from '#policies/needs/need'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import { namespacesInSubject } from '#policies/store/titled-ends'

export type TeamSources = Pick<Evidence, 'context' | 'inventory' | 'ownerLabel'>

const defaultLabels = ['team', 'owner']

/** Returns the label of the workload, its pods or its namespace, or else the name of the namespace. */
export function teamOf(
  { context, inventory, ownerLabel }: TeamSources,
  namespace: string,
  workload?: PodOwner,
): string {
  const ofWorkload = workload && [
    context.cluster.workloads.get(printOwner(workload))?.meta.labels,
    workload.running.values().next().value ?? workload.labelSets.values().next().value,
  ]
  const labelSets = [
    ...(ofWorkload ?? []),
    context.cluster.namespaces.get(namespace)?.meta.labels,
    inventory.index.namespacesByName.get(namespace)?.labels,
  ]
  const values = (ownerLabel === undefined ? defaultLabels : [ownerLabel]).flatMap((key) =>
    labelSets.map((labels) => labels && Object.hasOwn(labels, key) && labels[key]),
  )
  return values.find(Boolean) || namespace
}

/** Returns the teams of the clients, or of the server for a client that is not a pod. Without any, it is that of `namespace`. */
export function teamsOf(sources: TeamSources, needs: readonly Need[], namespace: string): readonly string[] {
  const workloads = new Set(needs.flatMap((need) => ownersOf(need).slice(0, 1)))
  if (workloads.size === 0) return [teamOf(sources, namespace)]
  return [...new Set([...workloads].map((workload) => teamOf(sources, workload.namespace, workload)))].sort()
}

/**
 * Returns the teams that answer for a wait: the `owner` of its lines, or else the teams of its connections.
 * Portolan fills in that field from a label or from the namespace. Such a value follows the labels, as after `ownerLabel` is set.
 */
export function teamsOfWait(
  sources: TeamSources,
  lines: readonly AccessLine[],
  needs: readonly Need[],
  namespace: string,
): readonly string[] {
  const teams = teamsOf(sources, needs, namespace)
  const { context, inventory } = sources
  const derived = [...teams, ...teamsOf({ context, inventory, ownerLabel: undefined }, needs, namespace)]
  const named = lines.flatMap(({ owner, title = '' }) =>
    owner === undefined || derived.includes(owner) || owner === namespacesInSubject(title)[0] ? [] : owner,
  )
  return named.length === 0 ? teams : [...new Set(named)].sort()
}
