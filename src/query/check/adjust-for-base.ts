/** Raises the severity of a broken reference that worked in the base, because the change must have broken it. */

import { selectedPods } from '#analysis/service/cluster-index'
import { type Finding, type ObjectRef, printRef } from '#base/finding'
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Context } from '#context/context'
import type { Cluster } from '#model/cluster'
import { keyOf, refOf } from '#model/meta'
import { backendAt, withSeverity } from './adjust-for-absence'
import { isGap } from './check'
import { dependenciesOf, dependencyCauseKey } from './dependencies'
import type { Found } from './find-problems'
import { probePath } from './listen-ports'
import { monitoredBy } from './monitors'
import { routeTargetCauseIds } from './route-targets'
import { indexObjects } from './suppression'
import { targetPortSeverity } from './target-port-severity'

type AdjustSeverity = (side: Context, found: Found) => Found

const objectsOf = memoize(indexObjects)

const absences = ['check.dependency-missing', 'check.gateway-missing', 'check.subset-missing']

/** These findings are errors if a change introduces them. Without a base they can be warnings, as the setting may be unused. */
const mismatches = [
  'check.dependency-port-missing',
  'check.dependency-unresolved',
  'check.listen-port-differs',
  'check.monitor-port-missing',
  'check.subset-empty',
  'check.wrong-workload',
  'route.port-missing',
]

/** Returns a function that sets a finding's severity from what the base had. `otherwise` handles findings about new objects. */
export function adjustForBase(before: Context, otherwise: AdjustSeverity): AdjustSeverity {
  const existing = indexObjects(before.cluster)
  const byName = groupBy(existing.values(), ({ kind, name }) => `${kind} ${name}`)
  const working = dependenciesOf(before).filter((one) => {
    const service = before.cluster.services.get(keyOf(one))
    return service !== undefined && (one.port === undefined || service.ports.some(({ port }) => port === one.port))
  })
  const resolved = new Set(
    working.map(({ workload, configMap = workload.meta, setting }) => `${printRef(refOf(configMap))} ${setting}`),
  )
  const usedTargets = new Set([
    ...working.map((one) => dependencyCauseKey('check.dependency-missing', one)),
    ...routeTargetCauseIds(before.cluster),
  ])
  return (side, found) => {
    const { code, object, path = '', causeId } = found.problem
    // The target is matched by `causeId`, because a name prefix can also rename the object that refers to it.
    if (absences.includes(code) && causeId !== undefined && usedTargets.has(causeId))
      return withSeverity(found, 'error')
    if (object === undefined || isGap(found.problem)) return otherwise(side, found)
    if (!existing.has(printRef(object))) {
      // An object that moves to another namespace leaves its targets behind.
      const [old, ...others] = byName.get(`${object.kind} ${object.name}`) ?? []
      const isMoved = old !== undefined && others.length === 0 && !objectsOf(side.cluster).has(printRef(refOf(old)))
      const isBroken = isMoved && workedBefore(before.cluster, { ...found.problem, object: refOf(old) })
      return isBroken ? withSeverity(found, 'error') : otherwise(side, found)
    }
    if (
      ['check.dependency-missing', 'check.dependency-port-missing'].includes(code) &&
      resolved.has(`${printRef(object)} ${path}`)
    )
      return withSeverity(found, 'error')
    if (mismatches.includes(code) && found.problem.severity !== 'info') return withSeverity(found, 'error')
    if (workedBefore(before.cluster, found.problem)) return withSeverity(found, 'error')
    const [old, service] = [before, side].map(
      ({ cluster }) => found.service && cluster.services.get(keyOf(found.service)),
    )
    if (code === 'explain.target-port-undeclared' && service !== undefined)
      return withSeverity(found, targetPortSeverity(side, service, path, old))
    // Scaling to zero can be deliberate.
    if (code === 'check.not-verified' && old !== undefined && selectedPods(before.cluster, old).length > 0)
      return withSeverity(found, service?.selector === undefined ? 'error' : 'warning')
    if (code === 'policy.namespace-unlabelled' && hadPeer(before, object, path)) return withSeverity(found, 'warning')
    return found
  }
}

/** Whether the base has the target of this reference. Such a target does not come from elsewhere. */
function workedBefore(before: Cluster, finding: Finding): boolean {
  const { code, object, path } = finding
  const key = object === undefined ? '' : printRef(object)
  const old = before.platformObjects.get(key)
  switch (code) {
    case 'route.backend-missing': {
      const { backend } = backendAt(before, finding)
      return backend !== undefined && before.services.has(keyOf(backend))
    }
    case 'check.monitor-selects-nothing':
      return old?.type === 'monitor' && monitoredBy(before, old).length > 0
    case 'platform.api-backend-unreachable':
      return (
        old?.type === 'api-extension' &&
        old.calls.some((call) => call.path === path && call.isRequired && before.services.has(keyOf(call))) &&
        old.meta.uid === undefined
      )
    case 'check.probe-port-undeclared':
      return (
        before.workloads
          .get(key)
          ?.settings?.probes.some((one) => probePath(one) === path && one.declared.includes(one.port)) === true
      )
    default:
      return false
  }
}

/** Whether the base policy already had this peer. If it matches no namespace there either, both sides have the finding. */
function hadPeer({ cluster }: Context, { namespace, name }: ObjectRef, path: string): boolean {
  const { ingress = [], egress = [] } = cluster.networkPolicies.get(`${namespace}/${name}`) ?? {}
  return [...ingress, ...egress].some(({ peers }) => peers.some((peer) => peer.path === path))
}
