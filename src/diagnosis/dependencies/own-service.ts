/** What a setting means that names a workload's own Service or route. `check` and the review both decide it here. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { servicesSelecting } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { isHeadless } from '#objects/model/service'
import type { Resolution } from './dependency'

export function namesOwnService(cluster: Cluster, { dependency: { client }, service }: Resolution): boolean {
  return client.kind === 'workload' && servicesSelecting(cluster, client.workload).some((one) => one === service)
}

/** True if a setting has the public host of a route to the workload itself, which it needs to write its own links. */
export function namesOwnRoute(cluster: Cluster, { dependency: { client, target }, name }: Resolution): boolean {
  if (client.kind !== 'workload' || name !== undefined || typeof target !== 'string') return false
  const backends = backendsByHost(cluster).get(target.replace(/\.$/, '')) ?? []
  const own = backends.length === 0 ? [] : servicesSelecting(cluster, client.workload).map(({ meta }) => keyOf(meta))
  return backends.length > 0 && backends.every(({ service }) => own.includes(service))
}

const backendsByHost = memoize(({ routes }: Cluster) =>
  groupBy(
    [...routes.values()].flatMap(({ hostnames = [], rules = [] }) =>
      rules.flatMap((rule) =>
        [...hostnames, ...(rule.host === undefined ? [] : [rule.host])].flatMap((host) =>
          rule.backends.map((backend) => ({ host, service: keyOf(backend) })),
        ),
      ),
    ),
    ({ host }) => host,
  ),
)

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
