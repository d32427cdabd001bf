/** Finds an egress rule that is meant for the ClusterIP of a Service. Most plugins see only the backend. */

import type { ObjectRef } from '#base/finding'
import { parseIp, printIp } from '#base/ip'
import { addressBitsOf, containsIp, containsPrefix, type Prefix, parsePrefixOrIp, printPrefix } from '#base/prefix'
import { type Context, memoizePerObjects } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { classOf } from '#network/policy/evaluate/classify'
import type { EndpointConnection } from '#network/policy/evaluate/endpoint'
import { calledServiceOf } from '#network/policy/evaluate/evaluate-policies'
import { seenDestination } from '#network/policy/evaluate/hops'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { PolicyRule } from '#network/policy/rules/policy-rule'
import type { Service } from '#objects/model/service'

type ClusterIpRule = { readonly object: ObjectRef; readonly path: string; readonly sentence: string }

/** Returns the rule that would allow a call if the client's policies saw the address that it calls. */
export function clusterIpRuleOf(context: Context, connection: EndpointConnection): ClusterIpRule | undefined {
  const { source, service, protocol, family } = connection
  const { policyIndex } = preparedPoliciesOf(context)
  const { semantics } = policyIndex
  const called = calledServiceOf(connection, family)
  if (service === undefined || called === undefined || seenDestination(semantics.view, called)) return undefined
  const isMeant = (rule: PolicyRule): boolean =>
    rule.action === 'allow' && hasServicePort(rule, { port: called.port, protocol })
  for (const policy of policiesSelecting(policyIndex, 'egress', classOf(policyIndex, source, family)).policies)
    for (const rule of policy.rules.filter(isMeant)) {
      const range = semantics
        .rangesOf([{ ...policy, rules: [rule] }])
        .find((one) => servicesInRangeOf(context)(one).includes(service))
      if (range === undefined) continue
      const sentence = `the rule for ${printPrefix(range)} cannot match, because the node replaces the ClusterIP with the address of a backend before the policies apply`
      return { object: policy.source.object, path: rule.path, sentence }
    }
  return undefined
}

/** A range with other addresses than ClusterIPs has a purpose of its own. */
export const servicesInRangeOf = memoizePerObjects(({ cluster, environment }) => {
  const cidrs = environment.serviceCidrs.value.flatMap((text) => parsePrefixOrIp(text) ?? [])
  const addressed = [...cluster.services.values()]
    .filter(({ meta }) => !meta.assumed.includes('spec.clusterIP'))
    .flatMap((service) => service.clusterIPs.flatMap((text) => parseIp(text) ?? []).map((ip) => ({ ip, service })))
  const byAddress = new Map(addressed.map(({ ip, service }) => [printIp(ip), service]))
  return (range: Prefix): readonly Service[] => {
    if (range.length === addressBitsOf(range.ip.family)) return [byAddress.get(printIp(range.ip)) ?? []].flat()
    if (!cidrs.some((cidr) => containsPrefix(cidr, range))) return []
    return addressed.flatMap(({ ip, service }) => (containsIp(range, ip) ? service : []))
  }
})

export function hasServicePort(
  { ports }: PolicyRule,
  { port, protocol }: { readonly port: number; readonly protocol: string },
): boolean {
  return (
    ports === 'any' ||
    ports.some(
      (one) =>
        one.kind === 'range' &&
        (one.protocol ?? protocol) === protocol &&
        one.range.from <= port &&
        port <= one.range.to,
    )
  )
}
