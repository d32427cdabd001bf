/** A host-network client, a node port and a pod's own node can be any node next time, also one that does not exist yet. */

import { groupBy } from '#base/group-by'
import { familyOf, type Ip, ipFromBigint, ipToBigint, parseIp, printIp } from '#base/ip'
import { containsIp, type Prefix, parsePrefix, prefixOf, printPrefix } from '#base/prefix'
import { pluralize } from '#base/text'
import type { DirectoryIndex } from '#flows/directory'
import { type AddressIdentity, type HostIdentity, isLinkLocal } from '#flows/identify-peer'
import { parseInstant } from '#flows/instant'
import { metadataServer } from '#objects/model/address-rules'
import type { ObservedConnection } from '#policies/record/gather-flows'
import { dayMicros } from '#policies/record/traffic'
import { networkOf, wideningToNetworks } from './address-ranges'
import { keepsChanging, periodOf } from './keeps-changing'
import { type NeedDraft, nameOfNeed, portTitle } from './need'
import { usesAt } from './other-peers'
import type { NeedSources } from './recorded-needs'

export const firstNodePort = 30_000

/** Each of `needs` has one end that is not a pod. */
export function addNodeUses(sources: NeedSources, needs: readonly NeedDraft[]): void {
  const { hasEntities, view } = sources.evaluator.policyIndex.semantics
  for (const need of needs) {
    const facts = need.uses.flatMap(({ fact, isProbe }) => (fact === undefined || isProbe ? [] : fact))
    const [fact] = facts
    const peer = fact && outerEndOf(fact)
    if (peer === undefined) continue
    if (hasEntities) {
      // Cilium treats a link-local address as the host or as a CIDR, depending on its device settings.
      // No node has the metadata address on a device.
      const mayBeHost = isLinkLocal(peer.address) && peer.address !== metadataServer.address
      if (peer.kind === 'address' && mayBeHost && !view?.lacksEntityRules)
        need.uses.push(...usesAt(sources, need, hostAt(peer.address, fact?.own.pod?.nodeName ?? null)))
    } else if (peer.kind === 'host') addOtherNodes(sources, need, facts, peer.address)
    else if (need.source.owner === undefined) addOtherGateways(sources, need, peer.address)
  }
}

function outerEndOf({ own, peer: { identity } }: ObservedConnection): HostIdentity | AddressIdentity | undefined {
  if (own.isHostNetwork) return hostAt(own.address ?? '', null)
  return identity.kind === 'host' || identity.kind === 'address' ? identity : undefined
}

export function hostAt(address: string, node: string | null): HostIdentity {
  return { kind: 'host', address, node, namespace: '', name: '', workload: null }
}

/** Each node, at its address of the same family. */
export function presentNodes({ nodes }: DirectoryIndex, address: string): readonly HostIdentity[] {
  return nodes.flatMap(({ name, addresses }) => {
    const own = addresses.find((one) => familyOf(one) === familyOf(address))
    return own === undefined ? [] : hostAt(own, name)
  })
}

function addOtherNodes(
  sources: NeedSources,
  need: NeedDraft,
  facts: readonly ObservedConnection[],
  address: string,
): void {
  if (isLinkLocal(address)) return
  const { index } = sources.evaluator
  const byAddress = groupBy(facts, (fact) => outerEndOf(fact)?.address ?? address)
  const present = presentNodes(index, address)
  const isOwnNode = ({ own, peer: { identity } }: ObservedConnection): boolean =>
    identity.kind === 'host' && identity.node === own.pod?.nodeName
  const isAnyNode =
    need.source.owner === undefined || need.isForAnyNode === true || need.port >= firstNodePort || facts.some(isOwnNode)
  if (isAnyNode) need.uses.push(...present.flatMap((node) => usesAt(sources, need, node)))
  // A pod that moves between lasting nodes changes the recorded address too, so the objects decide if they have nodes.
  const { nodes } = sources.evaluator.policyIndex.cluster
  const isDeleted = ({ peer: { identity } }: ObservedConnection): boolean =>
    identity.kind === 'host' && identity.node !== null && !nodes.has(identity.node)
  const isChanging =
    nodes.size === 0 ? keepsChanging(byAddress, 3) : facts.some(isDeleted) || (isAnyNode && hasNewNode(sources, need))
  if (isChanging)
    addNextNode(sources, need, [...byAddress.keys(), ...(isAnyNode ? present : []).map((one) => one.address)])
}

