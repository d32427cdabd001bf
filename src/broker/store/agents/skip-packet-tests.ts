/** Leaves out the attempts of `policy verify`. Only both ends and the port together count, so that a label or a name alone hides nothing. */

import type { Instant } from '#flows/instant'
import { isTestNamespace, isTestPort, testLabel } from '#flows/packet-test'
import { arrayLiteral, arrayWithoutSizeHint, type Session } from '../engines/engine'
import { chosenIpOwnerSql, resolvedPeerColumns } from '../owners/ip-owner-sql'
import { type NodeFlow, peerAddressAfterDnat } from './hold-flows'

type TimedFlow = { readonly flow: NodeFlow; readonly time: Instant }

/** `has_test_label` is about the labels of a pod, and about the selector of a Service. */
type End = { readonly kind: string | null; readonly namespace: string | null; readonly has_test_label: boolean | null }

export async function skipPacketTests<Part extends TimedFlow>(
  session: Session,
  parts: readonly Part[],
): Promise<readonly Part[]> {
  const candidates = parts.filter(
    ({ flow: { protocol, port, backend } }) =>
      isTestPort(protocol, port) && isTestPort(protocol, backend?.port ?? port),
  )
  if (candidates.length === 0) return parts
  const pods = await readEnds(session, candidates, ({ pod }) => pod.address)
  // A call to a ClusterIP that the client's node has denied has no backend, so its Service stands for the server.
  const peers = await readEnds(session, candidates, peerAddressAfterDnat)
  const attempts = new Set(candidates.filter(({ flow }, at) => isAttempt(flow, pods[at], peers[at])))
  return parts.filter((part) => !attempts.has(part))
}

function isAttempt({ pod: { namespace }, direction }: NodeFlow, own: End | undefined, peer: End | undefined): boolean {
  const isTestPod = (end: End | undefined): boolean =>
    end?.kind === 'pod' && end.namespace === namespace && (end.has_test_label === true || isTestNamespace(namespace))
  const isTestService =
    direction === 'EGRESS' && peer?.kind === 'service' && peer.namespace === namespace && peer.has_test_label === true
  return (isTestNamespace(namespace) || isTestPod(own)) && (isTestPod(peer) || isTestService)
}

async function readEnds(
  session: Session,
  parts: readonly TimedFlow[],
  addressOf: (flow: NodeFlow) => string,
): Promise<readonly End[]> {
  const { rows } = await session.query<End>({
    name: 'packet-test-ends',
    text: `select peer_kind as kind, peer_namespace as namespace, labels ->> $3::text = $4::text as has_test_label
      from (
        select l.place, ${resolvedPeerColumns} from (
          select place, address collate "C" as peer_ip, timestamptz 'epoch' + at * interval '1 microsecond' as seen,
            'TCP' collate "C" as protocol, null::int4 as target_port, '' as peer_range
          from unnest(${arrayWithoutSizeHint('$1', 'text')}, $2::int8[]) with ordinality given(address, at, place)
        ) l ${chosenIpOwnerSql}
      ) owner left join label_sets on labels_id = peer_labels_id
      order by place`,
    values: [
      arrayLiteral(parts.map(({ flow }) => addressOf(flow))),
      arrayLiteral(parts.map(({ time }) => time)),
      testLabel.key,
      testLabel.value,
    ],
  })
  return rows
}
