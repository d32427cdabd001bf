/** Some plugins evaluate egress at the ClusterIP, so a rule can admit a Service although it denies the pods behind it. */

import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import { hasPort } from '#base/port-range'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { calledServiceOf } from '#network/policy/evaluate/evaluate-policies'
import type { PolicyIndex } from '#network/policy/evaluate/policy-index'
import { classOf } from '#network/policy/evaluate/prepare-policies'
import { matchPeer } from '#network/policy/evaluate/select-rules'
import type { PolicyRule } from '#network/policy/rules/policy-rule'

/** False if only the rules that admit the call's backend can admit its ClusterIP. */
export function mayAdmitClusterIp(policyIndex: PolicyIndex, call: EndpointConnection): boolean {
  const service = calledServiceOf(call, undefined)
  const ip = service && parseIp(service.address)
  if (service === undefined || ip === undefined) return false
  const hasCalledPort = ({ ports }: PolicyRule): boolean =>
    ports === 'any' ||
    ports.some((one) => one.kind !== 'range' || [service.port, call.port ?? 0].some((port) => hasPort(one.range, port)))
  const hasClusterIp = ({ peers }: PolicyRule): boolean =>
    peers === 'any' ||
    peers.some((peer) => matchPeer(policyIndex, peer, classOf(policyIndex, { kind: 'address', ip, service })) !== 'no')
  return rulesForClusterIps(policyIndex).some((rule) => hasCalledPort(rule) && hasClusterIp(rule))
}

/** A ClusterIP has the labels of its selector. So a rule that only requires labels also admits the pods, and is left out. */
export const rulesForClusterIps = memoize(({ semantics, policies }: PolicyIndex): readonly PolicyRule[] => {
  if (!semantics.view?.seesClusterIps) return []
  const requiresOnlyLabels = ({ peers }: PolicyRule): boolean =>
    peers !== 'any' &&
    peers.every(
      (peer) =>
        peer.kind === 'pods' && peer.pods.matchExpressions.every(({ operator }) => ['In', 'Exists'].includes(operator)),
    )
  return policies
    .flatMap(({ direction, rules }) => (direction === 'egress' ? rules : []))
    .filter((rule) => rule.action === 'allow' && !requiresOnlyLabels(rule))
})
