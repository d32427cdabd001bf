/** Which units of a repository the review of a change has rendered, and what it has taken from the cluster instead. */

import { directoryOfCluster } from '#flows/directory-of-cluster'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import { listedWorkloads } from '#policies/files/deployed-objects'
import { printOwner } from '#policies/record/pod-owners'
import type { ChangeSide } from './side'

/**
 * - `no-policies`: the objects list no policy, so they may be incomplete.
 * - `deployers-unread`: a kind of Flux or Argo CD could not be listed, so the other deployers can be incomplete too.
 * - `no-revisions`: they have no Flux or Argo CD object with a deployed commit.
 * - `commits-absent`: the checkout has none of those commits.
 */
export type WholeRenderCause = 'no-policies' | 'deployers-unread' | 'no-revisions' | 'commits-absent'

export type RenderScope = { readonly rendered: number } & (
  | { readonly kind: 'whole'; readonly cause: WholeRenderCause }
  | {
      readonly kind: 'changed'
      /** The number of units that were not rendered. */
      readonly fromCluster: number
      /** The unchanged units that were rendered, because the cluster is not known to have them as the base has them. */
      readonly behind: readonly string[]
      /** The deployers that were rendered, because the cluster lacks them. */
      readonly notInCluster: readonly string[]
    }
)

/**
 * Adds the workloads and Services that the cluster has in place of the units which were not rendered.
 * A changed Service can select such a workload, and such a Service can select a changed one.
 */
export function withSettledObjects(side: ChangeSide, applied: Cluster, settled: ReadonlySet<string>): ChangeSide {
  const { deployed } = side
  if (settled.size === 0 || deployed === undefined) return { ...side, settled }
  const written = new Set([
    ...deployed.workloads.map(printOwner),
    ...deployed.services.map((one) => `Service ${keyOf(one)}`),
  ])
  const isAdded = (key: string): boolean => settled.has(key) && !written.has(key)
  const running = directoryOfCluster(applied)
  const workloads = running.workloads
    .filter((workload) => isAdded(printOwner(workload)))
    .map((workload) => {
      const { serviceAccountName = 'default' } = applied.workloads.get(printOwner(workload))?.template.spec ?? {}
      return { ...workload, serviceAccount: serviceAccountName, isEarly: false }
    })
  const services = running.services.filter((service) => isAdded(`Service ${keyOf(service)}`))
  return {
    ...side,
    settled,
    deployed: {
      ...deployed,
      ...listedWorkloads([...deployed.workloads, ...workloads]),
      services: [...deployed.services, ...services],
    },
  }
}
