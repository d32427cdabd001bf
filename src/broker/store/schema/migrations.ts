/** The schema migrations. A released migration never changes, and there are no down migrations. */

import { type Kysely, type Migration, sql } from 'kysely'
import { policyWatchMigration } from '#broker/store/memory/policy-watch-store'
import { nodeRequestSchema } from '../agents/node-requests'
import { agentSchema } from '../agents/schema'
import { coverageMigration, memoryMigration, namespacesMigration } from '../memory/schema'
import { incidentsMigration } from '../reads/incidents'
import { activityRollupMigration, activityStartMigration } from './activity-schema'
import { edgesByBatch } from './edge-batches-schema'
import { scaleMigration } from './scale-migration'
import { signalsMigration } from './signals-schema'

/** Migrations run in name order. */
export const migrations: Readonly<Record<string, Migration>> = {
  '01-holders': { up: (database) => runAll(database, [...labelSets, ...pods, ...services]) },
  '02-flows': { up: (database) => runAll(database, flows) },
  '03-peer-identity': { up: (database) => runAll(database, peerIdentity) },
  '04-edges': { up: (database) => runAll(database, edges) },
  '05-audit-verdicts': { up: (database) => runAll(database, auditVerdicts) },
  '06-audited-policies': { up: (database) => runAll(database, auditedPolicies) },
  '07-quick-look-ups': { up: (database) => runAll(database, quickLookUps) },
  '08-long-offenders': { up: (database) => runAll(database, longOffenders) },
  '09-edges-by-batch': { up: (database) => runAll(database, edgesByBatch) },
  '10-agents': { up: (database) => runAll(database, agentSchema) },
  '11-scale': { up: (database) => runAll(database, scaleMigration) },
  '12-activity': { up: (database) => runAll(database, activityRollupMigration) },
  '13-activity-start': { up: (database) => runAll(database, activityStartMigration) },
  '14-node-requests': { up: (database) => runAll(database, nodeRequestSchema) },
  '15-signals': { up: (database) => runAll(database, signalsMigration) },
  '16-incidents': { up: (database) => runAll(database, incidentsMigration) },
  '17-memory': { up: (database) => runAll(database, memoryMigration) },
  '18-coverage': { up: (database) => runAll(database, coverageMigration) },
  '19-namespaces': { up: (database) => runAll(database, namespacesMigration) },
  '20-policy-watch': { up: (database) => runAll(database, policyWatchMigration) },
}

async function runAll(database: Kysely<unknown>, statements: readonly string[]): Promise<void> {
  for (const statement of statements) await sql.raw(statement).execute(database)
}

/** Label sets are stored once, because millions of flows share them and they outlive the pods. */
const labelSets = [
  `create table label_sets (
    labels_id integer generated always as identity primary key,
    labels_hash uuid not null unique,
    labels jsonb not null
  )`,
]

/**
 * `pods` has one row per pod instance. `pod_addresses` duplicates the fields of an address lookup, so that one row answers
 * it. `allowed_until` is infinity for a running pod, and its index skips the many pods that ended before a flow.
 * `last_seen` is not indexed, so that each report is a HOT update.
 */
const pods = [
  `create table pods (
    pod_id bigint generated always as identity primary key,
    pod_key text collate "C" not null unique,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text collate "C",
    addresses text[] not null,
    node_name text,
    started_at timestamptz,
    is_host_network boolean,
    workload_kind text,
    workload_name text,
    identity text,
    selector_labels jsonb,
    labels_id integer,
    end_id integer,
    record jsonb,
    content_hash text not null,
    first_seen timestamptz not null,
    last_seen timestamptz not null,
    is_dead boolean not null default false,
    died_at timestamptz,
    death_reason text,
    allowed_until timestamptz not null default 'infinity'
  ) with (fillfactor = 85)`,
  'create index pods_by_name on pods (namespace, name, started_at)',
  'create index pods_by_bare_name on pods (name)',
  'create index pods_by_uid on pods (uid)',
  'create index pods_by_node on pods (node_name) where not is_dead',
  'create index pods_dead on pods (allowed_until) where is_dead',
  `create table pod_addresses (
    address text collate "C" not null,
    pod_id bigint not null references pods on delete cascade,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text collate "C",
    workload_kind text,
    workload_name text,
    labels_id integer,
    end_id integer,
    is_host_network boolean not null,
    is_dead boolean not null default false,
    started_at timestamptz,
    held_from timestamptz,
    last_seen timestamptz not null,
    died_at timestamptz,
    death_reason text,
    allowed_until timestamptz not null default 'infinity',
    primary key (pod_id, address)
  ) with (fillfactor = 85)`,
  'create index pod_addresses_by_address on pod_addresses (address, allowed_until)',
  'create table node_addresses (address text collate "C" primary key, last_seen timestamptz not null)',
]

