/** Compares rules for an import, which may neither add nor drop a rule of Cilium's DNS proxy. */

import { compareWith } from '#policies/access/beyond'
import type { PlacedAccess } from '#policies/compile/compiled-rule'
import { beyondRules } from '#policies/reconcile/own-policies'
import type { CompilePlatform } from '#policies/store/platform'

/** Returns a function that leaves out the rules which `outer` contains. */
export type RuleComparison = (
  outer: readonly PlacedAccess[],
) => <Rule extends PlacedAccess>(rules: readonly Rule[]) => readonly Rule[]

/** A rule without the proxy passes every name, so no rule with the proxy contains it. */
export function comparisonFor(platform: CompilePlatform): RuleComparison {
  const isProxied = ({ lookup }: PlacedAccess): boolean => lookup !== undefined
  return (outer) => {
    const direct = outer.filter((rule) => !isProxied(rule))
    const beyondDirect = platform.seesClusterIps ? beyondRules(direct, platform) : compareWith(direct)
    const beyondProxied = beyondRules(outer.filter(isProxied), platform)
    return (rules) => [
      ...beyondDirect(rules.filter((rule) => !isProxied(rule))),
      ...beyondProxied(rules.filter(isProxied)),
    ]
  }
}
