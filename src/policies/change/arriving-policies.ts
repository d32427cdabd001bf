/** A change can deploy a policy without editing it, by moving it to a deployer. Git had such a policy, and the cluster did not. */

import type { Cluster } from '#objects/model/cluster'
import { nameOfPolicy, policiesByName } from '#policies/files/deployed-state'
import { filterPolicies } from './compare-sides'
import type { ChangeSide } from './side'

/**
 * Returns the base without the policies that only the change brings into the cluster, so that they count as new.
 * `applied` is undefined if the input lists no applied policy. The deployers of the base then show what runs.
 */
export function withoutArrivingPolicies(base: ChangeSide, head: ChangeSide, applied: Cluster | undefined): ChangeSide {
  const inCluster = applied && policiesByName(applied)
  const hasDeployers = [...base.owners.keys()].some((mark) => !mark.startsWith('Release '))
  const isArriving = (name: string): boolean => {
    const startsToDeploy = head.deployedByMerge.has(name) && !base.deployedByMerge.has(name)
    if (inCluster === undefined) return startsToDeploy && hasDeployers
    const [old, next] = [base, head].map(({ sourceKeys }) => sourceKeys.get(name)?.at(-1))
    return !inCluster.has(name) && (startsToDeploy || old !== next)
  }
  const kept = policiesByName(head.policies)
  const arriving = new Set(
    [...policiesByName(base.policies).keys()].filter((name) => kept.has(name) && isArriving(name)),
  )
  if (arriving.size === 0) return base
  return { ...base, arriving, policies: filterPolicies(base.policies, (policy) => !arriving.has(nameOfPolicy(policy))) }
}
