/** `default-deny-removed`: after a change, no policy isolates a workload or the new pods of a namespace. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { joinWithLimit } from '#base/text'
import { ownerOf } from '#network/policy/evaluate/pod-owner'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Direction } from '#network/policy/rules/policy-rule'
import { directions } from '#policies/access/access'
import type { Assessed } from '#policies/assessment/namespace-view'
import type { Item } from '#policies/items/item'
import { type PodOwner, printOwner } from '#policies/record/pod-owners'
import type { Change } from '../assess-change'
import { rolledOut } from '../changed-access'
import { closedDirections, isolatedDirections } from '../isolation'
import { riskItem } from '../risk-item'

export type DefaultDenyRemoved = {
  readonly kind: 'default-deny-removed'
  readonly direction: Direction
  readonly opensNewPods: boolean
  readonly workloads: readonly string[]
}

/** A workload's last policy is its default deny. */
export function lostIsolation(
  { states }: Change,
  before: Assessed,
  after: Assessed,
): readonly Item<DefaultDenyRemoved>[] {
  const { namespace } = after
  const staying = (before.inventory.byLabel.get(namespace) ?? []).filter(
    (owner) => owner.running.size > 0 && !states.retired.has(printOwner(owner)),
  )
  if (staying.length === 0) return []
  return directions.flatMap((direction) => {
    const opened = staying
      .filter(
        (owner) => isolationOf(before, owner).includes(direction) && !isolationOf(after, owner).includes(direction),
      )
      .map(({ name }) => `${namespace}/${name}`)
    const isWhole = closedDirections(before).includes(direction) && !closedDirections(after).includes(direction)
    if (!isWhole && opened.length === 0) return []
    const subjects = isWhole ? [namespace] : opened
    return riskItem<DefaultDenyRemoved>(after, {
      kind: 'open',
      meaning: `lost default deny ${direction}`,
      extent: subjects,
      title: `the default deny for ${direction} of ${joinWithLimit(subjects, 5)} is removed`,
      situation: { kind: 'default-deny-removed', direction, opensNewPods: isWhole, workloads: opened },
    })
  })
}

const podsByOwner = memoize(({ cluster }: PolicyIndex) =>
  groupBy(cluster.pods.values(), (pod) => printOwner(ownerOf(cluster, pod))),
)

/** With the labels that its pods have after the rollout. */
function isolationOf({ assessment, endpointOf }: Assessed, owner: PodOwner): readonly Direction[] {
  const index = rolledOut(assessment)
  const [pod] = podsByOwner(index).get(printOwner(owner)) ?? []
  return isolatedDirections(index, pod === undefined ? endpointOf(owner).endpoint : { kind: 'pod', pod })
}
