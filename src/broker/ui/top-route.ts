/** Failing, new, stopped and largest connections. */
import Type from 'typebox'
import { badArgument } from '#base/failure'
import { pluralize } from '#base/text'
import { createContext } from '#diagnosis/context/context'
import { isCurrent } from '#flows/assess-health'
import { missingSignalNotes, trafficCoverageOf } from '#flows/traffic-coverage'
import { blockedOfRow } from '#query/applied/find-blocked'
import { restrictReview } from '#query/applied/restrict-review'
import { clampTimesToRange, queryTop } from '#query/map/top-connections'
import type { QueryParameters } from '#wire/flow-query'
import { causeFields } from '#wire/health-record'
import { enumSchema } from '#wire/schema-parts'
import { TopRecord } from '#wire/top-record'
import type { App } from '../app'
import type { Broker } from '../broker'
import { readDependenciesOfRange } from '../nodes/read-dependencies'
import { flowParameters, readAccessConfig, strictQuerySchema } from '../routes/v1-parameters'
import { captureGapsOf, readAgentConditions } from './capture-gaps'
import { directoryFor } from './map-route'
import { readTrafficFilter } from './traffic-filter'
import { noCausesNote, type UiBackend, unlessStopped } from './ui-backend'

const maxLimit = 1000

export function addTopRoute(app: App, backend: UiBackend, broker: Broker): void {
  const schema = {
    tags: ['v1'],
    summary: 'List failing, new, stopped and largest connections between workloads',
    querystring: strictQuerySchema({
      ...flowParameters,
      by: Type.Optional(
        enumSchema(['bytes', 'connections'], 'The order of new and largest connections. Defaults to bytes'),
      ),
      limit: Type.Optional(Type.String({ description: `Items per list: 1 to ${maxLimit}, default 20` })),
    }),
    response: { 200: TopRecord },
  }
  app.get('/api/v1/top', { config: readAccessConfig, schema }, async ({ query, caller }, reply) => {
    const { by, limit: given = '20', ...others } = query as QueryParameters
    const limit = Number(given)
    if (!Number.isInteger(limit) || limit < 1 || limit > maxLimit)
      throw badArgument(`query.limit must be a whole number from 1 to ${maxLimit}`)
    const filter = readTrafficFilter(others, broker, reply)
    if (filter === undefined) return reply
    const visible = caller?.namespaces
    const [activity, dependencies, agents] = await Promise.all([
      broker.store.traffic.activity(filter, broker.clock.now()),
      readDependenciesOfRange(broker, filter, backend.current()),
      readAgentConditions(broker),
    ])
    // A namespaced caller gets no cluster objects, because causes would reveal the policies of other namespaces.
    const context = visible === undefined ? backend.current() : createContext({})
    const directory = await directoryFor(backend, activity.series, visible)
    const known = visible === undefined ? activity : clampTimesToRange(activity, broker.clock.now())
    const args = [directory, { ...known, dependencies }, { by: by === 'connections' ? by : 'bytes', limit }] as const
    const explained = await unlessStopped(backend.analyze(context, 'top', ...args))
    const top = explained ?? queryTop(createContext({}), ...args)
    const ignored = dependencies.filter(
      ({ health }) => health.isIgnored && !health.isUsual && isCurrent(health.state),
    ).length
    const notes = [
      ...missingSignalNotes(trafficCoverageOf(agents), visible === undefined),
      ...(ignored > 0
        ? [
            `the annotation portolan.dev/ignore hides ${pluralize(ignored, 'failing dependency', 'failing dependencies')}`,
          ]
        : []),
    ].map((text) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`)
    const applied = top.failing.items.length > 0 ? await backend.applied?.peek() : undefined
    const blocked = applied === undefined ? [] : restrictReview(applied.review, visible).blocked
    const items = top.failing.items.map((row) => {
      const reviewIds = blockedOfRow(blocked, row).map(({ id }) => id)
      return { ...row, ...causeFields(row.cause), ...(reviewIds.length > 0 && { reviewIds }) }
    })
    const captureGaps = captureGapsOf(agents, visible === undefined)
    return {
      ...top,
      failing: { ...top.failing, items },
      notes: [...top.notes, ...notes, ...(explained ? [] : [noCausesNote])],
      captureGaps,
    }
  })
}
