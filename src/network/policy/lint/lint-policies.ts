/** Runs all lint checks on a cluster's policies. Each finding has a location and a fix. */

import type { Finding } from '#base/finding'
import { compareText } from '#base/text'
import type { PolicyIndex } from '#network/policy/evaluate/prepare-policies'
import { countPolicies } from '#objects/model/policy-kinds'
import { lintContextOf } from './lint-context'
import { lintDns } from './lint-dns'
import { lintCilium, lintCombinedEffects } from './lint-effects'
import { lintIsolation } from './lint-isolation'
import { lintPorts } from './lint-ports'
import { lintCidrs } from './lint-ranges'
import { lintSelectors } from './lint-selectors'
import { lintShadowedRules } from './lint-shadows'

type LintOptions = {
  readonly isPartial?: boolean
  readonly findsIdleRules?: boolean
  /** Limits the findings to the policies of these namespaces, and the cluster-wide ones. */
  readonly namespaces?: ReadonlySet<string> | undefined
}

/** Findings are sorted by object, then by field path. */
export function lintPolicies(
  policyIndex: PolicyIndex,
  { isPartial = false, findsIdleRules = true, namespaces }: LintOptions = {},
): readonly Finding[] {
  const { cluster } = policyIndex
  if (countPolicies(cluster) === 0) return []
  const policies = policyIndex.policies.filter(({ source }) => isAmong(namespaces, source.object.namespace))
  const context = { ...lintContextOf(policyIndex), policies, isPartial }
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
  return findings
    .filter(({ object }) => isAmong(namespaces, object?.namespace))
    .sort((a, b) => compareText(placeOf(a), placeOf(b)))
}

/** A cluster-wide object has no namespace, and is among any. */
export function isAmong(namespaces: ReadonlySet<string> | undefined, namespace: string | undefined): boolean {
  return namespaces === undefined || !namespace || namespaces.has(namespace)
}

function placeOf({ object, path = '', code }: Finding): string {
  return [object?.namespace ?? '', object?.name ?? '', object?.kind ?? '', path, code].join('\n')
}
