/** Applies the rules of Cilium's proxy to the request of a URL, once its packet has arrived. */
import { parseEndpoint } from '#base/ip'
import type { Context } from '#diagnosis/context/context'
import { evaluateConnection, preparedPoliciesOf } from '#diagnosis/context/policies'
import { endpointOfIp } from '#network/policy/evaluate/classify'
import type { SentRequest } from '#network/policy/evaluate/endpoint'
import { behindEntrance } from '#network/policy/evaluate/entrance'
import type { PacketPath, PathQuery } from '#objects/model/path'

export function withRequestRules(
  context: Context,
  { source, destination, protocol, port: called }: PathQuery,
  path: PacketPath,
  http: SentRequest | undefined,
): PacketPath {
  const { base } = preparedPoliciesOf(context)
  const { steps, verdict } = path.request
  const { ip, port } = parseEndpoint(steps.at(-1)?.packet.destination ?? '') ?? {}
  if (http === undefined || base.semantics.evaluateRequest === undefined) return path
  if (verdict.kind !== 'allowed' || ip === undefined || port === undefined) return path
  const entrance = { ip: destination.ip, port: called }
  const { egress, ingress } = evaluateConnection(context, {
    source: source.pod === undefined ? endpointOfIp(base, source.ip) : { kind: 'pod', pod: source.pod },
    target: endpointOfIp(base, ip),
    protocol,
    port,
    family: ip.family,
    http,
    ...(behindEntrance(context.cluster, entrance, protocol).length > 0 && { entrance }),
  }).answer
  const reasons = [...egress.because, ...ingress.because]
  const denial = reasons.find(({ code }) => code === 'cilium.request-denied')
  const found = denial ?? reasons.find(({ code }) => code === 'cilium.request-unknown')
  if (found === undefined) return path
  const { path: _field, ...reason } = found
  const { reply: _reply, ...rest } = path
  const did = denial ? 'rejected by Cilium’s proxy' : 'to Cilium’s proxy'
  return {
    ...rest,
    request: {
      ...path.request,
      steps: steps.map((step, index) => (index < steps.length - 1 ? step : { ...step, did, because: reason.sentence })),
      verdict: { kind: denial ? 'denied' : 'unknown', because: [reason] },
    },
  }
}
