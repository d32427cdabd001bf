/** The periods in which the record of a node is incomplete, each with its reason. */
import { lossReasonsWithoutLostFlows } from '#flows/capture-gaps'
import type { GapReason } from '#flows/directory'
import type { Instant } from '#flows/instant'
import type { AgentState } from '#wire/agent-report'
import type { IncomingAgentReport } from '../agents/agent-store'
import { reportedThrough } from '../agents/idle-reports'
import type { Session } from '../engines/engine'
import { instantSql } from '../owners/pod-rows'

/** What was stored for the agent before a report. The times are on the broker's clock. */
export type PreviousReport = Pick<AgentState, 'lost'> & {
  readonly stream: string
  readonly through: Instant
  readonly startedAt: Instant | null
}

export const microsSql = (time: string): string => `(extract(epoch from ${time}) * 1000000)::int8`
export const timeSql = (micros: string): string =>
  `(timestamptz 'epoch' + (${micros})::float8 * interval '1 microsecond')`
export const agentStartSql = timeSql(`(a.state -> 'startedAt')::float8 + a.clock_offset`)

/** `absent` is the time before a node's first agent. It is no gap, but no start of a pod is recorded in it. */
type Reason = GapReason | 'absent'

/** Writes only if the agent is new, has restarted or has lost more events or time. */
export async function noteNodeGaps(
  session: Session,
  post: IncomingAgentReport,
  previous: PreviousReport | null,
): Promise<void> {
  const { node, state, report, clockOffset, now } = post
  const started = state.startedAt === undefined ? undefined : Math.min(state.startedAt + clockOffset, now)
  const through = previous !== null && previous.through > 0 ? previous.through : undefined
  const add = (reason: Reason, from: Instant, until: Instant): Promise<unknown> =>
    session.query({
      text: `with extended as (
          update node_gaps set since = least(since, ${instantSql(3)}), until = greatest(until, ${instantSql(4)})
          where node = $1 and reason = $2 and reason = 'lost' and until >= ${instantSql(3)} - interval '1 minute'
            and since <= ${instantSql(4)} + interval '1 minute' returning 1
        ) insert into node_gaps select $1, $2, ${instantSql(3)}, ${instantSql(4)} where not exists (select from extended)`,
      values: [node, reason, from, Math.max(from, until)],
    })
  if (previous === null)
    await session.query({
      text: `update node_gaps set until = greatest(since, ${instantSql(2)}) where node = $1 and until is null`,
      values: [node, started ?? now],
    })
  if (previous?.stream !== report.stream && started !== undefined) {
    await add('absent', 0, previous?.startedAt ?? started)
    if (through !== undefined && through < started) await add('outage', through, started)
  }
  for (const { from, until } of report.gaps ?? [])
    await add('lost', Math.min(from + clockOffset, now), Math.min(until + clockOffset, now))
  // The counters start again with each run. A new run first sends the reports that the last one left.
  const isSameRun = previous !== null && Math.abs((previous.startedAt ?? 0) - (started ?? 0)) < 1_000_000
  const hasLost = Object.entries(state.lost).some(
    ([reason, count]) =>
      count > ((isSameRun && previous.lost[reason]) || 0) && !lossReasonsWithoutLostFlows.includes(reason),
  )
  if (hasLost) await add('lost', through ?? started ?? now, state.queuedReports > 0 ? now : reportedThrough(post))
}

/** Earlier versions kept only the count of lost events, so these can be anywhere in the agent's run. */
export const markUntimedLossSql = `insert into node_gaps
  select node, 'lost', least(coalesce(${agentStartSql}, 'epoch'), last_report), last_report from agents a
  where jsonb_typeof(state) = 'object' and node not in (select node from node_gaps) and exists (
    select from jsonb_each_text(state -> 'lost') where value <> '0' and key <> all('{${lossReasonsWithoutLostFlows}}'))`

/** Whatever the agents delivered after the backup is gone. The empty name stands for every node, also one that joined since. */
export const markRestoreSql = `insert into node_gaps select '', 'restore', max(reported_through), ${instantSql(1)} from agents
  having max(reported_through) between timestamptz 'epoch' + interval '1 year' and ${instantSql(1)}`

/** Forgets the agents that are silent since `before`. If one returns, its outage is still known. */
export async function forgetSilentAgents(session: Session, before: Instant): Promise<void> {
  await session.query({
    text: `with deleted as (delete from agents where last_report < ${instantSql(1)} returning *)
      insert into node_gaps select node, 'outage', reported_through, null from deleted
      where state <> 'null' and reported_through > timestamptz 'epoch' + interval '1 year'`,
    values: [before],
  })
}
