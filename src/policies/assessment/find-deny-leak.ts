/** Tests a guarantee under only some cluster-wide policies, so without any policy that a team can change. */

import { printRef } from '#base/finding'
import { isGlob, matchesGlob } from '#base/glob'
import { omitPolicies } from '#diagnosis/context/platform/enforcement'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import type { Cluster } from '#objects/model/cluster'
import { type Meta, refOf } from '#objects/model/meta'
import { policyMapsOf } from '#objects/model/policy-kinds'
import { exceptionsTo } from '#policies/decisions/stated-patterns'
import { isPods, type Pattern, type PatternEnd } from '#policies/patterns/pattern'
import { findExample } from '#policies/reach/find-example'
import type { Possibility } from '#policies/reach/find-possible'
import { type Population, populationOf } from '#policies/reach/population'
import type { StatedPattern } from '#policies/store/pattern-decisions'
import type { ClusterAssessment } from './assess-cluster'

export type NamedPolicies = readonly { readonly meta: Meta }[]

/** Returns a connection of the guarantee that `policies` let through. One that `known` let through too does not count. */
export function findDenyLeak(
  assessment: ClusterAssessment,
  guarantee: StatedPattern,
  policies: NamedPolicies,
  known?: NamedPolicies,
): Possibility {
  const under = (kept: NamedPolicies): Population =>
    populationOf({ ...assessment, policyIndex: indexWithOnly(assessment, kept) })
  const exceptions = exceptionsTo(assessment, guarantee).map(({ pattern }) => pattern)
  const population = under(policies)
  const comparison = known && { earlier: { population: under(known), exceptions } }
  for (const pattern of withPresentNamespaces(guarantee.pattern, [...population.namespaces])) {
    const found = findExample(population, { pattern, exceptions, ...comparison })
    if (found.kind !== 'none') return found
  }
  return { kind: 'none' }
}

export function indexWithOnly({ context }: ClusterAssessment, kept: NamedPolicies): PolicyIndex {
  const names = new Set(kept.map(({ meta }) => printRef(refOf(meta))))
  const all = policyMapsOf(context.cluster).flatMap((policies) => [...policies.values()])
  const omitted = all.filter(({ meta }) => !names.has(printRef(refOf(meta))))
  return preparedPoliciesOf({ ...context, cluster: omitPolicies(context.cluster, omitted) }).base
}

/** `earlier` can be evaluated before a deny policy. `rivals` are those of them that allow or pass something. */
export function earlierPoliciesOf({
  tierPolicies,
  calicoPolicies,
}: Cluster): Record<'earlier' | 'rivals', NamedPolicies> {
  const earlier = [
    ...[...tierPolicies.values()].filter(({ tier }) => tier === 'admin'),
    ...[...calicoPolicies.values()].filter(({ tier = 'default' }) => tier !== 'default'),
  ]
  const rivals = earlier.filter(({ ingress, egress }) =>
    [...ingress, ...egress].some(({ action }) => action.toLowerCase() !== 'deny'),
  )
  return { earlier, rivals }
}

/** No selector has a glob, so the policies name the namespaces that match it today. */
function withPresentNamespaces(pattern: Pattern, namespaces: readonly string[]): readonly Pattern[] {
  const expand = (end: PatternEnd): readonly PatternEnd[] =>
    isPods(end) && end.namespace !== '*' && isGlob(end.namespace)
      ? namespaces.filter((name) => matchesGlob(end.namespace, name)).map((namespace) => ({ ...end, namespace }))
      : [end]
  return expand(pattern.client).flatMap((client) =>
    expand(pattern.server).map((server) => ({ ...pattern, client, server })),
  )
}
