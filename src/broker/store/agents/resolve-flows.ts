/** Turns reported flows into rows to ingest: splits them where an IP changed owner, and names Services and backends. */
import { workloadOf } from '#flows/file/row'
import type { IncomingFlow } from '#flows/flow'
import { type CalledService, type FlowBackend, type FlowDetail, isHostName } from '#flows/flow-detail'
import { type FlowSignals, showsFailure } from '#flows/flow-signals'
import type { Instant } from '#flows/instant'
import type { PeerKind } from '#flows/ip-owner'
import { arrayLiteral, arrayWithoutSizeHint, type Session } from '../engines/engine'
import { chosenIpOwnerSql, resolvedPeerColumns } from '../owners/ip-owner-sql'
import { instantSql } from '../owners/pod-rows'
import { type NodeFlow, peerAddressAfterDnat } from './hold-flows'
import { skipPacketTests } from './skip-packet-tests'

/** The connections of one flow that started while its peer IP had one and the same owner. */
type Part = { readonly flow: NodeFlow; readonly time: Instant; readonly hits: number; readonly hitsBefore: number }

type Owner = {
  readonly peer_kind: PeerKind | null
  readonly peer_namespace: string | null
  readonly peer_name: string | null
  readonly peer_workload_kind: string | null
  readonly peer_workload_name: string | null
}

export async function resolveFlows(session: Session, flows: readonly NodeFlow[]): Promise<readonly IncomingFlow[]> {
  if (flows.length === 0) return []
  const changes = await readOwnerChanges(session, flows)
  const all = flows.flatMap((flow) => split(flow, changes.get(peerAddressAfterDnat(flow)) ?? []))
  const parts = await skipPacketTests(session, all)
  const services = await readOwners(session, parts, ({ service }) => service)
  const backends = await readOwners(session, parts, ({ backend }) => backend)
  return parts.map((part) => incomingFlow(part, detailOf(part.flow, services.get(part), backends.get(part))))
}

/** For each peer IP, the times at which its owner changed or it became unowned. */
async function readOwnerChanges(session: Session, flows: readonly NodeFlow[]): Promise<Map<string, Instant[]>> {
  const earliest = flows.reduce(
    (first, { time, openedAt, idleSince, starts }) =>
      starts.reduce((min, start) => Math.min(min, time + start), Math.min(first, idleSince ?? openedAt ?? time)),
    Number.MAX_SAFE_INTEGER,
  )
  const { rows } = await session.query<{ address: string; at: Instant }>({
    name: 'owner-changes',
    text: `select a.address, change.at from pod_addresses a,
        lateral (values (a.started_at), (a.allowed_until + interval '1 microsecond')) change(at)
      where a.address = any(${arrayWithoutSizeHint('$1', 'text')}) and a.allowed_until >= ${instantSql(2)}
        and change.at > ${instantSql(2)} and change.at < 'infinity'`,
    values: [arrayLiteral([...new Set(flows.map(peerAddressAfterDnat))]), earliest],
  })
  const changes = new Map<string, Instant[]>()
  for (const { address, at } of rows) changes.set(address, [...(changes.get(address) ?? []), at])
  return changes
}

function split(flow: NodeFlow, changes: readonly Instant[]): readonly Part[] {
  const { time, starts, openedAt, idleSince } = flow
  // conntrack keeps the entry of a peer that ended without closing its connection.
  if (idleSince !== undefined && changes.some((at) => at > idleSince && at <= time)) return []
  if (openedAt !== undefined || starts.length === 0) {
    // Retransmissions to a terminated pod belong to that pod, not to the next owner of its address.
    const ends = changes.filter((at) => at > (openedAt ?? time)).map((at) => at - 1)
    return [{ flow, time: Math.min(time, ...ends), hits: starts.length, hitsBefore: 0 }]
  }
  const periods = new Map<number, { time: Instant; hits: number }>()
  for (const start of starts) {
    const index = changes.filter((at) => at <= time + start).length
    const period = periods.get(index) ?? { time: time + start, hits: 0 }
    periods.set(index, { time: Math.min(period.time, time + start), hits: period.hits + 1 })
  }
  let counted = 0
  return [...periods.values()].map((period) => {
    counted += period.hits
    return { flow, ...period, hitsBefore: counted - period.hits }
  })
}

