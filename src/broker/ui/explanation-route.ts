/** One flow with the policy rules that allow or deny it. */
import Type from 'typebox'
import { explainFlow, pathEndpointsOf } from '#query/map/explain-flow'
import { FlowExplanation } from '#wire/analysis-record'
import { printFlowRecord } from '#wire/flow-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import type { Broker } from '../broker'
import { sendProblem } from '../http/send-problem'
import { closedQuery, v1Read } from '../routes/v1-parameters'
import { readTrafficFilter } from './traffic-filter'
import type { UiBackend } from './ui-backend'

export function addExplanationRoute(app: App, backend: UiBackend, broker: Broker): void {
  const schema = {
    tags: ['ui'],
    summary: 'Evaluate one recorded flow against the current policies',
    querystring: closedQuery({ id: Type.String(), firstSeen: Type.String({ description: 'As in the flow record' }) }),
    response: { 200: FlowExplanation, 404: Problem },
  }
  app.get('/api/v1/flows/explanation', { config: v1Read, schema }, async ({ query }, reply) => {
    const filter = readTrafficFilter({ since: query.firstSeen }, broker, reply)
    if (filter === undefined) return reply
    // Flows are indexed by first seen, not by ID. With this bound the flow is among the first rows.
    for await (const flows of broker.store.streamFlows({ ...filter, until: filter.since + 1 })) {
      const flow = flows.find(({ id }) => id === query.id)
      if (flow !== undefined) {
        const current = { ...backend.current(), directory: await backend.directory() }
        return {
          flow: printFlowRecord(flow),
          ...pathEndpointsOf(current.context, flow),
          policy: explainFlow(current, flow),
        }
      }
      if (flows.some(({ firstSeen }) => firstSeen < filter.since)) break
    }
    return sendProblem(
      reply,
      'not-found',
      'This flow was not found. It may have expired, or been merged after its peer was identified.',
    )
  })
}
