/** An external client is traced to a Service's ClusterIP if the input shows no other address. A real client never uses that one. */

import { parseIp, printIp } from '#base/ip'
import { withDoubtedFailure } from '#diagnosis/context/report'
import { splitPort } from '#diagnosis/context/targets/target-syntax'
import type { Cluster } from '#objects/model/cluster'
import { keyOf } from '#objects/model/meta'
import type { PacketPath, PathQuery } from '#objects/model/path'
import { isExposed } from '#objects/model/service'

export const addressUnknown = 'path.address-unknown'

/** Makes a failure on the way to such an address unknown. `isRouted` means that a route's host led to `target`. */
export function withAddressDoubt(
  { services }: Cluster,
  { source, destination }: PathQuery,
  path: PacketPath,
  { target, isRouted }: { readonly target: string; readonly isRouted: boolean },
): PacketPath {
  const isExternal = source.pod === undefined && source.node === undefined
  if (!isExternal || parseIp(splitPort(target).text) !== undefined) return path
  const address = printIp(destination.ip)
  const service = [...services.values()].find(({ clusterIPs }) => clusterIPs.includes(address))
  if (service === undefined || !(isRouted || isExposed(service))) return path
  return withDoubtedFailure(path, addressUnknown, `Service ${keyOf(service.meta)} has no load balancer IP in the input`)
}
