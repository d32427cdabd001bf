/** Runs all lint checks on a cluster's policies. Each finding has a location and a fix. */

import type { Finding } from '#base/finding'
import { compareText } from '#base/text'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { countPolicies } from '#objects/model/policy-kinds'
import { createLintContext } from './lint-context'
import { lintDns } from './lint-dns'
import { lintCilium, lintCombinedEffects } from './lint-effects'
import { lintIsolation } from './lint-isolation'
import { lintPorts } from './lint-ports'
import { lintCidrs } from './lint-ranges'
import { lintSelectors } from './lint-selectors'
import { lintShadowedRules } from './lint-shadows'

/** Findings are sorted by object, then by field path. */
export function lintPolicies(
  policyIndex: PolicyIndex,
  { isPartial = false, findsIdleRules = true } = {},
): readonly Finding[] {
  const { cluster } = policyIndex
  if (countPolicies(cluster) === 0) return []
  const context = { ...createLintContext(policyIndex), isPartial }
  const findings = [
    ...lintSelectors(context),
    ...lintIsolation(cluster),
    ...lintPorts(context),
    ...lintDns(context),
    ...(findsIdleRules ? lintShadowedRules(context) : []),
    ...lintCidrs(cluster),
    ...lintCombinedEffects(context),
    ...lintCilium(context),
  ]
  return findings.toSorted((a, b) => compareText(placeOf(a), placeOf(b)))
}

function placeOf({ object, path = '', code }: Finding): string {
  return [object?.namespace ?? '', object?.name ?? '', object?.kind ?? '', path, code].join('\n')
}
