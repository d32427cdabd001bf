/** What the objects show about a denied connection: since when it is denied, and whether a proxy accepts it first. */

import { printRef } from '#base/finding'
import { memoize } from '#base/memoize'
import { judgedPoliciesOf } from '#diagnosis/context/platform/policy-enforcement'
import type { Instant } from '#flows/instant'
import { parseInstant } from '#flows/instant'
import { isEnrolled, membershipByLabels, membershipOf } from '#network/istio/membership'
import type { EndpointPair } from '#network/policy/audit/denials'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Cluster } from '#objects/model/cluster'
import type { Meta } from '#objects/model/meta'
import { keyOf, refOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { hasSidecar } from '#objects/model/pod'
import { decisionsAnnotation } from '#objects/model/policy-kinds'
import type { Closure } from './find-passages'

export function closureOfPairs(
  policyIndex: PolicyIndex,
  pairs: readonly EndpointPair[],
): Pick<Closure, 'closedAt' | 'hasUndatedEdit' | 'nearbyChangeAt' | 'hasClientProxy'> & {
  /** When the ends got the oldest policies that isolate them now, or zero. */
  readonly isolatedAt: Instant
} {
  const { cluster } = policyIndex
  const byEnd = pairs.flatMap(({ source, target }) => [
    policiesSelecting(policyIndex, 'egress', source.of).policies,
    policiesSelecting(policyIndex, 'ingress', target.of).policies,
  ])
  const isolations = byEnd
    .map((policies) => policies.filter(({ isolates }) => isolates))
    .filter((isolating) => isolating.length > 0)
    .map((isolating) =>
      Math.min(...isolating.map(({ source }) => creationTimesOf(cluster).get(printRef(source.object)) ?? 0)),
    )
  const namespaces = new Set(pairs.flatMap(({ source, target }) => [source.of.namespace, target.of.namespace]))
  return {
    nearbyChangeAt: Math.max(0, ...[...namespaces].map((name) => lastChangesOf(cluster).get(name ?? '') ?? 0)),
    hasUndatedEdit: byEnd.flat().some(({ source }) => undatedEditsOf(cluster).has(printRef(source.object))),
    isolatedAt: isolations.reduce((latest, time) => Math.max(latest, time), 0),
    closedAt: byEnd
      .flat()
      .reduce((time, { source }) => Math.max(time, changeTimesOf(cluster).get(printRef(source.object)) ?? 0), 0),
    hasClientProxy: pairs.some(
      ({ source: { endpoint } }) => endpoint.kind === 'pod' && hasProxy(cluster, endpoint.pod),
    ),
  }
}

function hasProxy(cluster: Cluster, recorded: Pod): boolean {
  const pod = cluster.pods.get(keyOf(recorded.meta)) ?? recorded
  return hasSidecar(pod) || isEnrolled(membershipByLabels(pod.meta.labels) ?? membershipOf(cluster, pod))
}

const creationTimesOf = memoize((cluster: Cluster): ReadonlyMap<string, Instant> => {
  const times = judgedPoliciesOf(cluster).map(
    ({ meta, kind }) => [printRef({ ...refOf(meta), kind }), parseInstant(meta.creationTimestamp ?? '') ?? 0] as const,
  )
  return new Map(times)
})

/** The policies whose rules have changed at an unknown time. kubectl omits managedFields by default. */
const undatedEditsOf = memoize((cluster: Cluster): ReadonlySet<string> => {
  const edited = judgedPoliciesOf(cluster).filter(({ meta }) => (meta.generation ?? 1) > 1 && !meta.latestWrite)
  return new Set(edited.map(({ meta, kind }) => printRef({ ...refOf(meta), kind })))
})

/** A new label changes no rule. Without a generation, that is assumed of each write to the policy that carries the decisions. */
function hasOriginalRules({ generation, annotations }: Meta): boolean {
  return generation === undefined ? decisionsAnnotation in annotations : generation === 1
}

const changeTimesOf = memoize((cluster: Cluster): ReadonlyMap<string, Instant> => {
  const times = judgedPoliciesOf(cluster).map(({ meta, kind }) => {
    const written = hasOriginalRules(meta) ? undefined : meta.latestWrite?.time
    return [printRef({ ...refOf(meta), kind }), parseInstant(written ?? meta.creationTimestamp ?? '') ?? 0] as const
  })
  return new Map(times)
})

const lastChangesOf = memoize((cluster: Cluster): ReadonlyMap<string, Instant> => {
  const byNamespace = new Map<string, Instant>()
  for (const { meta, kind } of judgedPoliciesOf(cluster)) {
    const time = changeTimesOf(cluster).get(printRef({ ...refOf(meta), kind })) ?? 0
    byNamespace.set(meta.namespace, Math.max(time, byNamespace.get(meta.namespace) ?? 0))
  }
  return byNamespace
})