/** Whether a node joined after the first day of the need, so that a rule from that day lacks it. */
function hasNewNode({ evaluator }: NeedSources, { facts }: NeedDraft): boolean {
  const { from } = periodOf(facts)
  return [...evaluator.policyIndex.cluster.nodes.values()].some(
    ({ meta }) => (parseInstant(meta.creationTimestamp ?? '') ?? 0) > from + dayMicros,
  )
}

/** A node has one of the first addresses of its pod range, such as that of its bridge. */
function addOtherGateways(sources: NeedSources, need: NeedDraft, address: string): void {
  const ip = parseIp(address)
  const ranges = podRangesOf(sources.evaluator.index).filter((range) => range.ip.family === ip?.family)
  const own = ip && ranges.find((range) => containsIp(range, ip))
  if (ip === undefined || own === undefined) return
  const offset = ipToBigint(ip) - ipToBigint(own.ip)
  if (offset > 2n) return
  const gateways = ranges.map((range) => printIp(ipFromBigint(ip.family, ipToBigint(range.ip) + offset)))
  need.uses.push(...gateways.flatMap((one) => usesAt(sources, need, { kind: 'address', address: one })))
  const key = `the nodes → ${need.target.title}${portTitle(need)}`
  need.bundle ??= {
    key,
    name: { ...nameOfNeed(need), client: 'the nodes' },
    evidence: 'a node has this address in its pod range',
  }
  if (hasNewNode(sources, need)) addNextNode(sources, need, gateways)
}

function podRangesOf({ nodes }: DirectoryIndex): readonly Prefix[] {
  return nodes.flatMap(({ podNetworks = [] }) => podNetworks.flatMap((range) => parsePrefix(range)?.prefix ?? []))
}

/** No list of addresses has the next node, so the rule must name the subnets of these. */
function addNextNode(sources: NeedSources, need: NeedDraft, addresses: readonly string[]): void {
  const ips = [...new Set(addresses)].flatMap((address) => parseIp(address) ?? [])
  const subnets = subnetsOfNodes(sources.evaluator.index, ips)
  for (const { next } of subnets) need.uses.push(...usesAt(sources, need, hostAt(printIp(next), null)))
  need.bundle = {
    key: need.bundle?.key ?? need.key,
    name: need.bundle?.name ?? nameOfNeed(need),
    evidence: `the nodes change, and have had ${pluralize(ips.length, 'address', 'addresses')}`,
    widening: wideningToNetworks(
      sources.evaluator.index,
      subnets.map(({ cidr }) => cidr),
    ),
  }
}

export function subnetsOfNodes(index: DirectoryIndex, ips: readonly Ip[]): readonly Subnet[] {
  const podRanges = podRangesOf(index)
  const isAmongPods = (ip: Ip): boolean => podRanges.some((range) => containsIp(range, ip))
  return [...groupBy(ips, (ip) => printPrefix(networkOf(ip))).values()].map((members) =>
    members.every(isAmongPods) ? podNetworkOf(members) : subnetOf(members),
  )
}

/** `next` is an address in the subnet that no node has had. */
type Subnet = { readonly cidr: Prefix; readonly next: Ip }

function subnetOf(members: readonly [Ip, ...Ip[]]): Subnet {
  const [first] = members
  let length = first.family === 'ipv4' ? 24 : 64
  while (!members.every((ip) => containsIp(prefixOf(first, length), ip))) length--
  const cidr = prefixOf(first, length)
  const known = new Set(members.map(ipToBigint))
  const neighbors = [...known].sort((a, b) => Number(a - b)).flatMap((value) => [value + 1n, value - 1n])
  const free = neighbors.filter((value) => !known.has(value)).map((value) => ipFromBigint(first.family, value))
  return { cidr, next: free.find((ip) => containsIp(cidr, ip)) ?? first }
}

/** The next node gets another pod range, which can be anywhere in the pod network. */
function podNetworkOf(gateways: readonly [Ip, ...Ip[]]): Subnet {
  const [first] = gateways
  const cidr = networkOf(first)
  const [highest = 0n] = gateways.map(ipToBigint).sort((a, b) => Number(b - a))
  const next = ipFromBigint(first.family, highest + (first.family === 'ipv4' ? 256n : 2n ** 64n))
  return { cidr, next: containsIp(cidr, next) ? next : subnetOf(gateways).next }
}
