/** The /api/v1 routes for flows and map edges. */
import Type from 'typebox'
import { maxSumsPerRequest } from '#flows/flow-sum'
import { microsPerSecond } from '#flows/instant'
import { EdgeRecord, printEdge } from '#wire/edge-record'
import { parseTimeOrAge, timeParameter } from '#wire/flow-query'
import { FlowRecord, printFlowRecord } from '#wire/flow-record'
import { Problem } from '#wire/problem'
import { enumSchema, listPageSchema } from '#wire/schema-parts'
import type { App } from '../app'
import type { Broker } from '../broker'
import { pageParameters, sendPage } from '../http/send-page'
import { ndjsonMediaType, streamResponse } from '../http/stream-response'
import { streamWithMemory } from '../stream-with-memory'
import { flowParameters, readAccessConfig, readFlowFilter, rejectInvalidTime, strictQuerySchema } from './v1-parameters'

const tags = ['v1']

export function addFlowRoutes(app: App, broker: Broker): void {
  addFlows(app, broker)
  addConnections(app, broker)
  addEdges(app, broker)
}

function addFlows(app: App, broker: Broker): void {
  const { store, log } = broker
  app.get(
    '/api/v1/flows',
    {
      config: readAccessConfig,
      schema: {
        tags,
        summary: 'List flows, newest first',
        querystring: strictQuerySchema({ ...flowParameters, ...pageParameters }),
        response: { 200: listPageSchema(FlowRecord, 'Flows, newest first.'), 400: Problem },
      },
    },
    async (request, reply) => {
      const filter = readFlowFilter(request.query, broker, reply)
      if (filter === undefined) return reply
      return sendPage(request, reply, {
        page: (page) => store.flows(filter, page),
        stream: () => store.streamFlows(filter),
        print: printFlowRecord,
        log,
      })
    },
  )
}

/** Always streams JSON lines, because the count is not known until every row has been read. */
function addConnections(app: App, broker: Broker): void {
  const { store, log } = broker
  app.get(
    '/api/v1/connections',
    {
      config: readAccessConfig,
      schema: {
        tags,
        summary: 'List flows as JSON lines, merged by workload and labels',
        querystring: strictQuerySchema({
          ...flowParameters,
          remembered: Type.Optional(enumSchema(['true', 'false'], 'Add the connections that retention has removed')),
          sums: Type.Optional(enumSchema(['true', 'false'], 'Merge on every database, and add the field sum')),
          sum: Type.Optional(
            Type.Unsafe<string | string[]>({
              anyOf: [{ type: 'string' }, { type: 'array', items: { type: 'string' }, maxItems: maxSumsPerRequest }],
              description: 'List only the single flows of the sums with these ids',
            }),
          ),
        }),
        response: {
          200: {
            description: 'The latest flow of each group, with the hits and times of the whole group.',
            content: { [ndjsonMediaType]: { schema: FlowRecord } },
          },
          400: Problem,
        },
      },
    },
    async (request, reply) => {
      const { remembered, sums, sum, ...query } = request.query
      const filter = readFlowFilter(query, broker, reply)
      if (filter === undefined) return reply
      const sending = { print: printFlowRecord, as: 'lines', log } as const
      if (sum !== undefined)
        return streamResponse(reply, { ...sending, pages: store.streamFlowsOfSums(filter, [sum].flat()) })
      const stored = sums === 'true' ? store.streamSums(filter) : store.streamConnections(filter)
      const pages = remembered === 'true' ? streamWithMemory(store, filter, stored) : stored
      return streamResponse(reply, { ...sending, pages, keepsAlive: sums === 'true' })
    },
  )
}

const EdgePage = Type.Object(
  {
    ...listPageSchema(EdgeRecord, '').properties,
    olderEdges: Type.Optional(
      Type.Integer({
        description: 'First page only: edges of running workloads that were last seen before the time range',
      }),
    ),
  },
  { description: 'Edges of the map.' },
)

const secondsPerDay = 86_400

function addEdges(app: App, { store, clock, log }: Broker): void {
  const parameters = {
    since: timeParameter('Start of the time range, in whole hours. Defaults to 24 hours ago'),
    until: timeParameter('End of the time range. Defaults to now'),
    namespace: Type.Optional(
      Type.Unsafe<string | string[]>({
        anyOf: [{ type: 'string' }, { type: 'array', items: { type: 'string' }, maxItems: 100 }],
        description: 'Only edges with a source or destination in these namespaces',
      }),
    ),
    verdict: Type.Optional(Type.String({ description: 'ALLOW or DROP' })),
    ...pageParameters,
  }
  app.get(
    '/api/v1/edges',
    {
      config: readAccessConfig,
      schema: {
        tags,
        summary: 'List traffic by workload and port',
        querystring: strictQuerySchema(parameters),
        response: { 200: EdgePage, 400: Problem },
      },
    },
    async (request, reply) => {
      const { query } = request
      const now = clock.now()
      const since =
        query.since === undefined ? now - secondsPerDay * microsPerSecond : parseTimeOrAge(query.since as string, now)
      const until = query.until === undefined ? now + microsPerSecond : parseTimeOrAge(query.until as string, now)
      if (since === undefined || until === undefined)
        return rejectInvalidTime(reply, since === undefined ? 'since' : 'until')
      const namespaces = query.namespace === undefined ? undefined : [query.namespace].flat()
      const edges = {
        since,
        until,
        visibleNamespaces: request.caller?.namespaces,
        ...(namespaces !== undefined && { namespaces }),
        ...(query.verdict !== undefined && { decision: query.verdict.toUpperCase() }),
      }
      const summary = async (): Promise<object> =>
        query.cursor === undefined ? { olderEdges: await store.olderEdges(edges) } : {}
      return sendPage(request, reply, { page: (page) => store.edges(edges, page), summary, print: printEdge, log })
    },
  )
}
