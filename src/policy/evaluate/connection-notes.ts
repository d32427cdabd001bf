/** Notes that apply to both directions of a connection under Kubernetes semantics. */
import { describeEndpoint } from './describe-policy'
import type { EndpointClass } from './endpoint'
import type { ConnectionPoint } from './semantics'

export function connectionNotes(
  source: EndpointClass,
  target: EndpointClass,
  { protocol }: ConnectionPoint,
): readonly string[] {
  const hosts = [source, target].filter(({ kind, endpoint }) => kind === 'node' && endpoint.kind === 'pod')
  return [
    'replies to an allowed connection need no rule; Kubernetes does not define how a policy change affects open connections',
    ...hosts.map(
      ({ endpoint }) =>
        `${describeEndpoint(endpoint)} has the address of its node: upstream does not define what NetworkPolicies do to it, and Portolan treats it as the node`,
    ),
    ...(protocol === 'ICMP' || protocol === 'ICMPv6' ? ['NetworkPolicy covers only TCP, UDP and SCTP'] : []),
  ]
}
