/** Makes a path unknown if the platform redirects or exempts its destination, which no table of the node shows. */
import type { Context } from '#diagnosis/context/context'
import { addressDoubtCode } from '#diagnosis/context/platform/address-rules'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { PacketPath, PathQuery } from '#objects/model/path'

export function withPlatformAddress(
  context: Context,
  { source: { pod }, destination, protocol, port }: PathQuery,
  path: PacketPath,
): PacketPath {
  if (pod === undefined) return path
  const target = endpointOfIp(preparedPoliciesOf(context).base, destination.ip)
  if (target.kind !== 'address') return path
  const { egress } = evaluateConnection(context, { source: { kind: 'pod', pod }, target, protocol, port }).answer
  const [{ code, sentence }] = egress.because
  if (code !== addressDoubtCode) return path
  const { reply: _reply, ...rest } = path
  const { drop: _drop, ...request } = path.request
  return { ...rest, request: { ...request, verdict: { kind: 'unknown', because: [{ code, sentence }] } } }
}
