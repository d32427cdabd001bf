/** The server of `policy review --web`. It can write to a checkout, so it trusts only its own page, with this run's token. */

import type { NetworkMap } from '#query/map/network-map'
import { MapRecord, ServerRecord } from '#wire/map-record'
import type { App } from '../app'
import { createRunGuard } from '../auth/run-guard'
import { buildServer } from '../build-server'
import { closeServer, listenWithFallbackPort, openPort } from '../http/open-port'
import { sendProblem } from '../http/send-problem'
import type { Logger } from '../log'
import { readAccessConfig } from '../routes/v1-parameters'
import { readSettings } from '../settings'
import { addPageRoutes } from '../ui/page-routes'
import type { ReviewDesk } from './review-desk'
import { addClusterReviewRoutes } from './review-routes'
import type { SessionKeeper } from './session-keeper'
import { addResumeRoutes, addSessionRoutes } from './session-routes'

/** A review that writes to `directory`. */
export type CheckoutReview = { readonly directory: string; readonly desk: ReviewDesk; readonly keeper: SessionKeeper }

type ReviewServerOptions = CheckoutReview & {
  /** Returns the map of all flows that the review has read. */
  readonly readMap: () => Promise<NetworkMap>
  readonly server: ServerRecord
  readonly log: Logger
}

/** A browser keeps its theme by origin, so the port stays the same from one run to the next if it is free. */
const usualPort = 8092
const address = '127.0.0.1'

/** The proof of a large cluster takes longer than a broker's requests may. */
export const requestTimeoutSeconds = 900

/** Starts the server of `--web`. `url` has its token. */
export async function startReviewServer({
  desk,
  keeper,
  readMap,
  server,
  log,
}: ReviewServerOptions): Promise<{ readonly url: string; readonly stop: () => Promise<void> }> {
  const { guard, token } = createRunGuard()
  const settings = { ...readSettings({}).settings, requestTimeoutSeconds }
  const app = await buildServer({ settings, guard, log, version: server.version, allowedOrigins: [] }, (routes) => {
    refuseOtherOrigins(routes)
    addPageRoutes(routes)
    routes.get(
      '/api/v1/server',
      { config: readAccessConfig, schema: { response: { 200: ServerRecord } } },
      () => server,
    )
    routes.get(
      '/api/v1/map',
      { config: readAccessConfig, schema: { response: { 200: MapRecord } } },
      () => readMap() as Promise<never>,
    )
    addClusterReviewRoutes(routes, desk)
    addSessionRoutes(routes, keeper, 'admin')
    addResumeRoutes(routes, keeper)
  })
  const port = await listenWithFallbackPort(usualPort, (chosen) => openPort(app, { address, port: chosen }))
  return { url: `http://${address}:${port}/#token=${token}`, stop: () => closeServer(app) }
}

/** Rejects requests from the pages of other origins. A broker, in contrast, accepts any origin that has a token. */
function refuseOtherOrigins(app: App): void {
  app.addHook('onRequest', async ({ headers: { origin, host } }, reply) => {
    if (origin === undefined || origin === `http://${host}`) return undefined
    return sendProblem(reply, 'not-allowed', `requests from the origin ${origin} are not allowed`)
  })
}
