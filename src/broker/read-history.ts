/** What the record covers: the runs of the workloads, and the present state of the agents. */
import { silentAfterSeconds } from '#flows/agent-coverage'
import type { Directory, OpenOutage } from '#flows/directory'
import type { Broker } from './broker'
import { secondsSinceReport } from './deleted-nodes'
import { listAgents } from './routes/agent-routes'

/** A caller that may read only `namespaces` gets all that concerns their pods, and so the same status as any other caller. */
export async function readHistory(broker: Broker, namespaces?: readonly string[]): Promise<Directory['history']> {
  const history = await broker.store.memory.history()
  if (history === undefined) return undefined
  const isVisible = ({ namespace }: { readonly namespace: string }): boolean => namespaces?.includes(namespace) ?? true
  const nodes = namespaces && (await broker.store.memory.nodesOf(namespaces))
  const agents = (await listAgents(broker))
    .filter(({ node }) => nodes?.includes(node) ?? true)
    .map(({ node, health, source, lost, uncaptured = [], repliesBypassHook = false, openConnections, lastOutage }) => ({
      node,
      health,
      source,
      lost,
      uncaptured: uncaptured.filter(isVisible),
      repliesBypassHook,
      ...(openConnections && { openConnections }),
      ...(lastOutage && { lastOutage }),
    }))
  const outages = (await readOutages(broker)).filter(({ node }) => nodes?.includes(node) ?? true)
  const { policyWatch } = broker.store
  const breaches = (await policyWatch.breaches()).filter((breach) =>
    breach.namespaces.some((namespace) => isVisible({ namespace })),
  )
  const trialEnds = (await policyWatch.trialEnds()).filter(isVisible)
  return {
    ...history,
    until: broker.clock.now(),
    outages,
    workloads: history.workloads.filter(isVisible),
    agents,
    ...(breaches.length > 0 && { breaches }),
    ...(trialEnds.length > 0 && { trialEnds }),
  }
}

/** An outage starts where the agent's record ends, so it keeps that time when the agent is forgotten or returns. */
async function readOutages({ store, clock, hasNode }: Broker): Promise<readonly OpenOutage[]> {
  const silent = (await store.agents.list())
    .filter((agent) => secondsSinceReport(agent, clock.now()) > silentAfterSeconds)
    .map(({ node, lastReport, delayMicros }) => ({ node, from: lastReport - delayMicros }))
  return [...silent, ...(await store.memory.forgottenAgents())].flatMap((outage) => {
    const exists = hasNode?.(outage.node)
    return exists === false ? [] : { ...outage, ...(exists && { hasNode: true }) }
  })
}
