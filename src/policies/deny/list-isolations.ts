/** Finds the isolations among a cluster's policies. */

import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { shellCommand } from '#base/shell-command'
import { compareText } from '#base/text'
import { omitPolicies } from '#diagnosis/context/platform/enforcement'
import type { Cluster } from '#objects/model/cluster'
import { isolationMark, isolationPoliciesOf } from '#objects/model/deny-marks'
import { type Meta, refOf } from '#objects/model/meta'
import { denyKinds, resourceOfKind } from './deny-kinds'

export type Isolation = {
  /** `NAMESPACE/KIND/NAME`, or the value of the label if the policies do not name it. */
  readonly workload: string
  readonly policies: readonly string[]
  readonly endCommand: string
}

export function listIsolations(cluster: Cluster, clusterFlags: string): readonly Isolation[] {
  const byId = groupBy(isolationPoliciesOf(cluster), ({ labels }) => labels[isolationMark] ?? '')
  return [...byId]
    .map(([id, policies]) => ({
      workload: policies[0].annotations[isolationMark] ?? id,
      policies: policies.map((meta) => printRef(refOf(meta))),
      endCommand:
        printEndOfIsolation(id, [...new Set(policies.map((meta) => resourceOfPolicy(cluster, meta)))]) + clusterFlags,
    }))
    .sort((a, b) => compareText(a.workload, b.workload))
}

/** Returns the same object if the cluster has no isolation, which keeps what was computed for it. */
export const withoutIsolations = memoize((cluster: Cluster): Cluster => {
  const policies = isolationPoliciesOf(cluster)
  return policies.length === 0
    ? cluster
    : omitPolicies(
        cluster,
        policies.map((meta) => ({ meta })),
      )
})

export function printEndOfIsolation(id: string, resources: readonly string[]): string {
  return shellCommand`kubectl delete ${resources.join()} -l ${`${isolationMark}=${id}`}`
}

function resourceOfPolicy({ calicoPolicies }: Cluster, meta: Meta): string {
  const kind = denyKinds.find(({ name }) => name === meta.kind)
  const group = [...calicoPolicies.values()].find((policy) => policy.meta === meta)?.group
  return kind ? resourceOfKind(kind) : [meta.kind.toLowerCase(), group ?? []].flat().join('.')
}
