/** Tests the decisions of a directory against the policies that an apply leaves beside it, as the broker's alerts would afterward. */

import { printRef } from '#base/finding'
import { type Context, createContext } from '#diagnosis/context/context'
import type { Instant } from '#flows/instant'
import type { Differences, DirectoryPolicies } from '#policies/apply/compare-with-files'
import { clusterAfter, type PolicyObject } from '#policies/apply/policy-object'
import type { AdmittedDecision } from '#policies/apply/rollout-report'
import { copiesOf } from '#policies/store/copied-decisions'
import { trialLabel } from '#policies/trial/trial-marks'
import { forbiddenAccessIn } from './review-applied'

export type ApplyBesideOthers = Pick<Differences, 'changes' | 'bridge'> &
  Pick<DirectoryPolicies, 'files' | 'namespaces'> & { readonly applied: readonly PolicyObject[] }

export function findAdmittedAfterApply(
  context: Context,
  { applied, files, namespaces, changes, bridge }: ApplyBesideOthers,
  now: Instant,
): readonly AdmittedDecision[] {
  const ownKeys = new Set([...files, ...changes].map(({ key }) => key))
  const others = applied.filter(
    ({ key, namespace, labels }) =>
      !ownKeys.has(key) && !(trialLabel in labels) && (namespace === '' || namespaces.includes(namespace)),
  )
  // The check has tested the files themselves.
  if (others.length === 0) return []
  const going = [...changes.flatMap(({ before }) => before ?? []), ...bridge]
  const cluster = clusterAfter(context.cluster, going, files)
  if (copiesOf(cluster).size === 0) return []
  const otherKeys = new Set(others.map(({ key }) => key))
  return forbiddenAccessIn(createContext({ cluster }, context.options), now).flatMap((found) => {
    const policies = found.policies.map(printRef).filter((key) => otherKeys.has(key))
    const isOwn = found.namespaces.some((name) => namespaces.includes(name))
    return isOwn && policies.length > 0 ? { decision: found.decision, example: found.example, policies } : []
  })
}
