/** The marks of the cluster-wide deny policies that Portolan writes: those that enforce a guarantee, and those that isolate a workload. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { CiliumPolicy } from './cilium-policy'
import type { Cluster } from './cluster'
import { type Meta, refOf } from './meta'
import { policyMapsOf } from './policy-kinds'
import type { TierPolicy } from './tier-policy'

/** The label has the id of the guarantee, and the annotation its pattern. */
export const guaranteeMark = 'portolan.dev/guarantee'

/** The label has the id of the isolation, and the annotation its `NAMESPACE/KIND/NAME`. */
export const isolationMark = 'portolan.dev/isolate'

export type ClusterWidePolicy = TierPolicy | CiliumPolicy

/** Only a cluster-wide policy counts, because any team can mark a policy of its own namespace. */
export function enforcedPatternOf({
  namespace,
  annotations,
}: Pick<Meta, 'namespace' | 'annotations'>): string | undefined {
  return namespace === '' ? annotations[guaranteeMark] : undefined
}

export function isOfIsolation({ namespace, labels }: Meta): boolean {
  return namespace === '' && isolationMark in labels
}

export function clusterWidePoliciesOf({ tierPolicies, ciliumPolicies }: Cluster): readonly ClusterWidePolicy[] {
  return [...tierPolicies.values(), ...[...ciliumPolicies.values()].filter(({ isClusterwide }) => isClusterwide)]
}

/** By the pattern of their guarantee. */
export const denyPoliciesOf = memoize(
  (cluster: Cluster): ReadonlyMap<string, readonly ClusterWidePolicy[]> =>
    groupBy(
      clusterWidePoliciesOf(cluster).filter(({ meta }) => enforcedPatternOf(meta) !== undefined),
      ({ meta }) => enforcedPatternOf(meta) ?? '',
    ),
)

export const isolationPoliciesOf = memoize((cluster: Cluster): readonly Meta[] =>
  policyMapsOf(cluster).flatMap((policies) => [...policies.values()].map(({ meta }) => meta).filter(isOfIsolation)),
)

/** Why Portolan has written a deny policy. `subject` is the pattern of the guarantee, or the isolated workload. */
export type DenyPurpose = { readonly kind: 'guarantee' | 'isolation'; readonly subject: string }

/** By the name of the policy, as a reference prints it. */
export const purposesOf = memoize((cluster: Cluster): ReadonlyMap<string, DenyPurpose> => {
  const purposes = new Map<string, DenyPurpose>()
  for (const [subject, policies] of denyPoliciesOf(cluster))
    for (const { meta } of policies) purposes.set(printRef(refOf(meta)), { kind: 'guarantee', subject })
  for (const meta of isolationPoliciesOf(cluster))
    purposes.set(printRef(refOf(meta)), { kind: 'isolation', subject: meta.annotations[isolationMark] ?? meta.name })
  return purposes
})
