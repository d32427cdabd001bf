/** Reports the policies that the API server accepts, and that the network plugin skips. */

import { printPrefix } from '#base/prefix'
import { ipv6BlockOf } from '#network/policy/evaluate/with-deviations'
import type { ExplainFinding } from '#objects/model/explanation'
import { keyOf } from '#objects/model/meta'
import type { Context } from '../context'
import { policyAgentOf } from './deviations'
import { platformFinding } from './findings'
import { pluginViewOf } from './plugin-view'

export function skippedPolicyFindings(context: Context): readonly ExplainFinding[] {
  const { cluster } = context
  if (!pluginViewOf(context).lacksIpv6) return []
  return [...cluster.networkPolicies.values()].flatMap((policy) => {
    const block = ipv6BlockOf(policy)
    if (block === undefined) return []
    return platformFinding('platform.policy-skipped', policy.meta, {
      message: `${policyAgentOf(cluster)?.title} skips NetworkPolicy ${keyOf(policy.meta)} because of the IPv6 block ${printPrefix(block.cidr)}, so the policy allows and isolates nothing`,
      hint: `delete ${block.path}`,
    })
  })
}
