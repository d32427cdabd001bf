/** The workloads that the access files name, and that the cluster does not have yet. Policies are deployed before their pods. */

import { buildCluster } from '#objects/manifests/build-cluster'
import type { RawObject } from '#objects/manifests/text/raw-object'
import type { Cluster } from '#objects/model/cluster'
import type { Pod } from '#objects/model/pod'
import type { WorkloadLine } from '#policies/store/lines/workload-line'
import { workloadsMatching } from '#policies/trial/trial-workloads'

/** Invents a pod, with the workload's name, for each line that selects none. */
export function awaitedPodsOf(cluster: Cluster, lines: readonly WorkloadLine[]): readonly Pod[] {
  const manifests = lines.flatMap(({ namespace, name, selectors }): RawObject[] => {
    if (selectors.some(({ pods }) => workloadsMatching(cluster, namespace, pods).length > 0)) return []
    const metadata = { namespace, name, labels: selectors[0]?.pods.matchLabels }
    const value = { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [{ name: 'main' }] } }
    return [{ apiVersion: 'v1', kind: 'Pod', value, origin: { file: 'portolan-access.txt' } }]
  })
  return [...buildCluster(manifests).value.pods.values()]
}
