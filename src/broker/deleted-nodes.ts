/** Recognizes the agents whose Node is deleted, and retires them. */

import type { StoredAgent } from '#broker/store/agents/agent-store'
import type { JobResult } from '#broker/store/store'
import { silentAfterSeconds } from '#flows/agent-coverage'
import { type Instant, microsPerSecond } from '#flows/instant'
import type { Broker } from './broker'
import { ingestLimits } from './ingest-batch'

export function secondsSinceReport({ lastReport }: StoredAgent, now: Instant): number {
  return Math.max(0, Math.round((now - lastReport) / microsPerSecond))
}

/** By how much the flows of a node are behind. Zero for an agent that has been silent for longer than `maxSeconds`. */
export function delayMicrosOf(agent: StoredAgent, now: Instant, maxSeconds = silentAfterSeconds): number {
  return secondsSinceReport(agent, now) > maxSeconds ? 0 : agent.delayMicros + Math.max(0, now - agent.lastReport)
}

/** Whether an agent is silent and its Node is deleted. One that still reports is kept, because pods can outlive the Node object. */
export function isAgentOfDeletedNode({ hasNode }: Pick<Broker, 'hasNode'>, agent: StoredAgent, now: Instant): boolean {
  return secondsSinceReport(agent, now) > silentAfterSeconds && hasNode?.(agent.node) === false
}

export async function retireAgents(broker: Broker, now: Instant): Promise<JobResult<{ readonly retired: number }>> {
  const { store, settings, log } = broker
  const gone = (await store.agents.list()).filter((agent) => isAgentOfDeletedNode(broker, agent, now))
  for (const { node, lastReport } of gone) {
    await store.agents.retire({ node, lastReport, now, limits: ingestLimits(settings) })
    log.info({ node }, 'the cluster has no such Node and its agent is silent; its pods are marked as terminated')
  }
  return { kind: 'done', done: { retired: gone.length } }
}
