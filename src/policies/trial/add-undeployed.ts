/** Adds the workloads of manifests to a live cluster, for a trial that begins before their deployment. */
import type { Cluster } from '#objects/model/cluster'
import { selectsAny, workloadsIn } from './trial-workloads'

/**
 * A NetworkPolicy of the manifests counts only if it selects no deployed workload. Otherwise the trial would take
 * that workload for closed, and isolate it before the policy is applied.
 */
export function addUndeployed(live: Cluster, manifests: Cluster): Cluster {
  const newPolicies = [...manifests.networkPolicies].filter(
    ([, { meta, podSelector }]) => !workloadsIn(live, meta.namespace).some(({ pods }) => selectsAny(podSelector, pods)),
  )
  return {
    ...live,
    workloads: new Map([...live.workloads, ...manifests.workloads]),
    services: new Map([...live.services, ...manifests.services]),
    pods: new Map([...manifests.pods, ...live.pods]),
    namespaces: new Map([...manifests.namespaces, ...live.namespaces]),
    networkPolicies: new Map([...newPolicies, ...live.networkPolicies]),
  }
}
