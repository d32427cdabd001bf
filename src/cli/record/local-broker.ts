/** The chart's broker and the controller's three reporters, on this machine and for the time of one recording. */

import { setFlagsFromString } from 'node:v8'
import { reportNamespaces } from '#agent/controller/report-namespaces'
import { reportServices } from '#agent/controller/report-services'
import { reportWorkloads } from '#agent/controller/report-workloads'
import { buildTokenRegistry, createToken, scopesByTokenFlag } from '#broker/auth/tokens'
import { systemClock } from '#broker/clock'
import { openLog } from '#broker/log'
import { readSettings } from '#broker/settings'
import { type BrokerOptions, startBroker } from '#broker/start-broker'
import { limitCompilerMemory } from '#broker/store/engines/compiler-memory'
import { openStore } from '#broker/store/open-store'
import type { Store } from '#broker/store/store'
import type { ClusterClient } from '#sources/cluster/client'
import { feedFromCluster } from '#sources/cluster/feed'
import { openBrokerClient } from '../broker/broker-client'
import { type SavedOrigin, saveRecord } from '../input/saved-record'
import type { Io } from '../io'
import { version } from '../version'

export type LocalBroker = {
  readonly url: string
  /** Opens the map. Its fragment has a token that cannot report flows. */
  readonly mapUrl: string
  /** It never leaves this process. */
  readonly ingestToken: string
  readonly save: (directory: string, origin: SavedOrigin) => Promise<void>
  readonly stop: () => Promise<void>
}

/** The review in the browser: the files that it starts with, and where its answers go. */
export type BrowserReview = Pick<BrokerOptions, 'recordedFor' | 'answers'>

export async function startLocalBroker(
  io: Io,
  client: ClusterClient,
  data: string,
  review: BrowserReview,
): Promise<LocalBroker> {
  const store = await openDatabase(data)
  // The caller still needs the client when the feed is closed.
  const objects = feedFromCluster({ ...client, close: () => undefined })
  const broker = await serveStore(io, { ...review, store, objects, clock: systemClock }).catch((error: unknown) => {
    objects.close()
    throw error
  })
  // The reporters retry by themselves, and the agents report an API server that is unavailable.
  const target = { client, broker: { url: broker.url, token: () => broker.ingestToken }, log: openLog(io.err, 'error') }
  const reporters = [reportServices, reportWorkloads, reportNamespaces].map((start) => start(target))
  return {
    ...broker,
    async stop() {
      for (const reporter of reporters) reporter.stop()
      objects.close()
      await broker.stop()
    },
  }
}

/** Serves the database of a recording that was killed. Its clock stands at the last report, where that record ends. */
export async function reopenLocalBroker(io: Io, data: string): Promise<LocalBroker> {
  const store = await openDatabase(data)
  const endedAt = Math.max(0, ...(await store.agents.list()).map(({ lastReport }) => lastReport))
  return serveStore(io, { store, clock: { ...systemClock, now: () => endedAt }, isReadOnly: true })
}

function openDatabase(data: string): Promise<Store> {
  // By default V8 lets the heap grow to four times its live size between collections.
  setFlagsFromString('--heap-growing-percent=50')
  limitCompilerMemory()
  return openStore({ data })
}

type StoreSetting = BrowserReview & Pick<BrokerOptions, 'store' | 'objects' | 'clock' | 'isReadOnly'>

/** Other users of this machine can reach the port, so every request needs a token. */
async function serveStore(io: Io, setting: StoreSetting): Promise<LocalBroker> {
  const { store, clock } = setting
  const { settings } = readSettings({})
  const [readToken, ingestToken] = [createToken(), createToken()]
  const broker = await startBroker({
    ...setting,
    // The default port would make other commands take this broker for the cluster's.
    listen: { address: '127.0.0.1', port: 0 },
    settings,
    tokens: buildTokenRegistry([
      { source: 'the token of the live map', value: readToken, scopes: scopesByTokenFlag.read },
      { source: 'the token of the recording', value: ingestToken, scopes: scopesByTokenFlag.ingest },
    ]),
    isInsecure: false,
    allowedOrigins: [],
    version,
    log: openLog(io.err, 'error'),
  }).catch(async (error: unknown) => {
    await store.close()
    throw error
  })
  return {
    url: broker.url,
    mapUrl: `${broker.url}/map#token=${readToken}`,
    ingestToken,
    async save(directory, origin) {
      // A broker resolves the peers that became known after their flows only periodically.
      await store.passes.lateResolve(clock.now(), { windowSeconds: settings.lateResolveWindowSeconds })
      await saveRecord(openBrokerClient({ broker: broker.url }, readToken), directory, origin)
    },
    stop: broker.stop,
  }
}
