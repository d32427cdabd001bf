/** The broker's cluster objects, without the fields that Portolan does not read. */
import { ObjectsRecord } from '#wire/objects-record'
import { Problem } from '#wire/problem'
import type { App } from '../app'
import { mayReadNodeState } from '../auth/caller'
import { sendProblem } from '../http/send-problem'
import { readAccessConfig } from '../routes/v1-parameters'
import { requireFeed, sharedTask, type UiBackend } from './ui-backend'

export function addObjectsRoute(app: App, backend: UiBackend): void {
  const itemsOf = sharedTask(backend, 'redactedObjects')
  const schema = {
    tags: ['v1'],
    summary: 'List the cluster objects that the broker has',
    response: { 200: ObjectsRecord, 404: Problem },
  }
  app.get('/api/v1/objects', { config: readAccessConfig, schema }, async (request, reply) => {
    if (!mayReadNodeState(request))
      return sendProblem(reply, 'not-allowed', 'an ingest token cannot read the cluster objects; use the read token')
    const [feed, startMs] = [requireFeed(backend), performance.now()]
    await feed.prepare?.({ mustBeCurrent: true })
    const { input, serverVersion } = feed.read()
    const warning = feed.warning()
    const items = [...(await itemsOf(backend.current()))]
    return {
      isLive: input.isLive,
      ...(serverVersion !== undefined && { serverVersion }),
      ageSeconds: Math.floor((performance.now() - startMs) / 1000),
      ...(warning !== undefined && { warning }),
      items,
      gaps: [...input.gaps],
    }
  })
}
