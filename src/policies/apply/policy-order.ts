/** The order in which the policies of a directory are printed and written. */

import { recordOf } from '#base/json'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import { labelsAnnotation } from '#policies/reconcile/own-policies'
import { defaultDeniesAmong } from './default-denies'

/** The default denies come after the others. `parsed` has the parsed form of the policies. */
export function orderForApply(
  policies: readonly RawObject[],
  parsed?: Cluster,
): Readonly<Record<'others' | 'denies', readonly RawObject[]>> {
  const denies = new Set(defaultDeniesAmong(policies, parsed))
  const others = policies.filter((policy) => !denies.has(policy)).sort((a, b) => rankOf(a) - rankOf(b))
  return { others, denies: [...denies] }
}

/**
 * A rule moves from a workload's policy to that of its new group, and back if the group is removed and its policy emptied.
 * In this order, kubectl adds the rule at its new place before it takes it from the old one.
 */
function rankOf({ value }: RawObject): number {
  const { ingress, egress } = recordOf(value.spec)
  if ([ingress ?? [], egress ?? []].flat().length === 0) return 2
  return labelsAnnotation in recordOf(recordOf(value.metadata).annotations) ? 0 : 1
}
