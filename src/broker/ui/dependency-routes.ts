/** The page of one dependency or URL, and the rule that allows a denied one. */

import type { FastifyReply } from 'fastify'
import Type from 'typebox'
import { Failure } from '#base/failure'
import type { Context } from '#diagnosis/context/context'
import { messageWithoutFlags, QueryError } from '#diagnosis/context/query-error'
import { ipOfEndpoint } from '#diagnosis/node/failure-service'
import { nodeStateOf } from '#diagnosis/node/node-state'
import { failingEnds, type QuestionEvidence } from '#query/dependency/answer-question'
import { investigate } from '#sources/investigate'
import { AllowRuleRecord, ExplainRecord, Question } from '#wire/dependency-record'
import { timeParameter } from '#wire/flow-query'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { mayReadNodeState } from '../auth/caller'
import type { Broker } from '../broker'
import { recentFailureMicros } from '../nodes/read-dependencies'
import { type DependencyTraffic, readDependencyTraffic } from '../nodes/read-dependency-traffic'
import { maxNodesPerRequest, withNodes } from '../nodes/read-evidence'
import { readFailures } from '../nodes/read-failures'
import { recordReaderOf } from '../record-reader'
import { readAccessConfig, strictQuerySchema } from '../routes/v1-parameters'
import { withLogs } from './share-logs'
import { readTrafficFilter } from './traffic-filter'
import { requireObjects, type UiBackend, unreadLogs } from './ui-backend'

const maxTextLength = 250_000

export function addDependencyRoutes(app: App, backend: UiBackend): void {
  const fields = {
    ...Question.properties,
    since: timeParameter('The start of the traffic to show. Defaults to -24h'),
    until: timeParameter('Its end'),
  }
  const common = { tags: ['ui'], response: { 200: ExplainRecord, 404: Problem } }
  const inQuery = {
    ...common,
    summary: 'Follow a dependency or a URL from its name to the response',
    querystring: strictQuerySchema(fields),
  }
  app.get('/api/v1/dependency', { config: readAccessConfig, schema: inQuery }, ({ query }, reply) =>
    withFieldNames(() => explain(backend, query, reply)),
  )
  const to = Type.String({ minLength: 1, maxLength: maxTextLength, description: 'A target, an error text or a log' })
  const inBody = {
    ...common,
    summary: 'Explain a target or an error text, which stays out of URLs and access logs',
    body: Type.Object({ ...fields, to }, { additionalProperties: false }),
  }
  app.post('/api/v1/explain', { config: readAccessConfig, schema: inBody }, ({ body }, reply) =>
    withFieldNames(() => explain(backend, body, reply)),
  )
  const allow = {
    tags: ['ui'],
    summary: 'Write the smallest NetworkPolicy that allows a denied connection',
    querystring: strictQuerySchema(Question.properties),
    response: { 200: AllowRuleRecord, 404: Problem },
  }
  app.get('/api/v1/dependency/rule', { config: readAccessConfig, schema: allow }, ({ query }) =>
    withFieldNames(() => backend.analyze(requireObjects(backend), 'allowRule', { source: '', ...query })),
  )
}

async function explain(
  backend: UiBackend,
  { since, until, ...request }: Question & { readonly since?: unknown; readonly until?: unknown },
  reply: FastifyReply,
): Promise<ExplainRecord> {
  const { broker, addLogs } = backend
  const objects = requireObjects(backend)
  const range = broker && readTrafficFilter({ since, until }, broker, reply)
  if (broker !== undefined && range === undefined) return reply
  let recorded: DependencyTraffic | undefined
  let isOfAnyClient = false
  const answer = await investigate(
    {
      readObjects: () => Promise.resolve({ context: objects }),
      addLogs: addLogs && (({ context }, scope) => withLogs(addLogs, context, () => scope)),
      async addRecord(given, wanted, question) {
        if (broker === undefined || range === undefined) return given
        const context = await withEvidence(broker, given, wanted, mayReadNodeState(reply.request))
        const ends = failingEnds(context, question)
        const reported = until === undefined ? (context.nodes?.failures ?? []) : []
        recorded = ends && (await readDependencyTraffic(broker, objects, ends, range, reported))
        isOfAnyClient = ends?.resolution.dependency.client.kind === 'any'
        return context
      },
      record: broker && recordReaderOf(broker),
      answer: (context, { symptoms }) => backend.analyze(context, 'explain', request, { symptoms }),
    },
    request,
  )
  return {
    ...answer,
    notChecked: [...unreadLogs(backend), ...answer.notChecked],
    callers: [...new Set([...answer.callers, ...((isOfAnyClient && recorded?.callers) || [])])].sort(),
    ...(recorded?.traffic && { traffic: recorded.traffic }),
  }
}

/** Reads the nodes of the failing connections first, then those of the clients and the servers. */
async function withEvidence(
  broker: Broker,
  context: Context,
  wanted: QuestionEvidence,
  readsNodes: boolean,
): Promise<Context> {
  const failures = await readFailures(broker, { since: broker.clock.now() - recentFailureMicros, to: [] })
  const { podsByIp } = nodeStateOf(context).network
  const failing = failures
    .filter(wanted.concerns)
    .flatMap(({ source, backend = '', destination }) =>
      [source, ipOfEndpoint(backend) ?? destination].flatMap((ip) => podsByIp.get(ip)?.node ?? []),
    )
  const nodes = readsNodes ? [...new Set([...failing, ...wanted.nodes])].slice(0, maxNodesPerRequest) : []
  return withNodes(broker, context, { nodes, addresses: wanted.addresses, failures })
}

/** Words an error about a source or target in the terms of the form. */
export async function withFieldNames<Body>(respond: () => Promise<Body>): Promise<Body> {
  try {
    return await respond()
  } catch (error) {
    if (!(error instanceof QueryError)) throw error
    // Also answer "not found" for a target that may be among the objects that could not be read.
    const code = error.code === 'usage.bad-argument' ? error.code : 'usage.not-found'
    throw new Failure(code, messageWithoutFlags(error))
  }
}
