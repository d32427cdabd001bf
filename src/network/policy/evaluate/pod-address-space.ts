/** Which address ranges can contain a pod that has no address yet. */

import { type Ip, parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Prefix } from '#base/prefix'
import { containsIp, parsePrefixOrIp, prefixesOverlap, prefixOf } from '#base/prefix'
import { privateRanges } from '#base/special-ranges'
import type { Cluster } from '#objects/model/cluster'
import { isFromManifest } from '#objects/model/pod'

const prefixesOf = (texts: readonly string[]): readonly Prefix[] => texts.flatMap((text) => parsePrefixOrIp(text) ?? [])

const linkLocalRanges = prefixesOf(['169.254.0.0/16', 'fe80::/10'])
/** These are not private, and so have the next pod only in a cluster that already uses them. */
const rarePodRanges = prefixesOf(['198.18.0.0/15', '240.0.0.0/4'])
/** The blocks from which pod networks are usually taken. */
const usualPodRanges = [...privateRanges, ...rarePodRanges]

/** No pod has a link-local address. The next pod's address is near the nodes' pod CIDRs, or else private if those of all present pods are. */
export function mayContainPods(cluster: Cluster, range: Prefix): boolean {
  if (linkLocalRanges.some((block) => range.length >= block.length && containsIp(block, range.ip))) return false
  const ofNodes = podRangesOfNodes(cluster)
  if (ofNodes !== undefined) return ofNodes.some((block) => prefixesOverlap(block, range))
  const { blocks, areUsual } = podAddressesOf(cluster.pods)
  return !areUsual || blocks.some((block) => prefixesOverlap(block, range))
}

/** A new node takes its pod CIDR from the same range as the others. This many bits leave room for 1,024 nodes. */
const nodeBits = 10

/** Returns the pod CIDRs of the nodes, or undefined if a pod is outside those, as under a plugin with its own IPAM. */
export function usedPodCidrsOf({ nodes, pods }: Cluster): readonly Prefix[] | undefined {
  const cidrs = prefixesOf([...nodes.values()].flatMap(({ podCIDRs }) => podCIDRs))
  const { ips } = podAddressesOf(pods)
  return ips.length > 0 && ips.every((ip) => cidrs.some((cidr) => containsIp(cidr, ip))) ? cidrs : undefined
}

/** The ranges around those CIDRs. */
const podRangesOfNodes = memoize((cluster: Cluster): readonly Prefix[] | undefined =>
  usedPodCidrsOf(cluster)?.map(({ ip, length }) => {
    const block = usualPodRanges.find((usual) => containsIp(usual, ip))
    return prefixOf(ip, Math.max(Math.min(block?.length ?? 0, length), length - nodeBits))
  }),
)

/** Returns the addresses that the present pods have in the pod network. */
export function podAddressesIn({ pods }: Cluster): readonly Ip[] {
  return podAddressesOf(pods).ips
}

const podAddressesOf = memoize((pods: Cluster['pods']) => {
  const ips = [...pods.values()]
    .filter((pod) => !pod.hostNetwork && !isFromManifest(pod))
    .flatMap(({ podIPs }) => podIPs.flatMap((text) => parseIp(text) ?? []))
  const blocks = [...privateRanges, ...rarePodRanges.filter((block) => ips.some((ip) => containsIp(block, ip)))]
  return {
    ips,
    blocks,
    areUsual: ips.length > 0 && ips.every((ip) => usualPodRanges.some((block) => containsIp(block, ip))),
  }
})
