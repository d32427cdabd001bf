/** States which connections a fault breaks. */

import { type ObjectRef, printRef } from '#base/finding'
import { printEntrance } from '#diagnosis/context/entrances/evaluate-entrance'
import type { Resolution } from '#diagnosis/dependencies/dependency'
import { type PodSet, podSetsOf } from '#diagnosis/dependencies/pod-sets'
import type { ServiceName } from '#objects/model/cause'
import type { Cluster } from '#objects/model/cluster'
import { allRoutes, servicesSelecting } from '#objects/model/cluster-index'
import { refOf } from '#objects/model/meta'
import type { Service } from '#objects/model/service'
import type { Connections, StageName } from '#objects/model/stage'
import type { Fault } from './fault'

export function breaksOf({ breaks, cause, explains = [] }: Fault): readonly Connections[] {
  const emptied = [...(breaks === undefined && cause ? [cause] : []), ...explains].flatMap(
    (one): readonly Connections[] =>
      one.kind === 'no-backends' ? [{ stage: 'pods', service: nameOf(one.service) }] : [],
  )
  return [...(breaks ?? []), ...emptied]
}

const nameOf = ({ namespace, name }: ServiceName): ServiceName => ({ namespace, name })

/** The connections of one dependency. */
export function connectionsOf(resolution: Resolution, stage: StageName = resolution.stage): Connections {
  const { dependency, name } = resolution
  const { client, from, path, target, port, entrance } = dependency
  const destination = name === undefined ? { host: String(target) } : { service: nameOf(name) }
  const caller = refOf(client.kind === 'workload' ? client.workload.meta : from)
  // The policies see other ends at another address of the same Service.
  const through = (stage === 'policy' || entrance !== undefined) && {
    entrance: entrance ? printEntrance(entrance) : null,
  }
  return { stage, client: caller, path, ...destination, port, ...through }
}

export function connectionsTo({ meta }: Service, stage: StageName, rest: Partial<Connections> = {}): Connections {
  return { stage, service: nameOf(meta), ...rest }
}

/** The connections that the Services of a workload send to it. */
export function connectionsToWorkload(
  cluster: Cluster,
  workload: Pick<PodSet, 'meta' | 'template'>,
  stage: StageName,
): readonly Connections[] {
  return servicesSelecting(cluster, workload).map((one) => connectionsTo(one, stage, { backend: refOf(workload.meta) }))
}

/** The connections that need an object. */
export function connectionsThrough(cluster: Cluster, object: ObjectRef | undefined): readonly Connections[] {
  if (object === undefined) return []
  const key = printRef(object)
  const service = object.kind === 'Service' ? cluster.services.get(`${object.namespace}/${object.name}`) : undefined
  const workload = podSetsOf(cluster).get(key)
  if (service !== undefined) return [connectionsTo(service, 'service')]
  if (workload !== undefined) return connectionsToWorkload(cluster, workload, 'pods')
  return allRoutes(cluster).has(key) ? [{ stage: 'route', client: object }] : []
}