const services = [
  `create table services (
    service_id bigint generated always as identity primary key,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text collate "C",
    selector jsonb,
    labels_id integer,
    selector_id integer,
    end_id integer,
    record jsonb,
    content_hash text not null,
    created_at timestamptz,
    first_seen timestamptz not null,
    last_seen timestamptz not null,
    deleted_at timestamptz
  )`,
  'create index services_by_name on services (namespace, name)',
  `create table service_addresses (
    address text collate "C" not null,
    service_id bigint not null references services on delete cascade,
    address_kind text not null,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text collate "C",
    is_dead boolean not null default false,
    created_at timestamptz,
    held_from timestamptz not null,
    last_seen timestamptz not null,
    died_at timestamptz,
    primary key (service_id, address)
  )`,
  'create index service_addresses_by_address on service_addresses (address, is_dead)',
  `create table node_ports (
    protocol text collate "C" not null,
    port integer not null,
    service_id bigint not null references services on delete cascade,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text collate "C",
    is_dead boolean not null default false,
    created_at timestamptz,
    last_seen timestamptz not null,
    died_at timestamptz,
    primary key (service_id, protocol, port)
  )`,
  'create index node_ports_by_port on node_ports (port, protocol, is_dead)',
]

/**
 * `peer_range` classifies an address without an owner. `is_repeated` marks a row that several batches wrote, which lets a
 * batch count its new rows.
 */
const flows = [
  `create table flows (
    day date not null,
    flow_key uuid not null,
    flow_id uuid not null,
    first_seen timestamptz not null,
    last_seen timestamptz not null,
    hits bigint not null,
    pod_namespace text collate "C",
    pod_name text collate "C" not null,
    pod_uid text collate "C",
    pod_ip text collate "C",
    direction text not null,
    protocol text not null,
    own_port integer,
    peer_ip text collate "C",
    peer_port integer,
    decision text not null,
    peer_range text not null,
    is_repeated boolean not null default false,
    primary key (day, flow_key)
  ) partition by range (day)`,
  'create index flows_by_time on flows (first_seen desc, flow_id desc)',
  'create index flows_by_pod on flows (pod_name, first_seen desc)',
  `create table ingest_batches (
    batch_key text primary key,
    answer jsonb not null,
    stored_at timestamptz not null
  )`,
  'create index ingest_batches_by_time on ingest_batches (stored_at)',
]

/** All new columns are nullable and stay null in existing rows, whose peers were never resolved at the time. */
const peerIdentity = [
  `alter table flows
    add column pod_workload_kind text,
    add column pod_workload_name text,
    add column pod_labels_id integer,
    add column peer_kind text,
    add column peer_namespace text collate "C",
    add column peer_name text collate "C",
    add column peer_uid text collate "C",
    add column peer_workload_kind text,
    add column peer_workload_name text,
    add column peer_resolved_at timestamptz,
    add column peer_labels_id integer,
    add column peer_outcome text,
    add column rejected_reason text,
    add column rejected_kind text,
    add column rejected_namespace text,
    add column rejected_name text`,
  'create index flows_without_peer on flows (first_seen desc, flow_id desc) where peer_kind is null',
]

/**
 * An edge has one row per day, with hits by hour. Ingest appends to the unindexed `edge_deltas`, and a job aggregates
 * them. `peer_end` 1, 2 and 3 mean the internet, private networks and unattributed.
 */
