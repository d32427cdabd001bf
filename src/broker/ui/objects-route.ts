/** The broker's cluster objects, without the fields that Portolan does not read. */
import { memoize } from '#base/memoize'
import type { ObjectSnapshot } from '#sources/object-feed'
import { redactObjects } from '#sources/redact/redact-objects'
import { ObjectsRecord } from '#wire/objects-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { mayReadNodeState } from '../auth/caller'
import { sendProblem } from '../http/send-problem'
import { readAccessConfig } from '../routes/v1-parameters'
import { requireFeed, type UiBackend } from './ui-backend'

export function addObjectsRoute(app: App, backend: UiBackend): void {
  const recordOf = memoize(({ input: { objects, gaps, isLive }, serverVersion }: ObjectSnapshot) => ({
    isLive,
    ...(serverVersion !== undefined && { serverVersion }),
    items: [...redactObjects(objects)],
    gaps: [...gaps],
  }))
  const schema = {
    tags: ['v1'],
    summary: 'List the cluster objects that the broker has',
    response: { 200: ObjectsRecord, 404: Problem },
  }
  app.get('/api/v1/objects', { config: readAccessConfig, schema }, async (request, reply) =>
    mayReadNodeState(request)
      ? recordOf(requireFeed(backend).read())
      : sendProblem(reply, 'not-allowed', 'an ingest token cannot read the cluster objects; use the read token'),
  )
}
