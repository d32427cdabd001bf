/** Audits recorded flows on request. Flows are read page by page, so memory use does not grow with their number. */

import { setImmediate as turn } from 'node:timers/promises'
import type { FastifyReply } from 'fastify'
import type { FlowFilter } from '#flows/filter'
import type { AuditReport } from '#network/policy/audit/audit'
import type { FlowQuery } from '#policies/record/flow-query'
import { queryStoredAudit, semanticsText } from '#query/policy/stored-audit'
import { AuditReportRecord, printAuditReport } from '#wire/audit-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { isAuditPolicy, readAuditManifests } from '../audit/audit-manifests'
import type { Broker } from '../broker'
import { sendProblem } from '../http/send-problem'
import { readStoreDirectory } from '../store-directory'
import { ManifestsBodySchema, rejectManifests, semanticsParameters } from './audit-routes'
import { flowParameters, readAccessConfig, readFlowFilter, strictQuerySchema } from './v1-parameters'

/** The audit timeout. A million flows take about 30 seconds. */
const longestMs = 600_000

export function addAuditRunRoute(app: App, broker: Broker): void {
  app.post(
    '/api/v1/audit',
    {
      config: readAccessConfig,
      handlerTimeout: longestMs,
      schema: {
        tags: ['v1'],
        summary: 'Evaluate policies against recorded flows',
        querystring: strictQuerySchema({ ...flowParameters, ...semanticsParameters }),
        body: ManifestsBodySchema,
        response: { 200: AuditReportRecord, 400: Problem, 422: Problem, 503: Problem },
      },
    },
    async (request, reply) => {
      const { semantics, cilium, ...flowQuery } = request.query as AuditQuery
      const filter = readFlowFilter(flowQuery, broker, reply)
      if (filter === undefined) return reply
      const text = semanticsText(semantics, cilium)
      const read = readAuditManifests(request.body, text)
      if (read.errors.length > 0) return rejectManifests(reply, read)
      if (!read.objects.some(isAuditPolicy)) {
        return rejectManifests(reply, { objects: [], errors: [{ field: 'body', message: 'contains no policy' }] })
      }
      const release = broker.audits.take()
      if (release === undefined) {
        broker.metrics.auditDropped.inc()
        return sendProblem(reply, 'unavailable', 'too many audits are running; try again')
      }
      try {
        const report = await runAudit(
          broker,
          reply,
          filter,
          queryStoredAudit(read.objects, text, await readStoreDirectory(broker.store)),
        )
        return report === undefined ? reply : reply.send(printAuditReport(report) as never)
      } finally {
        release()
      }
    },
  )
}

type AuditQuery = {
  readonly semantics?: Parameters<typeof semanticsText>[0]
  readonly cilium?: Parameters<typeof semanticsText>[1]
}

/** Returns undefined when the client has disconnected. */
async function runAudit(
  { store }: Broker,
  reply: FastifyReply,
  filter: FlowFilter,
  audit: FlowQuery<AuditReport>,
): Promise<AuditReport | undefined> {
  for await (const flows of store.streamFlows(filter)) {
    if (reply.raw.destroyed) return undefined
    audit.add(flows)
    // Yield between pages, so that other requests are served.
    await turn()
  }
  return audit.finish([])
}
