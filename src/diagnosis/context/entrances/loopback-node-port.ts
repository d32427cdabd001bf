/** Rejects a call to a node port on a loopback address, if the node's Service proxy does not serve it there. */

import { isLoopbackIp } from '#base/ip'
import { behindEntrance, placeOfSource } from '#network/policy/evaluate/entrance'
import { serviceProxies } from '#objects/model/address-rules'
import type { OneWayPath, PacketPath, PathQuery } from '#objects/model/path'
import type { Context } from '../context'
import { statusOf } from '../report'

/** `usesIpvs` says that the path follows the iptables rules that stand in for IPVS. */
export function withLoopbackNodePort(
  { cluster }: Context,
  { source, destination: { ip }, port, protocol }: PathQuery,
  path: PacketPath,
  usesIpvs: boolean,
): PacketPath {
  if (!isLoopbackIp(ip) || statusOf([path.request.verdict]) !== 'ok') return path
  if (behindEntrance(cluster, { ip, port }, protocol, placeOfSource(source)).length === 0) return path
  const { title, loopbackNodePorts } = serviceProxies[usesIpvs && path.datapath !== 'cilium' ? 'ipvs' : path.datapath]
  if (loopbackNodePorts === 'by-setting' && isTranslated(path.request)) return path
  const sentence = `${title} has no node ports on loopback addresses${loopbackNodePorts === 'never' ? '' : ' with its present settings'}; use an address of the node`
  const { reply: _reply, ...rest } = path
  const verdict = { kind: 'rejected', because: [{ code: 'path.no-rule', sentence }] } as const
  return { ...rest, request: { ...path.request, verdict } }
}

export function isTranslated({ steps }: OneWayPath): boolean {
  return steps.some(({ packet }) => packet.destination !== steps[0]?.packet.destination)
}
