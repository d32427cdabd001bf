/** Opens the store: an embedded database in a directory or in memory, or PostgreSQL by URL. */

import { Failure } from '#base/failure'
import type { Instant } from '#flows/instant'
import type { IdleReports } from './agents/idle-reports'
import { nodeRequestStore } from './agents/node-requests'
import { retireAgent } from './agents/retire-agent'
import { listAgents, storeReport, writeIdleReport } from './agents/store-report'
import { dropPodsOfOtherNodes } from './agents/verify-pod-claims'
import { runAuditJob } from './audit/audit-job'
import { hasAuditPolicies, putAuditObjects, readAuditObjects, removeAuditObjects } from './audit/audit-objects'
import { readAuditSummary } from './audit/audit-summary'
import { readVerdicts } from './audit/read-verdicts'
import { writeBackup } from './backup/write-backup'
import { checkServer, checkUrl, requireCurrentSchema } from './engines/check-server'
import { distributeTables } from './engines/distribute'
import { openEmbedded } from './engines/embedded-engine'
import type { Engine } from './engines/engine'
import { openDirectory } from './engines/open-directory'
import { openPostgres } from './engines/postgres-engine'
import { monitorEngineHealth } from './health'
import { ingest } from './ingest/ingest'
import { runWithJobLock } from './job-lock'
import { makeLiveEvents } from './live-events'
import { createMemoryStore } from './memory/create-memory-store'
import { createPolicyWatchStore } from './memory/policy-watch-store'
import { sampleRuns } from './memory/workload-runs'
import { applyOwnerChanges } from './owners/apply-owner-changes'
import { runLateResolution } from './owners/late-resolve'
import { markStalePods, markTerminated } from './owners/mark-terminated'
import { ipOwnerAt, ownershipHistory } from './owners/ownership'
import { putPod } from './owners/put-pod'
import { putPods } from './owners/put-pods'
import { deleteService, putService } from './owners/put-service'
import { putServices } from './owners/put-services'
import {
  podAt,
  podByName,
  podByUid,
  podDeaths,
  readNamespaces,
  readNodesAndFamilies,
  readPods,
} from './owners/read-pods'
import { readServices, serviceByAddress, serviceByName } from './owners/read-services'
import { readStorage } from './read-storage'
import { streamConnections, streamFlowsOfSums, streamSums } from './reads/connections'
import { aggregateEdges, countOlderEdges, readEdges } from './reads/edges'
import { streamPages } from './reads/paging'
import { readFlows } from './reads/read-flows'
import { createTrafficReads } from './reads/read-traffic'
import { createSuspectReads } from './reads/suspect-connections'
import { rollUpTraffic } from './reads/traffic-rollup'
import type { ActivityListener } from './reads/traffic-store'
import { applyRetention } from './retention'
import { migrate } from './schema/migrate'
import { daysFrom, ensurePartitions, repairPartitions } from './schema/partitions'
import type { Store, StoreJobs } from './store'
import { vacuum, vacuumQueues } from './vacuum'
import { monitorWriteHealth } from './write-health'

export type StoreOptions =
  /** `:memory:` stores nothing on disk. */
  | { readonly data: string; readonly resetsUnreadable?: boolean }
  | {
      /** A `postgres://` URL. */
      readonly database: string
      /** The number of connections. Defaults to 8. */
      readonly poolSize?: number
      /** How many batches are stored concurrently. Defaults to 2. */
      readonly batchConnections?: number
      /** Defaults to 30,000. Zero disables the timeout. */
      readonly statementTimeoutMillis?: number
      readonly isReadOnly?: boolean
      /** Shards the flows over Citus workers. */
      readonly distributes?: boolean
    }

export async function openStore(options: StoreOptions): Promise<Store> {
  const { engine, notices } = await openEngine(options)
  return createStore(engine, notices, 'database' in options ? options.database : undefined)
}

/** Connects and brings the schema up to date. */
export async function openEngine(options: StoreOptions): Promise<Opened> {
  const { engine, notices } = 'data' in options ? await openData(options) : openDatabase(options)
  try {
    if ('database' in options && ((await checkServer(engine)).isReadOnly || options.isReadOnly)) {
      await requireCurrentSchema(engine)
    } else {
      await migrate(engine)
      await ensurePartitions(engine, daysFrom(Date.now() * 1000, daysAhead))
    }
    if ('database' in options && options.distributes) await distributeTables(engine)
    return { engine, notices }
  } catch (error) {
    await engine.close().catch(() => undefined)
    throw error
  }
}

/** Partitions are created for today and the next two days. */
const daysAhead = 3
const healthMillis = 500

type Opened = { readonly engine: Engine; readonly notices: readonly string[] }

async function openData({ data, resetsUnreadable = false }: Extract<StoreOptions, { data: string }>): Promise<Opened> {
  if (data !== ':memory:') return openDirectory(data, resetsUnreadable)
  return { engine: await openEmbedded(), notices: ['the database is in memory: all data is lost on exit'] }
}

function openDatabase(options: Extract<StoreOptions, { database: string }>): Opened {
  checkUrl(options.database)
  const engine = openPostgres({
    database: options.database,
    poolSize: options.poolSize ?? 8,
    batchConnections: options.batchConnections ?? 2,
    statementTimeoutMillis: options.statementTimeoutMillis ?? 30_000,
  })
  return { engine, notices: [] }
}