const edges = [
  `create table edge_ends (
    end_id integer generated always as identity primary key,
    end_hash uuid not null unique,
    kind text not null,
    namespace text,
    workload_kind text,
    workload_name text,
    name text
  )`,
  `insert into edge_ends (end_hash, kind) values
    ('00000000-0000-0000-0000-000000000001', 'internet'),
    ('00000000-0000-0000-0000-000000000002', 'private-network'),
    ('00000000-0000-0000-0000-000000000003', 'unattributed')`,
  'alter table flows add column pod_end integer, add column peer_end integer',
  `create table edge_deltas (
    day date not null,
    hour smallint not null,
    pod_end integer,
    pod_namespace text,
    pod_name text,
    peer_end integer not null,
    is_ingress boolean not null,
    protocol text not null,
    port integer not null,
    decision text not null,
    hits bigint not null,
    first_seen timestamptz not null,
    last_seen timestamptz not null
  )`,
  `create table edges (
    day date not null,
    from_end integer not null,
    to_end integer not null,
    is_ingress boolean not null,
    protocol text collate "C" not null,
    port integer not null,
    decision text collate "C" not null,
    hits_by_hour bigint[] not null,
    first_seen timestamptz not null,
    last_seen timestamptz not null,
    primary key (day, from_end, to_end, protocol, port, decision, is_ingress)
  ) with (fillfactor = 80)`,
]

/** A policy's audit verdict for a flow. A cluster-scoped policy has an empty namespace. */
const auditVerdicts = [
  `create table audit_verdicts (
    id bigint generated always as identity primary key,
    policy_uid text not null,
    policy_namespace text collate "C" not null,
    policy_name text collate "C" not null,
    direction text not null check (direction in ('Ingress', 'Egress')),
    src_namespace text,
    src_pod text,
    dst_namespace text,
    dst_pod text,
    dst_port integer not null,
    protocol text not null,
    reason text,
    observed_at timestamptz not null,
    verdict text not null default 'WouldDeny' check (verdict in ('Allow', 'WouldDeny'))
  )`,
  'create index audit_verdicts_by_time on audit_verdicts (observed_at desc, id desc)',
  'create index audit_verdicts_by_verdict on audit_verdicts (verdict, observed_at desc)',
  'create index audit_verdicts_by_policy on audit_verdicts (policy_namespace, policy_name, observed_at desc)',
]

/**
 * `audit_queue` holds flows awaiting evaluation, and is written only while audited policies exist. `scope` marks flows
 * that earlier policy generations have evaluated.
 */
const auditedPolicies = [
  `create table audit_objects (
    kind text collate "C" not null,
    namespace text collate "C" not null,
    name text collate "C" not null,
    uid text not null,
    semantics text not null,
    manifest jsonb not null,
    generation bigint not null,
    updated_at timestamptz not null,
    primary key (kind, namespace, name)
  )`,
  `create table audit_state (
    is_only boolean primary key default true check (is_only),
    generation bigint not null default 0,
    backfill_from bigint
  )`,
  'insert into audit_state default values',
  `create table audit_queue (
    queue_id bigint generated always as identity primary key,
    day date not null,
    flow_key uuid not null,
    scope bigint not null default 0
  )`,
  'create index audit_queue_by_flow on audit_queue (day, flow_key)',
  `create table audit_sets (
    semantics text primary key,
    evaluated bigint not null,
    allowed bigint not null,
    would_deny bigint not null,
    unknown bigint not null,
    dropped bigint not null,
    judged_at timestamptz
  )`,
  `create table audit_counters (
    kind text collate "C" not null,
    namespace text collate "C" not null,
    name text collate "C" not null,
    evaluated bigint not null,
    allowed bigint not null,
    would_deny bigint not null,
    primary key (kind, namespace, name)
  )`,
  `create table audit_offenders (
    kind text collate "C" not null,
    namespace text collate "C" not null,
    name text collate "C" not null,
    peer text collate "C" not null,
    flows bigint not null,
    last_seen timestamptz not null,
    primary key (kind, namespace, name, peer)
  )`,
]

/**
 * Hash indexes for ingest's per-row lookups: the recording pod by name, and the running pod by address. The expression
 * must match `fullNameSql`.
 */
const quickLookUps = [
  `create index pods_by_full_name on pods using hash ((namespace || E'\\x1f' || name))`,
  'create index pod_addresses_living on pod_addresses using hash (address) where not is_dead',
]

/** Keys `audit_offenders` by a hash, because a peer's namespace, kind and name can exceed the size limit of an index entry. */
const longOffenders = [
  'alter table audit_offenders add column peer_hash uuid',
  `update audit_offenders set peer_hash = left(encode(sha256(convert_to(peer, 'UTF8')), 'hex'), 32)::uuid`,
  'alter table audit_offenders drop constraint audit_offenders_pkey',
  'alter table audit_offenders alter column peer_hash set not null',
  'alter table audit_offenders add primary key (kind, namespace, name, peer_hash)',
]
