/** The address ranges of a cluster's pods, Services and nodes, as far as its objects show them. */

import { memoize } from '#base/memoize'
import { containsPrefix, type Prefix, parsePrefixOrIp, prefixOf, printPrefix } from '#base/prefix'
import type { Context } from '#diagnosis/context/context'

/** An IPv6 subnet is a /64. Each node takes one for its pods, so a /56 also covers the next nodes. */
const [subnetLength, podRangeLength] = [64, 56]

/** No public server is in these blocks, and a cluster that uses a part of one can take any other part next. */
const sparePodBlocks = ['198.18.0.0/15', '240.0.0.0/4'].flatMap((text) => parsePrefixOrIp(text) ?? [])

export const ownRangesOf = memoize(({ cluster, environment }: Context): readonly Prefix[] => {
  const nodes = [...cluster.nodes.values()]
  const parse = (texts: readonly string[], ipv6Length = 128): readonly Prefix[] =>
    texts
      .flatMap((text) => parsePrefixOrIp(text) ?? [])
      .map(({ ip, length }) => prefixOf(ip, ip.family === 'ipv6' ? Math.min(length, ipv6Length) : length))
  const configured = [environment.podCidrs, environment.serviceCidrs].flatMap(({ source, value }) =>
    source === 'default' ? [] : value,
  )
  const ofNodes = nodes.flatMap(({ addresses }) =>
    addresses.flatMap(({ type, address }) => (type === 'InternalIP' ? address : [])),
  )
  // A plugin with pools of its own ignores the ranges of the nodes.
  const podAddresses = [...cluster.pods.values()].flatMap(({ podIPs }) => podIPs)
  const ofPods = podAddresses.filter((address) => address.includes(':'))
  const known = [
    ...parse(configured),
    ...parse(
      nodes.flatMap(({ podCIDRs }) => podCIDRs),
      podRangeLength,
    ),
    ...parse([...ofNodes, ...ofPods], subnetLength),
  ]
  const used = [...known, ...parse(podAddresses)]
  const blocks = sparePodBlocks.filter((block) => used.some((range) => containsPrefix(block, range)))
  const ranges = [...known.filter((range) => !blocks.some((block) => containsPrefix(block, range))), ...blocks]
  return [...new Map(ranges.map((range) => [printPrefix(range), range])).values()]
})
