/** Takes a dependency through the stages that a request meets, and stops at the first that does not pass. */

import { groupBy } from '#base/group-by'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { contextWithMesh } from '#diagnosis/context/mesh'
import { resolveDnsQuery } from '#diagnosis/dependencies/stages/dns-query'
import { resolveEndpoints } from '#diagnosis/dependencies/stages/endpoints'
import type { ServiceName } from '#objects/model/cause'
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

/** Every declared dependency, resolved. */
export const resolutionsOf = memoizePerObjects((context) =>
  listDependencies(context.cluster).map((dependency) => resolveDependency(context, dependency)),
)

const byService = memoizePerObjects((context) => {
  const index = groupBy(resolutionsOf(context), ({ name }) => name && keyOf(name))
  const aliased = resolutionsOf(context).flatMap((one) => (one.aliases ?? []).map(({ meta }) => ({ one, meta })))
  const byAlias = groupBy(aliased, ({ meta }) => keyOf(meta))
  return (key: string): readonly Resolution[] => index.get(key) ?? byAlias.get(key)?.map(({ one }) => one) ?? []
})

/** The declared dependencies on a Service, which need not exist. */
export function resolutionsTo(context: Context, service: ServiceName): readonly Resolution[] {
  return byService(context)(keyOf(service))
}

const byClient = memoizePerObjects((context) =>
  groupBy(resolutionsOf(context), ({ dependency: { client } }) => client.kind === 'workload' && client.workload.meta),
)

export function resolutionsFrom(context: Context, { meta }: PodSet): readonly Resolution[] {
  return byClient(context).get(meta) ?? []
}
