/** Keeps the single flows of the connections that the applied policies deny, because a breach is that of one pod. */

import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { EndpointPool } from '#flows/intern-endpoints'
import type { PodTraffic } from '#flows/pod-traffic'
import { podTrafficOf } from '#flows/pod-traffic'
import type { FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { createFlowEvaluator, evaluateFlowEndpoints } from '#network/policy/audit/evaluate-flow'
import { countPolicies } from '#objects/model/policy-kinds'
import type { FlowCollector, ObservedConnection } from './gather-flows'

const maxFlowsOfConnection = 1000

/** The latest flows of each TCP connection, or null if the applied policies allow it. */
export type DeniedTraffic = Map<ObservedConnection, PodTraffic[] | null>

export function keepDeniedTraffic(
  context: Context,
  ends: EndpointPool,
  into: DeniedTraffic,
  keepsAllowed: boolean,
): FlowCollector['onFlow'] {
  if (countPolicies(context.cluster) === 0) return undefined
  let evaluator: FlowEvaluator | undefined
  return (observed, flow, { own, peer }) => {
    // A sender of datagrams records no failure.
    if (observed.protocol !== 'TCP' || observed.isFormerPort) return
    if (!into.has(observed)) {
      evaluator ??= createFlowEvaluator(preparedPoliciesOf(context).base, ends.index, ends)
      into.set(observed, keepsAllowed || evaluateFlowEndpoints(evaluator, observed).kind !== 'allowed' ? [] : null)
    }
    const kept = into.get(observed)
    if (!kept) return
    if (flow.sum?.requestFlows !== undefined) return flow.sum.requestFlows()
    // An idle connection has carried nothing past the policies.
    if (flow.detail?.wasOpen && !(flow.inSum ?? flow).bytes) return
    kept.push(podTrafficOf(flow, own, peer))
    if (kept.length > 2 * maxFlowsOfConnection)
      kept.sort((a, b) => b.lastSeen - a.lastSeen).splice(maxFlowsOfConnection)
  }
}
