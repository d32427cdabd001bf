/** What the trial of a workload must leave closed, so that it keeps the guarantees. */

import { matchesGlob } from '#base/glob'
import type { ClusterAssessment } from '#policies/assessment/assess-cluster'
import { patternsWith } from '#policies/decisions/stated-patterns'
import { isPods } from '#policies/patterns/pattern'
import { namesOwner } from '#policies/patterns/pattern-scope'
import { populationOf } from '#policies/reach/population'
import type { PodOwner } from '#policies/record/pod-owners'

/** `broken` are the guarantees that no `--except` keeps, because their other end is no other namespace. */
export type TrialLimits = { readonly except: readonly string[]; readonly broken: readonly string[] }

export function trialLimitsOf(
  assessment: Pick<ClusterAssessment, 'context' | 'decisions' | 'inventory' | 'later' | 'policyIndex'>,
  owner: PodOwner,
): TrialLimits {
  const except = new Set<string>()
  const broken = new Set<string>()
  for (const { pattern, text } of patternsWith(assessment, 'deny'))
    for (const [own, other] of [
      [pattern.client, pattern.server],
      [pattern.server, pattern.client],
    ] as const) {
      if (!isPods(own) || !namesOwner(own, owner)) continue
      if (!isPods(other) || matchesGlob(other.namespace, owner.namespace)) broken.add(text)
      else
        for (const name of populationOf(assessment).namespaces) if (matchesGlob(other.namespace, name)) except.add(name)
    }
  return { except: [...except].sort(), broken: [...broken] }
}
