/** Runs a suite on both databases: embedded in memory, and a private PostgreSQL if it is installed. */

import { afterAll, beforeAll, beforeEach, describe } from 'vitest'
import { distributeTables } from '#broker/store/engines/distribute'
import { openEmbedded } from '#broker/store/engines/embedded-engine'
import type { Engine } from '#broker/store/engines/engine'
import { openPostgres } from '#broker/store/engines/postgres-engine'
import { createStore } from '#broker/store/open-store'
import { migrate } from '#broker/store/schema/migrate'
import type { Store } from '#broker/store/store'
import { findPostgres } from './postgres'
import { citusUrl, createCitusDatabase, createDatabase, type TestDatabase } from './shared-postgres'

export type OpenStore = {
  readonly engine: Engine
  readonly store: Store
  /** Undefined for the embedded database. */
  readonly postgres: TestDatabase | undefined
}

type Kind = 'embedded' | 'postgres' | 'citus'

/** Each store is opened once per test file, because opening is the slowest step. */
const openedStores = new Map<Kind, OpenStore>()

async function closeStores(): Promise<void> {
  for (const { store } of openedStores.values()) await store.close()
  openedStores.clear()
}

/** Each test begins with an empty database. */
export function describeStores(title: string, suite: (opened: () => OpenStore) => void): void {
  describe(`${title}, embedded`, () => onStore('embedded', suite))
  describePostgres(`${title}, PostgreSQL`, suite)
  if (citusUrl) describe(`${title}, Citus`, () => onStore('citus', suite))
}

export function describePostgres(title: string, suite: (opened: () => OpenStore) => void): void {
  // Test files share this module, so each one must register the hook.
  afterAll(closeStores)
  const found = findPostgres()
  if (found.ok) {
    describe(title, () => onStore('postgres', suite))
    return
  }
  console.warn(`tests on PostgreSQL are skipped: ${found.reason}`)
  describe.skip(`${title} (skipped: ${found.reason})`, () => suite(neverOpen))
}

function neverOpen(): never {
  throw new Error('no database is open')
}

function onStore(kind: Kind, suite: (opened: () => OpenStore) => void): void {
  beforeAll(async () => {
    if (!openedStores.has(kind)) openedStores.set(kind, await open(kind))
  })
  beforeEach(async () => {
    const opened = openedStores.get(kind)
    if (opened !== undefined) await empty(opened.engine)
  })
  suite(() => openedStores.get(kind) ?? neverOpen())
}

async function open(kind: Kind): Promise<OpenStore> {
  const postgres = kind === 'embedded' ? undefined : await (kind === 'citus' ? createCitusDatabase() : createDatabase())
  const engine =
    postgres === undefined
      ? await openEmbedded()
      : openPostgres({ database: postgres.url(), poolSize: 8, batchConnections: 4, statementTimeoutMillis: 30_000 })
  await migrate(engine)
  if (kind === 'citus') await distributeTables(engine)
  return { engine, postgres, store: createStore(engine, [], postgres?.url()) }
}

async function empty(engine: Engine): Promise<void> {
  await engine.query({
    text: `truncate flows, pods, pod_addresses, node_addresses, services, service_addresses, node_ports, ingest_batches, edge_batches, traffic_series, traffic_buckets, activity_start,
      owner_changes, flow_receipts, traffic_days, traffic_sums, connection_sums, agents, held_flows, workloads, remembered_flows, workload_runs, workload_starts, node_gaps, namespaces, trial_ends, breaches,
      edges, label_sets, audit_objects, audit_queue, audit_sets, audit_counters, audit_offenders, audit_verdicts restart identity cascade`,
  })
  await engine.query({ text: 'delete from edge_ends where end_id > 3' })
  await engine.query({ text: 'update memory_state set since = null, sampled_at = null, sampled_pod_id = null' })
  await engine.query({ text: 'update audit_state set generation = 0, backfill_from = null' })
}
