/** The broker's Prometheus metrics: kguardian's names, and Portolan's own with the prefix `portolan_broker_`. */

import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import { addProcessMetrics } from '#sources/process-metrics'
import type { StorageRecord } from '#wire/storage-record'

export type DatabaseState = { readonly isReachable: boolean; readonly isSchemaReady: boolean }

export type PoolState = { readonly idle: number; readonly most: number; readonly waiting: number }

export type MetricSources = {
  readonly uptimeSeconds: () => number
  readonly database: () => Promise<DatabaseState>
  readonly pool: () => PoolState
  readonly openStreams: () => number
  readonly openConnections: () => Promise<number>
  readonly isAuditing: () => Promise<boolean>
  readonly freeAudits: () => number
  readonly storage: () => Promise<StorageRecord>
}

export type Metrics = ReturnType<typeof buildMetrics>

export function buildMetrics(sources: MetricSources) {
  const registry = new Registry()
  addProcessMetrics(registry, 10)
  addDatabaseGauges(registry, sources)
  addAuditGauges(registry, sources)
  addStorageGauges(registry, sources)
  gauge(registry, 'broker_uptime_seconds', 'Seconds since the broker started.', sources.uptimeSeconds)
  gauge(registry, 'portolan_broker_streams', 'Open live streams.', sources.openStreams)
  gauge(registry, 'portolan_broker_connections', 'Open client connections.', sources.openConnections)
  const count = (name: string, help: string, labelNames: readonly string[] = []) =>
    new Counter({ name: `portolan_broker_${name}`, help, labelNames: [...labelNames], registers: [registry] })
  return {
    registry,
    flowRows: count('flow_rows_total', 'Flow rows received, by outcome.', ['outcome']),
    batches: count('batches_total', 'Batches received, by whether they were repeated.', ['kind']),
    refusals: count('refusals_total', 'Rejected requests, by problem code.', ['code']),
    droppedStreams: count('dropped_streams_total', 'Live streams cut off because their client was too slow.'),
    liveFlows: count('live_flows_total', 'Flows published to live streams.'),
    auditDropped: new Counter({
      name: 'broker_audit_dropped_total',
      help: 'Rejected audit requests, and flows that expired before evaluation.',
      registers: [registry],
    }),
    passRuns: count('pass_runs_total', 'Background job runs, by job and outcome.', ['pass', 'outcome']),
    passRows: count('pass_rows_total', 'Rows changed by background jobs.', ['pass']),
    passSeconds: count('pass_seconds_total', 'Seconds spent in background jobs.', ['pass']),
    requestSeconds: new Histogram({
      name: 'portolan_broker_request_seconds',
      help: 'Request duration, by method, route and status.',
      labelNames: ['method', 'route', 'status'],
      buckets: [0.005, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30],
      registers: [registry],
    }),
  }
}

function gauge(registry: Registry, name: string, help: string, read: () => number | Promise<number>): void {
  new Gauge({
    name,
    help,
    registers: [registry],
    async collect() {
      this.set(await read())
    },
  })
}

function addDatabaseGauges(registry: Registry, sources: MetricSources): void {
  const state = async (): Promise<DatabaseState> => sources.database()
  gauge(registry, 'broker_db_reachable', '1 if the database is reachable.', async () =>
    Number((await state()).isReachable),
  )
  gauge(registry, 'broker_db_schema_ready', '1 when every migration has run.', async () =>
    Number((await state()).isSchemaReady),
  )
  gauge(registry, 'broker_db_pool_idle', 'Idle database connections.', () => sources.pool().idle)
  gauge(registry, 'broker_db_pool_max', 'Maximum database connections.', () => sources.pool().most)
  gauge(
    registry,
    'portolan_broker_db_waiting',
    'Statements waiting for a database connection.',
    () => sources.pool().waiting,
  )
}

/** A gauge has no sample while its value is unknown, because zero would mean a full volume. */
function addStorageGauges(registry: Registry, { storage }: MetricSources): void {
  const add = (name: string, help: string, pick: (record: StorageRecord) => number | undefined): unknown =>
    new Gauge({
      name: `portolan_broker_storage_${name}`,
      help,
      registers: [registry],
      async collect() {
        const value = pick(await storage())
        if (value === undefined) this.remove()
        else this.set(value)
      },
    })
  add('size_bytes', 'Size of the data directory or the PostgreSQL database.', (record) => record.sizeBytes)
  add('volume_bytes', "Size of the embedded database's volume.", (record) => record.volumeBytes)
  add('free_bytes', 'Bytes that can be stored before writes are refused.', (record) => record.freeBytes)
  add('days_left', 'Days until the volume is full; 365 means a year or more.', ({ daysLeft, freeBytes, sizeBytes }) =>
    freeBytes === undefined || sizeBytes === undefined ? daysLeft : (daysLeft ?? 365),
  )
}

function addAuditGauges(registry: Registry, { isAuditing, freeAudits }: MetricSources): void {
  gauge(registry, 'broker_audit_enabled', '1 when policies are in audit mode.', async () => Number(await isAuditing()))
  gauge(registry, 'broker_audit_inflight_available', 'Free slots for audits of recorded flows.', freeAudits)
}
