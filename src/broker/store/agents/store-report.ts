/** Stores an agent's report exactly once: first its pods, then its status and flows in one transaction. */
import { parsePrefix, printPrefix } from '#base/prefix'
import { canonicalAddress, canonicalAddresses } from '#flows/address'
import { silentAfterSeconds } from '#flows/agent-coverage'
import { type Instant, microsPerSecond } from '#flows/instant'
import { arrayLiteral, type Engine, type Session } from '../engines/engine'
import { ingestPrepared } from '../ingest/ingest'
import { microsSql, noteNodeGaps, type PreviousReport } from '../memory/node-gaps'
import { noteUncapturedPods } from '../memory/workload-runs'
import { jsonText } from '../name-sets'
import { instantSql } from '../owners/pod-rows'
import type { IncomingAgentReport, ReportResult, StoredAgent } from './agent-store'
import { type NodeFlow, takeReadyFlows } from './hold-flows'
import { hasPodChanges, type IdleReports, keepIfIdle, reportedThrough } from './idle-reports'
import { resolveFlows } from './resolve-flows'
import { activeAgentsSql } from './schema'
import { storePods } from './store-pods'

export async function storeReport(
  engine: Engine,
  post: IncomingAgentReport,
  wantsKeys: boolean,
  idle: IdleReports = new Map(),
): Promise<ReportResult & { readonly keys: readonly string[] }> {
  const { node, report, now, limits } = post
  // The outage between two runs of an agent starts at the last report of the first.
  // Lost events, too, are dated from the report before them.
  const last = idle.get(node)
  if (last?.report.stream !== report.stream || jsonText(last.state.lost) !== jsonText(post.state.lost))
    await writeIdleReport(engine, idle, node)
  if (await keepIfIdle(engine, idle, post)) return { stored: 0, merged: 0, bad: [], keys: [] }
  const unwrittenProgress = (of: string): { through: Instant; now: Instant } | undefined => {
    const latest = idle.get(of)
    return latest && { through: reportedThrough(latest), now: latest.now }
  }
  if (hasPodChanges(post)) {
    const { rows } = await engine.query<{ is_repeat: boolean; reported_through: Instant }>({
      text: 'select stream = $2 and sequence >= $3::int8 as is_repeat, reported_through from agents where node = $1',
      values: [node, report.stream, report.sequence],
    })
    const previousThrough = rows[0] && Math.max(rows[0].reported_through, unwrittenProgress(node)?.through ?? 0)
    if (rows[0]?.is_repeat !== true) await storePods(engine, post, previousThrough)
  }
  return ingestPrepared(engine, { now, limits, wantsKeys }, async (session) => {
    const agent = await advanceAgent(session, post)
    if (agent === undefined) return []
    idle.delete(node)
    await noteUncapturedPods(session, post, reportedThrough(post))
    const arrival = { node, through: report.through + post.clockOffset, now, unwrittenProgress }
    const flows = normalizeFlows(post).map((flow) => (agent.isRestarted ? withoutRecount(flow, post) : flow))
    return resolveFlows(session, await takeReadyFlows(session, { ...arrival, flows }))
  })
}

/** Writes the node's report that is only in memory, unless another broker has stored a later one. */
export async function writeIdleReport(session: Session, idle: IdleReports, node: string): Promise<void> {
  const post = idle.get(node)
  if (post === undefined) return
  await session.query({
    text: `update agents set sequence = $3::int8, reported_through = greatest(reported_through, ${instantSql(4)}),
      last_report = ${instantSql(5)} where node = $1 and stream = $2 and sequence < $3::int8`,
    values: [node, post.report.stream, post.report.sequence, reportedThrough(post), post.now],
  })
  idle.delete(node)
}

export async function listAgents(session: Session, idle: IdleReports = new Map()): Promise<readonly StoredAgent[]> {
  const { rows } = await session.query<Omit<StoredAgent, 'delayMicros'> & { through: Instant }>({
    text: `select node, last_report as "lastReport", reported_through as through, clock_offset as "clockOffset",
        state - 'isRestarted' as state
      from ${activeAgentsSql} g order by node`,
  })
  return rows.map(({ through: stored, ...agent }) => {
    const post = idle.get(agent.node)
    const lastReport = Math.max(agent.lastReport, post?.now ?? 0)
    const through = Math.max(stored, post === undefined ? 0 : reportedThrough(post))
    // An agent reports no progress until it has listed its pods.
    const isKnown = through >= (agent.state.startedAt ?? 0) + agent.clockOffset || agent.state.queuedReports > 0
    return {
      ...agent,
      lastReport,
      delayMicros: isKnown && through > yearMicros ? Math.max(0, lastReport - through) : 0,
    }
  })
}

