/**
 * Holds a flow until the peer's node has reported past the flow's time. Reports of different nodes arrive in any
 * order, so without this wait a reused IP address would be attributed to its previous owner.
 */
import { groupBy } from '#base/group-by'
import { classifyAddress } from '#flows/address'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { ReportedFlow } from '#wire/agent-report'
import { arrayLiteral, arrayWithoutSizeHint, type Session } from '../engines/engine'
import { instantSql } from '../owners/pod-rows'
import { activeAgentsSql } from './schema'

export type NodeFlow = ReportedFlow & { readonly node: string; readonly receivedAt: Instant }

type Arrival = {
  readonly node: string
  readonly through: Instant
  readonly now: Instant
  readonly flows: readonly NodeFlow[]
  /** An agent's progress, if it is later than the stored one. */
  readonly unwrittenProgress?: (node: string) => Pick<Arrival, 'through' | 'now'> | undefined
}

type AddressSource = {
  readonly address: string
  readonly node: string
  readonly reported_through: Instant
  readonly last_report: Instant
  readonly is_pending: boolean
}

/**
 * How long a flow is held back while the agent that could name its peer is silent, or has not yet identified the pod with
 * that IP.
 */
export const waitMicros = 60 * microsPerSecond
/** How long a flow waits for an agent that is still sending its backlog. */
const backlogWaitMicros = 900 * microsPerSecond
const maxReleasedGroups = 500

/** The parameters are a node, the time that it has reported through, and the start of the longest wait. */
export const isReleasableSql = `(awaited_node = $1 and latest <= ${instantSql(2)}) or held_at <= ${instantSql(3)}`

/** Returns the new and previously held flows that can be stored now, and holds the others. */
export async function takeReadyFlows(session: Session, arrival: Arrival): Promise<readonly NodeFlow[]> {
  const { now } = arrival
  const flows = [...(await release(session, arrival)), ...arrival.flows]
  if (flows.length === 0) return []
  const sources = await readSources(session, flows)
  const ready: NodeFlow[] = []
  const held = new Map<string, NodeFlow[]>()
  for (const flow of flows) {
    const awaited = sources.get(peerAddressAfterDnat(flow))?.find((source) => mustWait(flow, source, arrival))?.node
    if (awaited === undefined) ready.push(flow)
    else if (held.has(awaited)) held.get(awaited)?.push(flow)
    else held.set(awaited, [flow])
  }
  if (held.size === 0) return ready
  const groups = [...held.values()]
  await session.query({
    name: 'hold-flows',
    text: `insert into held_flows (awaited_node, latest, held_at, flows)
      select node, timestamptz 'epoch' + latest * interval '1 microsecond', ${instantSql(4)}, flows
      from unnest($1::text[], $2::int8[], $3::text[]) held(node, latest, flows)`,
    values: [
      arrayLiteral([...held.keys()]),
      arrayLiteral(groups.map((group) => group.reduce((first, flow) => Math.min(first, latestTime(flow)), now))),
      arrayLiteral(groups.map((group) => JSON.stringify(group))),
      now,
    ],
  })
  return ready
}

/** The IP of the flow's other end, after DNAT, whose owner must be known before the flow is stored. */
export function peerAddressAfterDnat(flow: ReportedFlow): string {
  return flow.direction === 'EGRESS' ? (flow.backend?.address ?? flow.peer) : flow.peer
}

function latestTime({ time, starts }: ReportedFlow): Instant {
  return time + starts.reduce((latest, start) => Math.max(latest, start), 0)
}

function mustWait(flow: NodeFlow, source: AddressSource, { now, unwrittenProgress }: Arrival): boolean {
  const unwritten = unwrittenProgress?.(source.node)
  const waited = now - flow.receivedAt
  if (source.is_pending && waited < waitMicros) return true
  if (Math.max(source.reported_through, unwritten?.through ?? 0) >= latestTime(flow)) return false
  return (
    waited < (now - Math.max(source.last_report, unwritten?.now ?? 0) < waitMicros ? backlogWaitMicros : waitMicros)
  )
}

async function release(session: Session, { node, through, now }: Arrival): Promise<readonly NodeFlow[]> {
  const { rows } = await session.query<{ flows: string }>({
    name: 'release-flows',
    text: `delete from held_flows where held_id = any(array(
        select held_id from held_flows where ${isReleasableSql}
        limit ${maxReleasedGroups} for update skip locked
      )) returning flows`,
    values: [node, through, now - waitMicros],
  })
  return rows.flatMap(({ flows }) => JSON.parse(flows) as readonly NodeFlow[])
}

/**
 * For each IP, finds the agents that could still report a new owner: those with its last owner, with its pod CIDR, or with
 * an unidentified interface for it.
 */
async function readSources(
  session: Session,
  flows: readonly NodeFlow[],
): Promise<ReadonlyMap<string, readonly AddressSource[]>> {
  const addresses = [...new Set(flows.map(peerAddressAfterDnat))].filter(
    (one) => classifyAddress(one) !== 'not-an-address',
  )
  const { rows } = await session.query<AddressSource>({
    name: 'address-sources',
    text: `with asked as materialized (
        select given.address, last.node_name, last.is_host_network
        from unnest(${arrayWithoutSizeHint('$1', 'text')}) given(address) left join lateral (
          select p.node_name, a.is_host_network from pod_addresses a join pods p using (pod_id)
          where a.address = given.address order by a.allowed_until desc limit 1
        ) last on true
      )
      select k.address, g.node, g.reported_through, g.last_report, false as is_pending
      from asked k join ${activeAgentsSql} g on g.node = k.node_name where not k.is_host_network
      union all
      select k.address, g.node, g.reported_through, g.last_report, false
      from asked k join ${activeAgentsSql} g on k.address::inet <<= any(g.pod_cidrs)
      where not exists (select from ${activeAgentsSql} known where known.node = k.node_name)
      union all
      select pending.address, g.node, g.reported_through, g.last_report, true
      from ${activeAgentsSql} g, unnest(g.pending_addresses) pending(address)
      where g.pending_addresses <> '{}' and pending.address = any(${arrayWithoutSizeHint('$1', 'text')})`,
    values: [arrayLiteral(addresses)],
  })
  return groupBy(rows, (row) => row.address)
}
