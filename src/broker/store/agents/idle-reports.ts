/**
 * Keeps empty reports in memory. An idle agent reports every one to three seconds, and writing each report would cost more WAL than
 * the flows of a small cluster. Other brokers see such an agent up to 13 seconds late, and hold flows until its next report.
 */
import { canonicalAddresses } from '#flows/address'
import { type Instant, microsPerSecond } from '#flows/instant'
import { arrayLiteral, type Engine } from '../engines/engine'
import { jsonText } from '../name-sets'
import { instantSql } from '../owners/pod-rows'
import type { IncomingAgentReport } from './agent-store'
import { isReleasableSql, waitMicros } from './hold-flows'

/** For each node, the latest report if it was not written. */
export type IdleReports = Map<string, IncomingAgentReport>

/** A third of the time after which an agent is reported as silent. */
const writeIntervalMicros = 10 * microsPerSecond
/** Smaller changes of the clock offset are measurement noise. */
const offsetToleranceMicros = 100_000

/** Returns true if the report changes only the agent's times, and is now in `idle`. */
export async function keepIfIdle(engine: Engine, idle: IdleReports, post: IncomingAgentReport): Promise<boolean> {
  const { node, report, now, clockOffset, state } = post
  if (report.flows.length > 0 || report.gaps !== undefined || hasPodChanges(post)) return false
  const { rows } = await engine.query({
    name: 'is-idle-report',
    text: `select 1 from agents where node = $1 and stream = $4 and sequence < $5::int8 and last_report > ${instantSql(6)}
      and abs(clock_offset - $7::int8) < ${offsetToleranceMicros} and pending_addresses = $8::text[]
      and nullif(state, 'null') - 'lastOutage' - 'isRestarted' = $9::jsonb
      and not exists (select from held_flows where ${isReleasableSql})`,
    values: [
      node,
      report.through + clockOffset,
      now - waitMicros,
      report.stream,
      report.sequence,
      now - writeIntervalMicros,
      clockOffset,
      arrayLiteral(canonicalAddresses(report.pendingAddresses)),
      jsonText(state),
    ],
  })
  if (rows.length === 0) return false
  if (report.sequence > (idle.get(node)?.report.sequence ?? -1)) idle.set(node, post)
  return true
}

export function hasPodChanges({ report }: IncomingAgentReport): boolean {
  return report.pods.length > 0 || report.hasAllPods || report.node !== undefined
}

/** The time up to which a report has every change of IP ownership, on the broker's clock. */
export function reportedThrough({ report, clockOffset, now }: IncomingAgentReport): Instant {
  return Math.min(report.through + clockOffset, now)
}
