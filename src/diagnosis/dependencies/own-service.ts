/** What a setting means that names a workload's own Service. `check` and the review both decide it here. */

import type { Cluster } from '#objects/model/cluster'
import { servicesSelecting } from '#objects/model/cluster-index'
import { isHeadless } from '#objects/model/service'
import type { Resolution } from './dependency'

export function namesOwnService(cluster: Cluster, { dependency: { client }, service }: Resolution): boolean {
  return client.kind === 'workload' && servicesSelecting(cluster, client.workload).some((one) => one === service)
}

/**
 * True if the replicas call each other: the setting names one of them, or the headless Service of their StatefulSet.
 * A workload can have any other address of its own Service only to publish it.
 */
export function isCallToReplica(cluster: Cluster, resolution: Resolution): boolean {
  const { dependency, service, pod } = resolution
  const { client, doubt } = dependency
  if (client.kind !== 'workload' || service === undefined || doubt === 'discovery') return false
  const { meta, pods } = client.workload
  const namesMembers = pod !== undefined || (meta.kind === 'StatefulSet' && isHeadless(service))
  return namesMembers && pods.length > 1 && namesOwnService(cluster, resolution)
}
