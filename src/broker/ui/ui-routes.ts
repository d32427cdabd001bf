/** Registers the web UI's pages and API routes. */
import { listTargets } from '#query/map/list-targets'
import { ServerRecord, TargetList } from '#wire/map-record'
import type { App } from '../app'
import { v1Read } from '../routes/v1-parameters'
import { addBuilderRoutes } from './builder-routes'
import { addChecksRoute } from './checks-route'
import { addExplanationRoute } from './explanation-route'
import { addMapRoute } from './map-route'
import { addPageRoutes } from './page-routes'
import { addPathRoute } from './path-route'
import { addTimelineRoute } from './timeline-route'
import { createUiBackend, type UiParts } from './ui-backend'

export function addUiRoutes(app: App, parts: UiParts): void {
  const backend = createUiBackend(parts)
  const { broker, objects, version, isSample = false } = parts
  addPageRoutes(app)
  app.get(
    '/api/v1/server',
    {
      config: v1Read,
      schema: { tags: ['ui'], summary: 'Describe the data that this server has', response: { 200: ServerRecord } },
    },
    () => ({
      version,
      isSample,
      hasFlows: broker !== undefined,
      hasObjects: objects !== undefined,
      source: objects?.name ?? null,
      warning: objects?.warning() ?? null,
    }),
  )
  app.get(
    '/api/v1/targets',
    {
      config: v1Read,
      schema: { tags: ['ui'], summary: 'List workloads, Services and nodes', response: { 200: TargetList } },
    },
    async ({ caller }) => {
      const all = listTargets(await backend.directory())
      const allowed = caller?.namespaces
      if (allowed === undefined) return all
      const isVisible = (target: string): boolean => allowed.includes(target.split('/')[0] ?? '')
      return { workloads: all.workloads.filter(isVisible), services: all.services.filter(isVisible), nodes: [] }
    },
  )
  addMapRoute(app, backend)
  addPathRoute(app, backend)
  addChecksRoute(app, backend)
  if (broker === undefined) return
  addTimelineRoute(app, broker)
  addExplanationRoute(app, backend, broker)
  addBuilderRoutes(app, backend, broker)
}
