/** Routes for agents: one receives their reports, one lists their status. */

import { dump } from 'js-yaml'
import type { SentReport, StoredAgent } from '#broker/store/agents/agent-store'
import { createWriteQueue } from '#broker/store/write-queue'
import { hubbleAdviceOf, nameAdviceOf } from '#diagnosis/context/platform/recording-advice'
import { silentAfterSeconds } from '#flows/agent-coverage'
import { directoryOfCluster } from '#flows/directory-of-cluster'
import { type Instant, microsPerSecond, printInstant } from '#flows/instant'
import { lateAfterSeconds } from '#flows/traffic-coverage'
import { emptyCluster } from '#objects/model/cluster'
import {
  AgentList,
  AgentParams,
  type AgentRecord,
  AgentReport,
  type NodeReport,
  type RecordingAdvice,
  ReportReceipt,
} from '#wire/agent-report'
import type { App } from '../app'
import { startReportVerifier } from '../auth/verify-report'
import type { Broker } from '../broker'
import { isAgentOfDeletedNode, secondsSinceReport } from '../deleted-nodes'
import { ingestLimits } from '../ingest-batch'
import { readPodPlacement } from '../read-placement'
import { withoutStaleConnections } from '../stale-connections'

export function addAgentRoutes(app: App, broker: Broker): void {
  const { store, clock, settings, metrics, authCluster, log } = broker
  // Reports use at most three quarters of the database connections. The rest stay free for queries and background jobs.
  // A report takes a connection several times, so without this limit a burst would fail reports that are half done.
  const enqueue = createWriteQueue('agent reports', Math.floor(settings.poolSize * 0.75), 10_000)
  const verifier =
    authCluster &&
    startReportVerifier(authCluster, (message) => log.warn(`cannot watch pods to verify agent reports: ${message}`))
  app.addHook('onClose', async () => verifier?.close())

  async function checkReport(post: SentReport): Promise<{ report: NodeReport; unverified: number }> {
    if (!authCluster || !verifier) return { report: post.report, unverified: 0 }
    const verified = await verifier.verify(post.node, post.report)
    const own = await store.agents.keepOwnPods({ ...post, report: verified }, (owner) =>
      readPodPlacement(authCluster, owner),
    )
    const kept = new Set(own.flows)
    const quarantined = verifier.quarantine(verified.flows.filter((flow) => !kept.has(flow)))
    return { report: { ...own, flows: [...own.flows, ...quarantined] }, unverified: quarantined.length }
  }

  app.post(
    '/api/v1/agents/:node/reports',
    {
      // Not rate limited: each agent sends one request at a time, and all agents of a cluster can share one token.
      config: { access: 'ingest', rateLimit: false, allowsOwnNode: true, allowsRelayAgent: true },
      schema: {
        tags: ['v1'],
        summary: "Store a node's pods, flows and agent status; without a report, only return the time",
        params: AgentParams,
        body: AgentReport,
        response: { 200: ReportReceipt },
      },
    },
    async ({ params: { node }, body: { report: posted, state, clockOffset }, caller }) => {
      const now = clock.now()
      if (posted === undefined) return { time: now, rejected: 0 }
      const sent = withoutStaleConnections(posted, clockOffset, () => broker.cluster?.())
      const { report, unverified, stored, merged, bad } = await enqueue(async () => {
        const post = { node, report: sent, state, clockOffset, now, limits: ingestLimits(settings) }
        const checked = caller?.node === undefined ? { report: sent, unverified: 0 } : await checkReport(post)
        return { ...checked, ...(await store.agents.report({ ...post, report: checked.report })) }
      })
      metrics.flowRows.inc({ outcome: 'stored' }, stored)
      metrics.flowRows.inc({ outcome: 'merged' }, merged)
      const rejected = bad.length + sent.flows.length - report.flows.length
      metrics.flowRows.inc({ outcome: 'refused' }, rejected)
      const reason = bad[0] ? `${bad[0].field}: ${bad[0].message}` : 'the pod is not known to run on this node'
      const requests = state.nodeState === true ? await broker.nodes.requestsFor(node) : []
      return {
        time: now,
        rejected,
        ...(rejected > 0 && { reason }),
        ...(unverified > 0 && { unverified }),
        ...(requests.length > 0 && { requests }),
      }
    },
  )
  app.get(
    '/api/v1/agents',
    {
      config: { access: 'read' },
      schema: { tags: ['v1'], summary: 'List agents with their last reported status', response: { 200: AgentList } },
    },
    async () => {
      const items = await listAgents(broker)
      const advice = recordingAdvice(broker, items)
      return { items, nodesWithoutAgent: nodesWithoutAgent(broker, items), ...(advice && { advice }) }
    },
  )
}

export async function listAgents({ store, clock, hasNode }: Broker): Promise<AgentRecord[]> {
  const now = clock.now()
  // Hide the agents of deleted nodes until the background job removes them, so that they are not reported as failing.
  const agents = (await store.agents.list()).filter((agent) => !isAgentOfDeletedNode({ hasNode }, agent, now))
  return agents.map((agent) => printAgent(agent, now))
}

/** Known only if the broker has the cluster's objects. A node without a pod of its own network has nothing to capture. */
function nodesWithoutAgent({ cluster }: Broker, agents: readonly AgentRecord[]): string[] {
  const pods = directoryOfCluster(cluster?.()).pods.filter((pod) => !pod.isHostNetwork && pod.addresses.length > 0)
  const nodes = new Set(pods.flatMap(({ nodeName }) => nodeName ?? []))
  for (const { node } of agents) nodes.delete(node)
  return [...nodes].sort()
}

function recordingAdvice(broker: Broker, agents: readonly AgentRecord[]): RecordingAdvice | undefined {
  const cluster = broker.cluster?.() ?? emptyCluster
  const hubble = hubbleAdviceOf(cluster)
  if (hubble === undefined && agents.every(({ source }) => source !== 'hubble')) return undefined
  const { text, dnsPolicy } = nameAdviceOf(cluster)
  return {
    names: text,
    ...(hubble && { hubble }),
    ...(dnsPolicy && { dnsPolicy: dump(dnsPolicy, { flowLevel: 5 }).trimEnd().split('\n') }),
  }
}

function printAgent(agent: StoredAgent, now: Instant): AgentRecord {
  const { node, lastReport, clockOffset, state } = agent
  const seconds = secondsSinceReport(agent, now)
  const delaySeconds = Math.round(agent.delayMicros / microsPerSecond)
  const late = `its reports arrive ${delaySeconds} s late, so results for this node describe that earlier time; give the broker more CPU`
  const problems = delaySeconds > lateAfterSeconds ? [late, ...state.problems].slice(0, 20) : state.problems
  const reported = problems.length > 0 ? 'degraded' : 'ok'
  return {
    ...state,
    problems,
    delaySeconds,
    node,
    health: seconds > silentAfterSeconds ? 'silent' : reported,
    lastReport: printInstant(lastReport),
    secondsSinceReport: seconds,
    clockOffsetSeconds: Math.round(clockOffset / 1000) / 1000,
  }
}
