/** Takes a dependency through the stages that a request meets, and stops at the first that does not pass. */

import { addToGroup, groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { resolveDnsQuery } from '#diagnosis/dependencies/stages/dns-query'
import { resolveEndpoints } from '#diagnosis/dependencies/stages/endpoints'
import type { ServiceName } from '#objects/model/cause'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { StageName } from '#objects/model/stage'
import type { Dependency, Progress, Resolution } from './dependency'
import { listDependencies } from './list-dependencies'
import type { PodSet } from './pod-sets'
import { resolveBackends } from './stages/backends'
import { resolveEntrance } from './stages/entrance'
import { resolveFamily } from './stages/family'
import { resolveMeshRoute } from './stages/mesh-route'
import { resolveTargetName } from './stages/name'
import { resolvePolicy } from './stages/policy'
import { resolveServicePort } from './stages/port'

/** Policy precedes readiness, because a denied client stays denied when the pods become ready. */
const stages: readonly (readonly [StageName, (context: Context, progress: Progress) => Progress])[] = [
  ['name', resolveTargetName],
  ['name', resolveDnsQuery],
  ['route', resolveFamily],
  ['route', resolveMeshRoute],
  ['service', resolveServicePort],
  ['service', resolveEndpoints],
  ['service', resolveEntrance],
  ['policy', resolvePolicy],
  ['pods', resolveBackends],
]

export function resolveDependency(given: Context, dependency: Dependency): Resolution {
  const context = contextWithMesh(given)
  let progress: Progress = { dependency }
  for (const [stage, resolve] of stages) {
    progress = resolve(context, progress)
    const { outcome } = progress
    // The query for an external name goes to cluster DNS too.
    if (outcome?.kind === 'external') return { ...resolveDnsQuery(context, progress), outcome, stage }
    if (outcome !== undefined) return { ...progress, outcome, stage }
  }
  return { ...progress, outcome: { kind: 'ok' }, stage: 'pods' }
}

/** A declared dependency is resolved when it is first asked for, so a question does not pay for those of other workloads. */
const resolverOf = memoizePerObjects((context) =>
  memoize((dependency: Dependency) => resolveDependency(context, dependency)),
)

/** Every declared dependency, resolved. */
export const resolutionsOf = memoizePerObjects((context) => resolutionsWhere(context, () => true))

export function resolutionsWhere(
  context: Context,
  isWanted: (dependency: Dependency) => boolean,
): readonly Resolution[] {
  return listDependencies(context.cluster).filter(isWanted).map(resolverOf(context))
}

/** The dependencies that can lead to each Service: by its name, through an alias, or through a route of the mesh. */
const candidatesByService = memoizePerObjects((given) => {
  const context = contextWithMesh(given)
  const index = new Map<string, Dependency[]>()
  for (const dependency of listDependencies(given.cluster)) {
    const named = resolveTargetName(context, { dependency })
    const names = [named.name, resolveMeshRoute(context, named).name, ...(named.aliases ?? []).map(({ meta }) => meta)]
    for (const key of new Set(names.flatMap((name) => (name ? keyOf(name) : [])))) addToGroup(index, key, dependency)
  }
  return index
})

/** The declared dependencies on a Service, which need not exist. */
export function resolutionsTo(context: Context, service: ServiceName): readonly Resolution[] {
  const key = keyOf(service)
  const candidates = candidatesByService(context).get(key)?.map(resolverOf(context)) ?? []
  const direct = candidates.filter(({ name }) => name !== undefined && keyOf(name) === key)
  return direct.length > 0
    ? direct
    : candidates.filter(({ aliases }) => aliases?.some(({ meta }) => keyOf(meta) === key))
}

const dependenciesByClient = memoize((cluster: Cluster) =>
  groupBy(listDependencies(cluster), ({ client }) => client.kind === 'workload' && client.workload.meta),
)

export function resolutionsFrom(context: Context, { meta }: PodSet): readonly Resolution[] {
  return dependenciesByClient(context.cluster).get(meta)?.map(resolverOf(context)) ?? []
}
