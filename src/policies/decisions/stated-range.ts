/** A range in an allowed pattern is the user's word on where a server can be, so it replaces the guess of its next address. */

import { hasPort } from '#base/port-range'
import { addressBitsOf, containsIp } from '#base/prefix'
import { type ClusterNeeds, homeOf, isRecorded, type Need, outerSideOf } from '#policies/needs/need'
import { includesEndpoint } from '#policies/patterns/pattern-scope'
import type { Deciding } from './stored-ends'

/** True if the need's addresses keep changing, and the ranges that the user has allowed for it have all recorded ones. */
export function hasStatedRange(
  { decisions, inventory, clusterNeeds }: Deciding & { readonly clusterNeeds: ClusterNeeds },
  need: Need,
): boolean {
  const { bundle, source, port, protocol } = need
  const client = need.uses[0]?.pair.source.endpoint
  const isOfAddresses = bundle?.widening?.peer?.kind === 'ranges' && bundle.widening.ports === undefined
  if (!isOfAddresses || client === undefined || outerSideOf(need) !== 'target') return false
  const ranges = decisions.patterns.flatMap(({ verb, pattern: { server, ports, ...pattern } }) => {
    if (verb !== 'allow' || server.kind !== 'range' || ports?.protocol !== protocol) return []
    const isAtPort = ports.ranges === 'any' || ports.ranges.some((range) => hasPort(range, port))
    const isWide = server.prefix.length < addressBitsOf(server.prefix.ip.family)
    return isAtPort && isWide && includesEndpoint(inventory, pattern.client, client) ? server.prefix : []
  })
  if (ranges.length === 0) return false
  const ips = (clusterNeeds.byNamespace.get(homeOf(need)) ?? [])
    .filter((other) => other.bundle === bundle && other.source.key === source.key && isRecorded(other))
    .flatMap(({ uses }) => uses)
    .flatMap(({ pair: { target }, fact }) => (fact && target.endpoint.kind === 'address' ? target.endpoint.ip : []))
  return ips.length > 0 && ips.every((ip) => ranges.some((range) => containsIp(range, ip)))
}