const yearMicros = 365 * 86_400e6
const throughMicros = microsSql('a.reported_through')
/** A subquery of `returning` still sees the row from before the statement. */
const previousSql = `(select json_build_object('stream', stream, 'lost', coalesce(state -> 'lost', '{}'),
  'through', case when reported_through > timestamptz 'epoch' + interval '1 year' then ${microsSql('reported_through')} else 0 end,
  'startedAt', (state -> 'startedAt')::int8 + clock_offset)::text from agents where node = $1)`

/** Returns undefined for a report that is already stored. The row lock serializes concurrent retries. */
async function advanceAgent(
  session: Session,
  post: IncomingAgentReport,
): Promise<{ readonly isRestarted: boolean } | undefined> {
  const { node, report, now, clockOffset, state } = post
  const cidrs = report.node?.podCidrs.flatMap((cidr) => parsePrefix(cidr)?.prefix ?? []).map(printPrefix)
  const { rows } = await session.query<{ previous: string | null; isRestarted: boolean }>({
    name: 'advance-agent',
    text: `insert into agents as a (node, stream, sequence, reported_through, last_report, clock_offset, pending_addresses,
        pod_cidrs, state)
      values ($1, $2, $3::int8, ${instantSql(4)}, ${instantSql(5)}, $6::int8, $7::text[], coalesce($8::text::inet[], '{}'), $9::jsonb)
      on conflict (node) do update set stream = excluded.stream, sequence = excluded.sequence,
        reported_through = greatest(a.reported_through, excluded.reported_through),
        last_report = excluded.last_report, clock_offset = excluded.clock_offset,
        pending_addresses = excluded.pending_addresses, 
        state = (excluded.state - 'lastOutage') || jsonb_strip_nulls(jsonb_build_object(
          'isRestarted', case when a.stream <> excluded.stream then 'true' else a.state -> 'isRestarted' end, 'lastOutage', case
          when a.stream <> excluded.stream and a.reported_through > 'epoch'::timestamptz + interval '1 year'
            and $10::int8 - ${throughMicros} > ${silentAfterSeconds * microsPerSecond}
          then jsonb_build_object('from', ${throughMicros}, 'until', $10::int8) else a.state -> 'lastOutage' end)),
        pod_cidrs = case when $8::text is null then a.pod_cidrs else excluded.pod_cidrs end
      where a.stream <> excluded.stream or a.sequence < excluded.sequence
      returning ${previousSql} as previous, a.state -> 'isRestarted' is not null as "isRestarted"`,
    values: [
      node,
      report.stream,
      report.sequence,
      Math.min(report.through + clockOffset, now),
      now,
      clockOffset,
      arrayLiteral(canonicalAddresses(report.pendingAddresses)),
      cidrs === undefined ? null : arrayLiteral(cidrs),
      jsonText(state),
      state.startedAt === undefined ? null : Math.min(state.startedAt + clockOffset, now),
    ],
  })
  for (const { previous } of rows)
    await noteNodeGaps(session, post, JSON.parse(previous ?? 'null') as PreviousReport | null)
  return rows[0]
}

const hourMicros = 3600 * microsPerSecond

/** An agent finds the connections that its last run has counted. From the next hour on, one with traffic counts again. */
function withoutRecount(flow: NodeFlow, { state, clockOffset }: IncomingAgentReport): NodeFlow {
  if (!flow.wasOpen || flow.openedAt !== undefined) return flow
  const hourOf = (time: Instant): number => Math.floor(time / hourMicros)
  const isFirstHour = hourOf(flow.time) === hourOf((state.startedAt ?? 0) + clockOffset)
  return isFirstHour || flow.idleSince !== undefined ? { ...flow, starts: [] } : flow
}

/** Moves times to the broker's clock and makes addresses canonical. */
function normalizeFlows({ node, report, clockOffset, now }: IncomingAgentReport): readonly NodeFlow[] {
  return report.flows.map((flow) => ({
    ...flow,
    node,
    receivedAt: now,
    time: flow.time + clockOffset,
    peer: canonicalAddress(flow.peer),
    ...(flow.backend && { backend: { address: canonicalAddress(flow.backend.address), port: flow.backend.port } }),
    ...(flow.idleSince !== undefined && { idleSince: flow.idleSince + clockOffset }),
    ...(flow.openedAt !== undefined && { openedAt: flow.openedAt + clockOffset }),
  }))
}
