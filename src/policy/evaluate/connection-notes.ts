/** What holds of a connection as a whole under Kubernetes' semantics. */
import { describeParty } from './describe-policy'
import type { PartyClass } from './endpoint'
import type { LanePoint } from './semantics'

export function noteConnection(source: PartyClass, target: PartyClass, { protocol }: LanePoint): readonly string[] {
  const hosts = [source, target].filter(({ kind, party }) => kind === 'node' && party.kind === 'pod')
  return [
    'replies to an allowed connection need no rule; Kubernetes does not define how a policy change affects open connections',
    ...hosts.map(
      ({ party }) =>
        `${describeParty(party)} has the address of its node: upstream does not define what NetworkPolicies do to it, and Portolan treats it as the node`,
    ),
    ...(protocol === 'ICMP' || protocol === 'ICMPv6' ? ['NetworkPolicy covers only TCP, UDP and SCTP'] : []),
  ]
}