async function readOwners(
  session: Session,
  parts: readonly Part[],
  endOf: (flow: NodeFlow) => { readonly address?: string | undefined; readonly port?: number | undefined } | undefined,
): Promise<ReadonlyMap<Part | undefined, Owner>> {
  const request = parts.filter(({ flow }) => endOf(flow)?.address !== undefined)
  if (request.length === 0) return new Map()
  const { rows } = await session.query<Owner>({
    name: 'flow-owners',
    text: `select ${resolvedPeerColumns} from (
        select place, address collate "C" as peer_ip, timestamptz 'epoch' + at * interval '1 microsecond' as seen,
          protocol collate "C" as protocol, port as target_port, '' as peer_range
        from unnest(${arrayWithoutSizeHint('$1', 'text')}, $2::int8[], $3::text[], $4::int4[])
          with ordinality given(address, at, protocol, port, place)
      ) l ${chosenIpOwnerSql} order by l.place`,
    values: [
      arrayLiteral(request.map(({ flow }) => endOf(flow)?.address ?? null)),
      arrayLiteral(request.map(({ time }) => time)),
      arrayLiteral(request.map(({ flow }) => flow.protocol)),
      arrayLiteral(request.map(({ flow }) => endOf(flow)?.port ?? null)),
    ],
  })
  return new Map(rows.map((owner, index) => [request[index], owner]))
}

function detailOf(flow: NodeFlow, serviceOwner: Owner | undefined, backendOwner: Owner | undefined): FlowDetail {
  const { node, service, backend, dnsName, remotePod, isApiServer, wasOpen, lookup, failure, rule } = flow
  return {
    node,
    ...(service && { service: calledService(service, serviceOwner) }),
    ...(backend && { backend: namedBackend(backend, backendOwner) }),
    ...(dnsName !== undefined && isHostName(dnsName) && { dnsName }),
    ...(remotePod && { remotePod }),
    ...(isApiServer && { isApiServer }),
    ...(wasOpen && { wasOpen }),
    ...(lookup !== undefined && isHostName(lookup) && { lookup }),
    ...(failure && { failure }),
    ...(rule && { rule }),
  }
}

function calledService(given: NonNullable<NodeFlow['service']>, owner: Owner | undefined): CalledService {
  const service = owner?.peer_kind === 'service' ? owner : undefined
  return {
    namespace: given.namespace ?? service?.peer_namespace ?? null,
    name: given.name ?? service?.peer_name ?? null,
    address: given.address ?? null,
    port: given.port ?? null,
  }
}

function namedBackend({ address, port }: NonNullable<NodeFlow['backend']>, owner: Owner | undefined): FlowBackend {
  if (owner?.peer_kind !== 'pod') return { address, port, namespace: null, name: null, workload: null }
  const workload = workloadOf(owner.peer_workload_kind, owner.peer_workload_name)
  return { address, port, namespace: owner.peer_namespace, name: owner.peer_name, workload }
}

function incomingFlow({ flow, time, hits, hitsBefore }: Part, detail: FlowDetail): IncomingFlow {
  const { pod, direction, protocol, decision, packets, bytes, starts, port = null } = flow
  const upTo = (total: number, count: number): number => Math.round((total * count) / starts.length)
  const share = (total: number): number =>
    hits === starts.length ? total : upTo(total, hitsBefore + hits) - upTo(total, hitsBefore)
  return {
    pod,
    direction,
    protocol,
    decision,
    time,
    hits,
    detail,
    peerAddress: flow.peer,
    ownPort: direction === 'INGRESS' ? port : null,
    peerPort: direction === 'EGRESS' ? port : null,
    ...(packets !== undefined && { packets: share(packets) }),
    ...(bytes !== undefined && { bytes: share(bytes) }),
    ...(flow.signals !== undefined && hitsBefore === 0 && { signals: timedSignals(flow.signals, flow.time) }),
  }
}

/** The broker sets the times of handshakes, failures and responses, because only its own clock is comparable between nodes. */
function timedSignals(
  { failedAt: _failed, respondedAt: _responded, openedAt: _opened, ...rest }: FlowSignals,
  time: Instant,
): FlowSignals {
  const signals: FlowSignals = rest
  if (showsFailure(signals)) signals.failedAt = time
  if (signals.exchanges) signals.respondedAt = time
  if (signals.handshakes) signals.openedAt = time
  return signals
}