/** Builds the store over a database that is already migrated. */
export function createStore(opened: Engine, notices: readonly string[], database: string | undefined): Store {
  const { engine, health } = monitorEngineHealth(opened)
  const writes = monitorWriteHealth(engine)
  const events = makeLiveEvents(engine, database)
  const activityListeners: ActivityListener[] = []
  const idle: IdleReports = new Map()
  const memory = createMemoryStore(engine)
  /** Refusing a write before the volume is full leaves room for reads, retention and a restart. */
  const ifRoom =
    <Args extends unknown[], Result>(write: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result> => {
      const full = engine.volume?.problem()
      if (full !== undefined) throw new Failure('database-unavailable', full)
      return write(...args)
    }
  return {
    engine: engine.kind,
    notices,
    ingest: ifRoom(async (batch) => {
      const { keys, ...answer } = await events.publishing((wantsKeys) =>
        writes.observe(ingest(engine, batch, wantsKeys)),
      )
      return answer
    }),
    putPod: ifRoom((post, now) => putPod(engine, post, now)),
    putPods: ifRoom((posts, now) => putPods(engine, posts, now)),
    markDead: ifRoom((mark, now) => markTerminated(engine, mark, now)),
    putService: ifRoom((post, now) => putService(engine, post, now)),
    putServices: ifRoom((posts, now) => putServices(engine, posts, now)),
    deleteService: ifRoom((target, now) => deleteService(engine, target, now)),
    flows: (filter, page) => readFlows(engine, filter, page),
    streamFlows: (filter) => streamPages((page) => readFlows(engine, filter, page)),
    streamConnections: (filter) => streamConnections(engine, filter),
    streamSums: (filter) => streamSums(engine, filter),
    streamFlowsOfSums: (filter, ids) => streamFlowsOfSums(engine, filter, ids),
    pods: (query, page) => readPods(engine, query, page),
    streamPods: (query) => streamPages((page) => readPods(engine, query, page)),
    podByName: (name, namespace) => podByName(engine, name, namespace),
    extent: () => readNodesAndFamilies(engine),
    namespaces: () => readNamespaces(engine),
    podByUid: (uid) => podByUid(engine, uid),
    podDeaths: (uids) => podDeaths(engine, uids),
    podAt: (address, at) => podAt(engine, address, at),
    holderAt: (address, at, target) => ipOwnerAt(engine, address, at, target),
    ownershipHistory: (address, page) => ownershipHistory(engine, address, page),
    services: (query, page) => readServices(engine, query, page),
    streamServices: (query) => streamPages((page) => readServices(engine, query, page)),
    serviceByAddress: (address) => serviceByAddress(engine, address),
    serviceByName: (namespace, name) => serviceByName(engine, namespace, name),
    edges: (query, page) => readEdges(engine, query, page),
    olderEdges: (query) => countOlderEdges(engine, query),
    verdicts: (query, limit) => readVerdicts(engine, query, limit),
    traffic: createTrafficReads(engine, activityListeners),
    audit: {
      objects: () => readAuditObjects(engine),
      put: ifRoom((objects, how) => putAuditObjects(engine, objects, how)),
      remove: (keys) => removeAuditObjects(engine, keys),
      summary: () => readAuditSummary(engine),
      hasPolicies: () => hasAuditPolicies(engine),
    },
    agents: {
      report: ifRoom(async (post) => {
        const { keys, ...result } = await events.publishing((wantsKeys) =>
          writes.observe(storeReport(engine, post, wantsKeys, idle)),
        )
        return result
      }),
      keepOwnPods: (sent, read) => dropPodsOfOtherNodes(engine, sent, read),
      retire: async (retirement) => {
        await writeIdleReport(engine, idle, retirement.node)
        await events.publishing(async (wantsKeys) => ({ keys: await retireAgent(engine, retirement, wantsKeys) }))
      },
      list: () => listAgents(engine, idle),
    },
    memory: { ...memory, putWorkloads: ifRoom(memory.putWorkloads) },
    suspects: createSuspectReads(engine),
    policyWatch: createPolicyWatchStore(engine),
    nodeRequests: nodeRequestStore(engine),
    passes: passesOf(engine, activityListeners),
    listen: events.listen,
    health: (waitMillis) => health(waitMillis ?? healthMillis),
    writeProblem: writes.problem,
    storage: (now, flowDays) => readStorage(engine, now, flowDays),
    space: () => engine.volume?.space(),
    backup: (write) => writeBackup(engine, write),
    poolGauges: engine.gauges,
    lost: engine.lost,
    close: async () => {
      await events.close()
      await engine.close()
    },
  }
}

function passesOf(engine: Engine, activityListeners: readonly ActivityListener[]): StoreJobs {
  return {
    lateResolve: (now, settings) => runLateResolution(engine, now, settings),
    reviewOwners: () => applyOwnerChanges(engine),
    sumTraffic: (now, minRows) => rollUpTraffic(engine, now, minRows),
    sweepStale: (now, settings) => markStalePods(engine, now, settings),
    retain: (now, settings) => applyRetention(engine, now, settings),
    sampleRuns: (now, memoryDays) => sampleRuns(engine, now, memoryDays),
    foldEdges: () => aggregateEdges(engine, activityListeners),
    ensurePartitions: (now: Instant) =>
      runWithJobLock(engine, 'ensure-partitions', async (session) => {
        const ensure = engine.kind === 'postgres' ? repairPartitions : ensurePartitions
        return { made: await ensure(session, daysFrom(now, daysAhead)) }
      }),
    vacuum: () => vacuum(engine),
    vacuumQueues: () => vacuumQueues(engine),
    audit: (now, settings) => runAuditJob(engine, now, settings),
  }
}
