/** Routes for node state and recorded failures. They are not in the list for namespace users, so they need cluster-wide rights. */
import Type from 'typebox'
import { badArgument } from '#base/failure'
import { canonicalIp } from '#base/ip'
import { isHandshakeFailure } from '#flows/assess-health'
import { AgentParams } from '#wire/agent-report'
import { timeParameter } from '#wire/flow-query'
import {
  FailureList,
  maxFailureDestinations,
  maxRequestAddresses,
  NodeStateRecord,
  NodeStateResponse,
} from '#wire/node-state-record'
import { enumSchema } from '#wire/schema-parts'
import type { App } from '../app'
import { readAuditDenials } from '../audit/read-audit-denials'
import { mayReadNodeState } from '../auth/caller'
import type { Broker } from '../broker'
import { sendProblem } from '../http/send-problem'
import { readAccessConfig, readFlowFilter, strictQuerySchema } from '../routes/v1-parameters'
import { recentFailureMicros } from './read-dependencies'
import { readFailuresAndPatterns } from './read-failures'

export function addNodeRoutes(app: App, broker: Broker): void {
  app.get(
    '/api/v1/nodes/:node/state',
    {
      config: readAccessConfig,
      schema: {
        tags: ['v1'],
        summary: "Ask a node's agent for its rules, routes, links and conntrack entries",
        params: AgentParams,
        querystring: strictQuerySchema({
          addresses: Type.Optional(
            Type.String({ description: 'Also list the conntrack entries to these IPs, separated by commas' }),
          ),
          maps: Type.Optional(enumSchema(['true', 'false'], "Also dump Cilium's pinned maps")),
        }),
        response: { 200: NodeStateRecord },
      },
    },
    async ({ params, query }, reply) => {
      if (!mayReadNodeState(reply.request))
        return sendProblem(reply, 'not-allowed', 'an ingest token cannot read node state; use the read token')
      const addresses = parseAddresses('addresses', query.addresses, maxRequestAddresses)
      return broker.nodes.read(params.node, { addresses, maps: query.maps === 'true' })
    },
  )
  app.post(
    '/api/v1/agents/:node/state',
    {
      config: { access: 'ingest', rateLimit: false, allowsOwnNode: true },
      schema: {
        tags: ['v1'],
        summary: 'Answer a request for node state',
        params: AgentParams,
        body: NodeStateResponse,
        response: { 200: Type.Object({}) },
      },
    },
    async ({ params, body }) => {
      await broker.nodes.respond(params.node, body)
      return {}
    },
  )
  app.get(
    '/api/v1/failures',
    {
      config: readAccessConfig,
      schema: {
        tags: ['v1'],
        summary: 'List the newest failed connections, with what their destinations saw',
        querystring: strictQuerySchema({
          since: timeParameter('A time, or an age such as -1h. Defaults to -15m'),
          until: timeParameter('Only flows first seen before this time'),
          to: Type.Optional(Type.String({ description: 'Only connections to these IPs, separated by commas' })),
        }),
        response: { 200: FailureList },
      },
    },
    async ({ query: { to: destinations, ...range } }, reply) => {
      const filter = readFlowFilter(range, broker, reply)
      if (filter === undefined) return reply
      const { until, since = (until ?? broker.clock.now()) - recentFailureMicros } = filter
      const to = parseAddresses('to', destinations, maxFailureDestinations)
      const { failures: all, patterns } = await readFailuresAndPatterns(broker, { since, until, to })
      const items = all.filter(({ failure }) => isHandshakeFailure(failure))
      const audited = to.length > 0 ? undefined : await readAuditDenials(broker, { since, ...(until && { until }) })
      return { items, signals: all.filter((one) => !items.includes(one)), patterns, audited } as never
    },
  )
}

function parseAddresses(parameter: string, list: string | undefined, limit: number): readonly string[] {
  const given = list?.split(',') ?? []
  const addresses = given.flatMap((text) => canonicalIp(text) ?? [])
  if (addresses.length === given.length && given.length <= limit) return addresses
  throw badArgument(`query.${parameter} must be at most ${limit} IP addresses, separated by commas`)
}
