/** Takes a dependency through the stages that a request meets, and stops at the first that does not pass. */

import { groupBy } from '#base/group-by'
import { type Context, memoizePerContext } from '#context/context'
import { contextWithMesh } from '#context/mesh'
import type { ServiceName } from '#model/cause'
import { keyOf } from '#model/meta'
import type { Dependency, Progress, Resolution, StageName } from './dependency'
import { listDependencies } from './list-dependencies'
import { resolveBackends } from './stages/backends'
import { resolveTargetName } from './stages/name'
import { resolvePolicy } from './stages/policy'
import { resolveServicePort } from './stages/port'

/** Policy precedes readiness, because a denied client stays denied when the pods become ready. */
const stages: readonly (readonly [StageName, (context: Context, progress: Progress) => Progress])[] = [
  ['name', resolveTargetName],
  ['port', resolveServicePort],
  ['policy', resolvePolicy],
  ['backends', resolveBackends],
]

export function resolveDependency(given: Context, dependency: Dependency): Resolution {
  const context = contextWithMesh(given)
  let progress: Progress = { dependency }
  for (const [stage, resolve] of stages) {
    progress = resolve(context, progress)
    if (progress.outcome !== undefined) return { ...progress, outcome: progress.outcome, stage }
  }
  return { ...progress, outcome: { kind: 'ok' }, stage: 'backends' }
}

/** Every declared dependency, resolved. */
export const resolutionsOf = memoizePerContext((context) =>
  listDependencies(context.cluster).map((dependency) => resolveDependency(context, dependency)),
)

const byService = memoizePerContext((context) => groupBy(resolutionsOf(context), ({ name }) => name && keyOf(name)))

/** The declared dependencies on a Service, which need not exist. */
export function resolutionsTo(context: Context, service: ServiceName): readonly Resolution[] {
  return byService(context).get(keyOf(service)) ?? []
}
