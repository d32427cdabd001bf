/** The /api/v1 routes for the labels and lifetimes of namespaces. */
import Type from 'typebox'
import { NamespaceList, NamespaceReport } from '#wire/namespace-record'
import type { App } from '../app'
import type { Broker } from '../broker'
import { readAccessConfig } from './v1-parameters'

const tags = ['v1']

export function addNamespaceRoutes(app: App, { store: { memory }, clock }: Broker): void {
  const report = {
    tags,
    summary: "Report all of the cluster's namespaces",
    body: NamespaceReport,
    response: { 200: Type.Object({ stored: Type.Integer() }) },
  }
  app.post('/api/v1/namespaces', { config: { access: 'ingest' }, schema: report }, async ({ body }) => {
    await memory.putNamespaces(body.items, clock.now())
    return { stored: body.items.length }
  })
  const list = {
    tags,
    summary: 'List namespaces with their labels, including deleted ones',
    response: { 200: NamespaceList },
  }
  app.get('/api/v1/namespaces', { config: readAccessConfig, schema: list }, async ({ caller }) => ({
    items: (await memory.namespaces()).filter(({ name }) => caller?.namespaces?.includes(name) ?? true),
  }))
}
