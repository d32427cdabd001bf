/** Finds the workload that a link or a person names, and lists the names and ports that the page's fields complete. */

import { didYouMean } from '#base/closest-name'
import { groupBy } from '#base/group-by'
import { compareText } from '#base/text'
import { QueryError } from '#diagnosis/context/query-error'
import { kindOfAlias } from '#objects/model/kind-aliases'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { portsOfNeed } from '#policies/decisions/pattern-of-need'
import { hasWorked, isDeclared } from '#policies/needs/need'
import { printPorts } from '#policies/patterns/pattern'
import { namesOwner } from '#policies/patterns/pattern-scope'
import { presentOwnersOf } from '#policies/reach/population'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import type { PodInventory } from '#policies/record/select-pods'
import { needsOfOwner, shortNameOf } from '#policies/review/allowed-steps'

/** `name` is the short name, and `ports` are those on which it is known to listen, as a pattern has them. */
export type WorkloadChoice = { readonly key: string; readonly name: string; readonly ports: readonly string[] }

/** Takes `shop/db`, `shop/StatefulSet/db`, `shop/sts/db` and `shop/db[StatefulSet]`. Throws unless that is one workload. */
export function findWorkload(inventory: PodInventory, text: string): PodOwner {
  const exact = inventory.byKey.get(text)
  if (exact !== undefined) return exact
  const [, namespace = '', before, name = '', after] =
    /^([^/]+)\/(?:([^/]+)\/)?([^/[]+)(?:\[(\w+)\])?$/.exec(text) ?? []
  const kind = before ?? after
  const end = { kind: 'workload', namespace, name } as const
  const wanted = kind === undefined ? end : { ...end, workloadKind: (kindOfAlias(kind) ?? kind).toLowerCase() }
  const named = [...inventory.byKey.values()].filter((owner) => namesOwner(wanted, owner))
  const running = named.filter((owner) => owner.running.size > 0)
  const found = running.length > 0 ? running : named
  const [first, second] = found
  if (first !== undefined && second === undefined) return first
  if (first !== undefined) {
    const names = found.map((owner) => shortNameOf(inventory, owner)).join(' and ')
    throw new QueryError('usage.bad-argument', `${text} names several workloads: ${names}`)
  }
  const hint = didYouMean(
    text,
    presentOwnersOf(inventory).map((owner) => shortNameOf(inventory, owner)),
  )
  throw new QueryError('usage.not-found', `neither the flows nor the objects have the workload ${text}${hint ?? ''}`)
}

const maxPorts = 10

export function listWorkloadChoices({
  inventory,
  clusterNeeds,
}: Pick<ClusterAssessment, 'inventory' | 'clusterNeeds'>): readonly WorkloadChoice[] {
  const podsOf = groupBy(
    inventory.index.pods.filter(({ isDead }) => !isDead),
    (pod) => ownerOfPod(inventory, pod),
  )
  const choiceOf = (owner: PodOwner): WorkloadChoice => {
    const called = needsOfOwner(clusterNeeds, owner, 'target').filter((need) => hasWorked(need) || isDeclared(need))
    const declared = (podsOf.get(owner) ?? []).flatMap(({ ports }) => ports ?? [])
    const ports = [...called, ...declared].flatMap((port) => portsOfNeed(port) ?? []).map(printPorts)
    return { key: owner.key, name: shortNameOf(inventory, owner), ports: [...new Set(ports)].slice(0, maxPorts) }
  }
  return presentOwnersOf(inventory)
    .map(choiceOf)
    .sort((a, b) => compareText(a.name, b.name))
}
