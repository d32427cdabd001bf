/** Makes a path unknown if the platform redirects or exempts its destination, which no table of the node shows. */
import type { Context } from '#diagnosis/context/context'
import { addressDoubtCode } from '#diagnosis/context/platform/address-rules'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import { statusOf } from '#diagnosis/context/report'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { PacketPath, PathQuery } from '#objects/model/path'
import type { NamesOfAddress } from './packet-target'

export function withPlatformAddress(
  context: Context,
  { source: { pod }, destination, protocol, port }: PathQuery,
  path: PacketPath,
  names: NamesOfAddress | undefined,
): PacketPath {
  if (pod === undefined) return path
  const target = endpointOfIp(preparedPoliciesOf(context).base, destination.ip)
  if (target.kind !== 'address') return path
  const connection = { source: { kind: 'pod', pod }, target: { ...target, ...names }, protocol, port } as const
  const { egress, ingress } = evaluateConnection(context, connection).answer
  // A doubt about the rest of the way matters only for a packet that leaves.
  const hasLeft = egress.decision === 'allowed' && statusOf([path.request.verdict]) === 'ok'
  const [{ code, sentence }] = (hasLeft ? ingress : egress).because
  if (code !== addressDoubtCode) return path
  const { reply: _reply, ...rest } = path
  const { drop: _drop, ...request } = path.request
  return { ...rest, request: { ...request, verdict: { kind: 'unknown', because: [{ code, sentence }] } } }
}
