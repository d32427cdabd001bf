/** Which address ranges can contain a pod that has no address yet. */

import { parseIp } from '#base/ip'
import { memoize } from '#base/memoize'
import type { Prefix } from '#base/prefix'
import { containsIp, parsePrefixOrIp, prefixesOverlap } from '#base/prefix'
import type { Cluster } from '#objects/model/cluster'
import { isFromManifest } from '#objects/model/pod'

const prefixesOf = (texts: readonly string[]): readonly Prefix[] => texts.flatMap((text) => parsePrefixOrIp(text) ?? [])

const linkLocalRanges = prefixesOf(['169.254.0.0/16', 'fe80::/10'])
/** The blocks from which pod networks are usually taken. */
const usualPodRanges = prefixesOf([
  '10.0.0.0/8',
  '172.16.0.0/12',
  '192.168.0.0/16',
  '100.64.0.0/10',
  '198.18.0.0/15',
  '240.0.0.0/4',
  'fc00::/7',
])

/** No pod has a link-local address. If all present pods have private addresses, the next one has one too. */
export function mayContainPods(cluster: Cluster, range: Prefix): boolean {
  if (linkLocalRanges.some((block) => range.length >= block.length && containsIp(block, range.ip))) return false
  return usualPodRanges.some((block) => prefixesOverlap(block, range)) || !podAddressesOf(cluster.pods).areUsual
}

const podAddressesOf = memoize((pods: Cluster['pods']) => {
  const ips = [...pods.values()]
    .filter((pod) => !pod.hostNetwork && !isFromManifest(pod))
    .flatMap(({ podIPs }) => podIPs.flatMap((text) => parseIp(text) ?? []))
  return { areUsual: ips.length > 0 && ips.every((ip) => usualPodRanges.some((block) => containsIp(block, ip))) }
})
