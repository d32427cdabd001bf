/** Decides how much it proves that a dependency's Service is absent, for every kind of client. */
import { servicesByNamespace } from '#analysis/service/cluster-index'
import { printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoizePerContext } from '#context/context'
import type { Resolution } from '#dependencies/dependency'
import { resolutionsOf, resolutionsTo } from '#dependencies/resolve-dependency'
import type { ServiceName } from '#model/cause'
import { keyOf, refOf } from '#model/meta'
import type { Proof } from './fault'
import { intendedService } from './intended-service'
import { completenessIn, isInBase, refInBase, type Scope } from './scope'

/** `evidence` names the object that was probably meant. */
export type Weight = { readonly proof: Proof; readonly evidence?: string | undefined }

export function weighAbsentService(scope: Scope, resolution: Resolution, name: ServiceName): Weight {
  const { cluster } = scope.context
  const { client, from } = resolution.dependency
  const mistake = intendedService(cluster, name, client.kind === 'api-server')
  const evidence = mistake?.evidence
  if (workedInBase(scope, resolution)) return { proof: 'certain', evidence }
  const completeness = completenessIn(scope, 'Service', name.namespace)
  if (client.kind === 'workload') {
    // Manifests that name no namespace get one at deploy time, which can be the one in the address.
    const isUnplaced = from.namespace === 'default' && name.namespace !== 'default'
    return { proof: isUnplaced ? 'possible' : (mistake?.proof ?? 'possible'), evidence }
  }
  // A chart that is not rendered can create the Service.
  const hasCharts = cluster.skippedKinds.has('HelmRelease')
  const isAssumed = isInBase(scope, refOf(from)) || (completeness === 'assumed' && !hasCharts)
  if (completeness === 'complete' || (isAssumed && client.kind !== 'api-server')) return { proof: 'certain', evidence }
  const isElsewhere =
    client.kind !== 'proxy' ||
    hasCharts ||
    name.namespace === 'kube-system' ||
    !servicesByNamespace(cluster).has(name.namespace) ||
    scope.units.some((unit) => unit.cluster.services.has(keyOf(name)))
  return mistake ?? { proof: isElsewhere ? 'possible' : 'likely' }
}

const resolutionsByField = memoizePerContext((context) =>
  groupBy(resolutionsOf(context), ({ dependency: { from, path } }) => `${printRef(refOf(from))} ${path}`),
)

/** Whether the same field reached a Service port before the change, or an address reached the Service that is now absent. */
export function workedInBase(scope: Scope, { dependency: { from, path }, name, service }: Resolution): boolean {
  const { base } = scope
  if (base === undefined) return false
  const old = refInBase(scope, refOf(from))
  return [
    ...((old && resolutionsByField(base).get(`${printRef(old)} ${path}`)) ?? []),
    // A name prefix can also rename the object that has the address.
    ...(name === undefined || service !== undefined ? [] : resolutionsTo(base, name)),
  ].some((one) => one.service !== undefined && one.outcome.kind !== 'no-port')
}
