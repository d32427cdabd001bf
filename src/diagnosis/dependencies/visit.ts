/** The call of a visitor to the proxy of a route: the addresses to try it from, and the wording of its denial. */

import { type Ip, parseIp, printIp } from '#base/ip'
import { parsePrefixOrIp } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import { internetAddresses } from '#diagnosis/context/targets/target-syntax'
import { classOf } from '#network/policy/evaluate/classify'
import { decideConnection } from '#network/policy/evaluate/decide-connection'
import { findExternalRanges } from '#network/policy/matrix/external-ranges'
import { keyOf } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'
import { isExposed, type Service } from '#objects/model/service'

/** `pod`, `port` and `service` are those of the proxy. Without `visitor`, any address can call. */
export type Visit = {
  readonly pod: Pod
  readonly port: number
  readonly service: Service | undefined
  readonly visitor: Ip | undefined
}

/**
 * - `closed`: no visitor gets in, by any way.
 * - `doubtful`: a likely way is closed, and the input does not show which way the visitors take.
 * - `limited`: only the visitors with certain addresses get in.
 */
export type VisitorAccess = {
  readonly kind: 'closed' | 'doubtful' | 'limited' | 'unknown'
  readonly reason: string
  readonly fix?: string
}

export const maxAddresses = 4

export const publicVisitors = internetAddresses.client.flatMap((text) => parseIp(text) ?? [])

export function sourceRangeAddresses({ service }: Visit): readonly Ip[] {
  const ranges = service?.loadBalancerSourceRanges ?? []
  return ranges.flatMap((text) => parsePrefixOrIp(text)?.ip ?? []).slice(0, maxAddresses)
}

/** Returns an address of each of the first ranges that the policies admit to the proxy. */
export function admittedAddresses(context: Context, visit: Visit): readonly Ip[] {
  const { policyIndex } = preparedPoliciesOf(context)
  const target = classOf(policyIndex, { kind: 'pod', pod: visit.pod })
  const ranges = findExternalRanges(policyIndex)
  return (['ipv4', 'ipv6'] as const).flatMap((family) =>
    ranges
      .seenBy(target, family)
      .map(({ example }) => example)
      .filter((ip) => isAdmitted(context, visit, ip))
      .slice(0, maxAddresses),
  )
}

function isAdmitted(context: Context, { pod, port }: Visit, ip: Ip): boolean {
  const { policyIndex } = preparedPoliciesOf(context)
  const source = classOf(policyIndex, { kind: 'address', ip }).id
  const target = classOf(policyIndex, { kind: 'pod', pod }).id
  return decideConnection(policyIndex, { source, target, protocol: 'TCP', port }) !== 'denied'
}

export function nodeMayReplaceSource(service: Service): boolean {
  return isExposed(service) && service.externalTrafficPolicy !== 'Local'
}

export function subjectOfVisit({ visitor }: Visit, isOpenToSome: boolean): string {
  if (isOpenToSome) return 'only some addresses reach'
  return visitor ? `${printIp(visitor)} does not reach` : 'visitors do not reach'
}

export function fixOfVisit(context: Context, visit: Visit): string {
  const { service, port, visitor } = visit
  const allow = (whose: string): string =>
    `allow the addresses of ${whose} with an ipBlock, on port ${port} of the proxy’s pods`
  const isAllowed = (visitor ? [visitor] : publicVisitors).some((ip) => isAdmitted(context, visit, ip))
  if (service === undefined || !nodeMayReplaceSource(service))
    return allow(isAllowed ? 'the load balancer' : 'the visitors')
  const keepSource = `set externalTrafficPolicy: Local in Service ${keyOf(service.meta)}`
  return isAllowed
    ? `${keepSource}, which keeps the visitor’s address, or allow the nodes on port ${port} of the proxy’s pods`
    : `${allow('the visitors')}. A node can replace those with its own, so also allow the nodes, or ${keepSource}`
}
