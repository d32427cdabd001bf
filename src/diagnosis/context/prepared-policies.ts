/** The compiled policies of a context, under the detected policy engine. */

import type { Finding } from '#base/finding'
import { dnsServersOf } from '#network/policy/cluster-dns-access'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { withPolicyLimits } from '#network/policy/evaluate/policy-limits'
import { preparePolicies } from '#network/policy/evaluate/prepare-policies'
import type { Gap } from '#objects/model/gap'
import { memoizePerObjects } from './context'
import { withUnknownForUnreadPolicies } from './coverage/policy-gaps'
import { ciliumOptions } from './environment/engine-settings'
import { policyEngines } from './environment/policy-engines'
import { withPluginDeviations } from './platform/deviations'
import { pluginViewOf } from './platform/plugin-view'

export type PreparedPolicies = {
  /** The policy index that ignores coverage gaps. */
  readonly base: PolicyIndex
  /** The policy index that returns unknown wherever a coverage gap could change the decision. */
  readonly policyIndex: PolicyIndex
  /** Findings of the policy compiler. */
  readonly findings: readonly Finding[]
  /** Runs an evaluation on `policyIndex` and also returns the gaps that made a decision unknown. */
  readonly track: <T>(run: () => T) => { readonly value: T; readonly gaps: readonly Gap[] }
}

export const preparedPoliciesOf = memoizePerObjects((context): PreparedPolicies => {
  const { cluster, environment, gaps } = context
  const view = pluginViewOf(context)
  const dnsServers = (nameserver?: string): ReturnType<typeof dnsServersOf> => dnsServersOf(cluster, view, nameserver)
  const engine = policyEngines[environment.policyEngine.value].create(cluster, {
    ...ciliumOptions(context),
    dnsServers,
  })
  const { findings } = engine
  const semantics = { ...withPolicyLimits(withPluginDeviations(context, engine.semantics), cluster, view), view }
  const base = preparePolicies(cluster, { semantics })
  const used = new Set<Gap>()
  return {
    base,
    policyIndex:
      gaps.length === 0
        ? base
        : preparePolicies(cluster, {
            semantics: withUnknownForUnreadPolicies(context, semantics, (gap) => used.add(gap)),
          }),
    findings,
    track: (run) => {
      used.clear()
      return { value: run(), gaps: [...used] }
    },
  }
})
