/** A server with only the web UI and its analysis routes, for `portolan ui`. */

import { printEndpoint } from '#base/ip'
import type { ObjectFeed } from '#sources/object-feed'
import { createRunGuard } from '../auth/run-guard'
import { buildServer } from '../build-server'
import { systemClock } from '../clock'
import { closeServer, type ListenAddress, openPort } from '../http/open-port'
import type { Logger } from '../log'
import { readSettings } from '../settings'
import type { AddLogs } from './share-logs'
import { addUiRoutes } from './ui-routes'

type UiOptions = {
  readonly listen: ListenAddress
  readonly objects: ObjectFeed
  readonly version: string
  readonly log: Logger
  readonly addLogs?: AddLogs | undefined
}

/** `url` has the token of this run. */
export async function startUi({
  listen,
  objects,
  version,
  log,
  addLogs,
}: UiOptions): Promise<{ readonly url: string; readonly stop: () => Promise<void> }> {
  const { guard, token } = createRunGuard()
  const app = await buildServer(
    { settings: readSettings({}).settings, guard, log, version, allowedOrigins: [] },
    (routes) => addUiRoutes(routes, { objects, version, clock: systemClock, addLogs }),
  )
  // The first page needs the whole check, which takes seconds for thousands of workloads.
  await app.inject({ url: '/api/v1/map?mode=declared', headers: { authorization: `Bearer ${token}` } })
  const port = await openPort(app, listen)
  return { url: `http://${printEndpoint(listen.address, port)}/#token=${token}`, stop: () => closeServer(app) }
}
