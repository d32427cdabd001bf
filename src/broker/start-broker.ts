/** Starts a broker from its settings and shuts it down gracefully. */

import { setTimeout as sleep } from 'node:timers/promises'
import { badArgument } from '#base/failure'
import { printEndpoint } from '#base/ip'
import { shellCommand } from '#base/shell-command'
import type { Store } from '#broker/store/store'
import type { ClusterClient } from '#sources/cluster/client'
import type { ObjectFeed } from '#sources/object-feed'
import { type AnalysisLimits, defaultAnalysisLimits, startAnalysis } from './analysis/start-analysis'
import type { App } from './app'
import { addAppliedRoutes } from './applied/applied-routes'
import { followApplied } from './applied/follow-applied'
import { createAuditSemaphore } from './audit/audit-slots'
import { type AccessGuard, isLoopbackAddress, isLoopbackName } from './auth/access'
import { createKubernetesAuth } from './auth/kubernetes-auth'
import type { TokenRegistry } from './auth/tokens'
import { startBackgroundJobs } from './background-jobs'
import type { Broker } from './broker'
import { buildServer, type ServerDependencies } from './build-server'
import type { Clock } from './clock'
import { closeServer, type ListenAddress, openPort } from './http/open-port'
import { buildLiveFlows } from './live-flows'
import type { Logger } from './log'
import { buildMetrics, type MetricSources } from './metrics'
import { monitorStorage } from './monitor-storage'
import { openNodeChannel } from './nodes/node-channel'
import { addNodeRoutes } from './nodes/node-routes'
import { acceptYamlBodies, addAuditRoutes } from './routes/audit-routes'
import { addAuditRunRoute } from './routes/audit-run-route'
import { addBackupRoute } from './routes/backup-route'
import { addFlowRoutes } from './routes/flow-routes'
import { addNamespaceRoutes } from './routes/namespace-routes'
import { addOwnerRoutes } from './routes/owner-routes'
import { addPodRoutes } from './routes/pod-routes'
import { addServiceRoutes } from './routes/service-routes'
import { addStatusRoutes } from './routes/status-routes'
import { addStreamRoute } from './routes/stream-route'
import { addTrafficRoutes } from './routes/traffic-routes'
import { addVerdictRoutes } from './routes/verdict-routes'
import { addWorkloadRoutes } from './routes/workload-routes'
import type { Settings } from './settings'
import type { UiDependencies } from './ui/ui-backend'
import { addUiRoutes } from './ui/ui-routes'

export type BrokerOptions = Pick<ServerDependencies, 'certificate' | 'trustedProxies'> &
  Pick<UiDependencies, 'checkout' | 'recordedFor' | 'answers'> & {
    readonly listen: ListenAddress
    /** The caller opens the store, and the broker closes it on shutdown. */
    readonly store: Store
    readonly settings: Settings
    readonly tokens: TokenRegistry
    /** The cluster whose tokens are accepted. Closed by the caller. */
    readonly authCluster?: ClusterClient | undefined
    /** Rejects writes and runs no background jobs. */
    readonly isReadOnly?: boolean | undefined
    /** Allows listening on a non-loopback address without a token. */
    readonly isInsecure: boolean
    readonly allowedOrigins: readonly string[]
    readonly version: string
    readonly clock: Clock
    readonly log: Logger
    /** The cluster's current objects, for the web UI and to recognize deleted nodes. Closed by the caller. */
    readonly objects?: ObjectFeed | undefined
    readonly analysisLimits?: AnalysisLimits
    /** Marks the web UI as showing sample data. */
    readonly isSample?: boolean
  }

export type RunningBroker = {
  readonly url: string
  readonly port: number
  readonly stop: () => Promise<void>
}

/** The maximum number of concurrent audits of recorded flows. */
const maxAudits = 2
/** How long a background job may delay shutdown. Closing the store then rolls it back. */
const jobGraceMs = 10_000

