/** One flow with the policy rules that allow or deny it, and the cause of its failure. */
import type { FastifyReply } from 'fastify'
import Type from 'typebox'
import { pathOfFailure } from '#diagnosis/node/explain-failure'
import type { StoredFlow } from '#flows/flow'
import { FlowExplanation } from '#wire/analysis-record'
import { printFlowRecord } from '#wire/flow-record'
import { DiagnosisRecord } from '#wire/node-state-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { mayReadNodeState } from '../auth/caller'
import type { Broker } from '../broker'
import { sendProblem } from '../http/send-problem'
import { withNodesOfPath } from '../nodes/read-evidence'
import { describeFailure } from '../nodes/read-failures'
import { readAccessConfig, strictQuerySchema } from '../routes/v1-parameters'
import { readTrafficFilter } from './traffic-filter'
import { requireObjects, type UiBackend } from './ui-backend'

export function addExplanationRoute(app: App, backend: UiBackend, broker: Broker): void {
  const schema = {
    tags: ['ui'],
    summary: 'Evaluate one recorded flow against the current policies',
    querystring: strictQuerySchema({
      id: Type.String(),
      firstSeen: Type.String({ description: 'As in the flow record' }),
    }),
    response: { 200: FlowExplanation, 404: Problem },
  }
  app.get('/api/v1/flows/explanation', { config: readAccessConfig, schema }, async ({ query }, reply) => {
    const flow = await findFlow(broker, query, reply)
    if (flow === undefined) return reply
    const explanation = await backend.analyze(backend.current(), 'flowExplanation', await backend.directory(), flow)
    return { flow: printFlowRecord(flow), ...explanation }
  })
  const diagnosis = {
    ...schema,
    summary: 'Find the cause of one failed flow, from the objects and the state of the nodes on its path',
    response: { 200: DiagnosisRecord, 404: Problem },
  }
  app.get('/api/v1/flows/diagnosis', { config: readAccessConfig, schema: diagnosis }, async ({ query }, reply) => {
    const objects = requireObjects(backend)
    const flow = await findFlow(broker, query, reply)
    if (flow === undefined) return reply
    const failure = await describeFailure(broker, flow)
    if (failure === undefined)
      return sendProblem(reply, 'not-found', 'This flow is not a failed TCP, UDP or SCTP connection.')
    const context = mayReadNodeState(reply.request)
      ? await withNodesOfPath(broker, objects, pathOfFailure(failure))
      : objects
    const { gaps, ...result } = await backend.analyze(context, 'flowDiagnosis', failure)
    return {
      ...result,
      gaps: context.nodes === undefined ? ['node state is not available, so the nodes were not checked'] : gaps,
    }
  })
}

/** Returns undefined after sending an error response. */
async function findFlow(
  broker: Broker,
  query: { id: string; firstSeen: string },
  reply: FastifyReply,
): Promise<StoredFlow | undefined> {
  const filter = readTrafficFilter({ since: query.firstSeen }, broker, reply)
  if (filter === undefined) return undefined
  // Flows are indexed by their first-seen time and not by ID. Starting at that time puts this flow among the first rows.
  for await (const flows of broker.store.streamFlows({ ...filter, until: filter.since + 1 })) {
    const flow = flows.find(({ id }) => id === query.id)
    if (flow !== undefined) return flow
    if (flows.some(({ firstSeen }) => firstSeen < filter.since)) break
  }
  sendProblem(
    reply,
    'not-found',
    'This flow was not found. It may have expired, or been merged after its peer was identified.',
  )
  return undefined
}
