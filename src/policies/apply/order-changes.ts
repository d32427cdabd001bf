/** Finds an order in which policies can change without a bridge. */

import { groupBy } from '#base/group-by'
import { type JsonRecord, recordOf, sortedJson } from '#base/json'
import { memoize } from '#base/memoize'
import type { Cluster } from '#objects/model/cluster'
import { directions } from '#policies/access/access'
import { accessOf } from '#policies/access/access-of'
import { beyond, containsEnd } from '#policies/access/beyond'
import type { PlannedChange } from './compare-with-files'
import { type IsolatedPods, isolationsOf, networkPolicyOf } from './policy-effect'
import type { PolicyObject } from './policy-object'
import { shiftsRules } from './shifted-rules'

/**
 * Returns groups of changes, each of which can take effect in any order, or undefined if a bridge is needed.
 * If no pod gains or loses its isolation, its access is the sum of its policies. That sum first grows, and then shrinks.
 * `policies` are all that the cluster has, and `changes` are those of policies that only allow.
 */
export function orderChanges(
  cluster: Cluster,
  policies: readonly PolicyObject[],
  changes: readonly PlannedChange[],
): readonly (readonly PlannedChange[])[] | undefined {
  if (changes.some((change) => isShifted(cluster, change)) || !keepsIsolation(policies, changes)) return undefined
  const byTrend = groupBy(changes, (change) => trendOf(change))
  const both = byTrend.get('both') ?? []
  return both.length > 1 ? undefined : [byTrend.get('gains') ?? [], both, byTrend.get('loses') ?? []]
}

/** Whether the old version of a policy has anything that the new one does not keep. */
export function needsCopy(cluster: Cluster, change: PlannedChange): boolean {
  const { before, after } = change
  if (before === undefined) return false
  const kept = isolationTextsOf(after)
  return (
    after === undefined ||
    trendOf(change) !== 'gains' ||
    isolationTextsOf(before).some((text) => !kept.includes(text)) ||
    isShifted(cluster, change)
  )
}

function isShifted(cluster: Cluster, { before, after }: PlannedChange): boolean {
  const [applied, written] = [before, after].map((one) => one && networkPolicyOf(one))
  return applied !== undefined && written !== undefined && shiftsRules(cluster, applied, written)
}

/** Whether each pod that a change starts or stops to isolate is isolated throughout by another policy. */
function keepsIsolation(policies: readonly PolicyObject[], changes: readonly PlannedChange[]): boolean {
  const unsteady = changes.flatMap(({ before, after }) => [
    ...isolationsBeyond(before, after),
    ...isolationsBeyond(after, before),
  ])
  if (unsteady.length === 0) return true
  const changing = new Set(unsteady)
  const steady = policies.flatMap((policy) => isolationsOf(policy)).filter((one) => !changing.has(one))
  const byPlace = groupBy(steady, placeOf)
  return unsteady.every((one) => byPlace.get(placeOf(one))?.some(({ pods }) => containsEnd(pods, one.pods)))
}

const placeOf = ({ direction, pods }: IsolatedPods): string => `${direction} ${JSON.stringify(pods.namespaces)}`

function isolationsBeyond(policy: PolicyObject | undefined, other: PolicyObject | undefined): readonly IsolatedPods[] {
  const shared = isolationTextsOf(other)
  return policy === undefined ? [] : isolationsOf(policy).filter((one) => !shared.includes(sortedJson(one)))
}

function isolationTextsOf(policy: PolicyObject | undefined): readonly string[] {
  return policy === undefined ? [] : isolationsOf(policy).map((one) => sortedJson(one))
}

/** A change that does neither counts as a gain. */
const trendOf = memoize(({ before, after }: PlannedChange): 'gains' | 'loses' | 'both' => {
  if (before === undefined || after === undefined) return after === undefined ? 'loses' : 'gains'
  if (!hasMoreThan(before, after)) return 'gains'
  return hasMoreThan(after, before) ? 'both' : 'loses'
})

/** A rule of another kind can have conditions, such as an HTTP path, so it equals only itself. */
function hasMoreThan(first: PolicyObject, second: PolicyObject): boolean {
  const [own, other] = [first, second].map(networkPolicyOf)
  if (own !== undefined && other !== undefined) return beyond(accessOf([own]), accessOf([other])).length > 0
  const others = new Set(ruleTextsOf(second))
  return ruleTextsOf(first).some((text) => !others.has(text))
}

function ruleTextsOf({ manifest: { value } }: PolicyObject): readonly string[] {
  const specs: readonly JsonRecord[] = [value.spec, value.specs].flat().map(recordOf)
  return specs.flatMap((spec) =>
    directions.flatMap((direction) =>
      [spec[direction] ?? []]
        .flat()
        .map((rule) => sortedJson([direction, spec.endpointSelector ?? spec.podSelector, rule])),
    ),
  )
}