export async function startBroker(options: BrokerOptions): Promise<RunningBroker> {
  requireAuthOffLoopback(options)
  const { store, settings, clock, log } = options
  const live = buildLiveFlows(store.listen)
  const audits = createAuditSemaphore(maxAudits)
  const storage = monitorStorage(store, clock, settings.flowRetentionDays)
  let app: App | undefined
  const metrics = buildMetrics(
    metricSources(options, {
      openStreams: live.count,
      server: () => app?.server,
      freeAudits: audits.available,
      storage,
    }),
  )
  const broker: Broker = {
    store,
    clock,
    settings,
    log,
    metrics,
    storage,
    live,
    audits,
    nodes: openNodeChannel({
      store,
      clock,
      isReadOnly: options.isReadOnly === true,
      timeoutMs: Math.min(20_000, settings.requestTimeoutSeconds * 700),
    }),
    authCluster: options.authCluster,
    hasNode: options.objects?.hasNode,
    cluster: () => options.objects?.read().cluster,
    version: options.version,
    isReadOnly: options.isReadOnly === true,
  }
  const limits = options.analysisLimits ?? defaultAnalysisLimits()
  const applied = options.objects && followApplied(broker, options.objects, limits)
  const server = await buildServer(
    {
      settings,
      log,
      metrics,
      guard: guardOf(options),
      version: options.version,
      allowedOrigins: options.allowedOrigins,
      certificate: options.certificate,
      trustedProxies: options.trustedProxies,
    },
    (routes) => {
      addRoutes(routes, broker)
      addAppliedRoutes(routes, applied, clock)
      addUiRoutes(routes, {
        applied,
        broker,
        clock,
        version: options.version,
        objects: options.objects,
        isSample: options.isSample,
        isReadOnly: options.isReadOnly,
        // Beyond loopback, the broker does not know the URL of its users, and a bare flag finds that of the chart.
        brokerFlag: () => (isLoopbackAddress(options.listen.address) ? shellCommand`--broker ${url}` : '--broker'),
        checkout: options.checkout,
        recordedFor: options.recordedFor,
        answers: options.answers,
        analysis: startAnalysis(limits),
      })
    },
  )
  app = server
  const port = await openPort(server, options.listen)
  const url: string = `${options.certificate ? 'https' : 'http'}://${printEndpoint(options.listen.address, port)}`
  const passes = options.isReadOnly ? undefined : startBackgroundJobs(broker)
  const namespaces = options.isReadOnly
    ? undefined
    : options.objects?.watchNamespaces?.({
        store: (reported) => store.memory.putNamespaces(reported, clock.now()),
        warn: (message) => log.warn(message),
      })
  return {
    url,
    port,
    stop: async () => {
      namespaces?.stop()
      await live.end()
      await Promise.all([
        closeServer(server),
        Promise.race([passes?.stop(), sleep(jobGraceMs, undefined, { ref: false })]),
      ])
      await store.close()
    },
  }
}

function addRoutes(app: App, broker: Broker): void {
  addTrafficRoutes(app, broker)
  addPodRoutes(app, broker)
  addServiceRoutes(app, broker)
  addVerdictRoutes(app, broker)
  addStatusRoutes(app, broker)
  addFlowRoutes(app, broker)
  addStreamRoute(app, broker)
  addOwnerRoutes(app, broker)
  addWorkloadRoutes(app, broker)
  addNamespaceRoutes(app, broker)
  addBackupRoute(app, broker)
  addNodeRoutes(app, broker)
  app.register(async (inner) => {
    const scope = inner as App
    acceptYamlBodies(scope)
    addAuditRoutes(scope, broker)
    addAuditRunRoute(scope, broker)
  })
}

/** Refuses to start an unauthenticated broker on a non-loopback address unless the user opted in. */
function requireAuthOffLoopback({
  listen,
  tokens,
  isInsecure,
  authCluster,
}: Pick<BrokerOptions, 'listen' | 'tokens' | 'isInsecure' | 'authCluster'>): void {
  if (isLoopbackAddress(listen.address) || !tokens.isOpen || isInsecure || authCluster) return
  throw badArgument(
    `${listen.address} can be reached from other machines, and no token is set; set BROKER_TOKEN_INGEST and ` +
      'BROKER_TOKEN_READ, add --kubernetes-auth, or add --insecure to let anyone read and write',
  )
}

function guardOf({ listen, tokens, authCluster, store, isReadOnly, clock }: BrokerOptions): AccessGuard {
  const isPrivate = tokens.isOpen && !authCluster && isLoopbackAddress(listen.address)
  return {
    tokens,
    isReadOnly,
    identify: authCluster && createKubernetesAuth(authCluster, store.namespaces, clock),
    hostsAllowed: isPrivate ? isLoopbackName : undefined,
  }
}

type Openings = Pick<Broker, 'storage'> & {
  readonly openStreams: () => number
  readonly server: () => App['server'] | undefined
  readonly freeAudits: () => number
}

function metricSources(
  { store, clock }: BrokerOptions,
  { openStreams, server, freeAudits, storage }: Openings,
): MetricSources {
  const started = clock.now()
  let isAuditing = false
  let reading: Promise<unknown> | undefined
  const readAuditing = async (): Promise<void> => {
    isAuditing = await store.audit.hasPolicies().catch(() => false)
    reading = undefined
  }
  return {
    uptimeSeconds: () => Math.max(0, (clock.now() - started) / 1e6),
    database: async () => {
      const { reachable, schemaReady } = await store.health(100)
      return { isReachable: reachable, isSchemaReady: schemaReady }
    },
    pool: () => {
      const { idle, max, waiting } = store.poolGauges()
      return { idle, most: max, waiting }
    },
    openStreams,
    freeAudits,
    storage,
    isAuditing: async () => {
      // Metrics matter most while the database is slow, so they use the previous value rather than wait.
      reading ??= Promise.race([readAuditing(), sleep(2000, undefined, { ref: false })])
      await reading
      return isAuditing
    },
    openConnections: () =>
      new Promise((done) => {
        const listening = server()
        if (listening === undefined) done(0)
        else listening.getConnections((error, count) => done(error ? 0 : count))
      }),
  }
}
