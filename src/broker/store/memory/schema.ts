/** Migrations: the long memory, the workloads that the controller reports, and what the record covers. */
import { markUntimedLossSql } from './node-gaps'

/** Nothing is known about capture before the last report that an earlier version stored. `since` is null in a new database. */
export const markMemoryStartSql =
  'insert into memory_state (since) select greatest(max(last_seen), (select max(last_report) from agents)) from pods on conflict do nothing'

export const memoryMigration: readonly string[] = [
  `create table workloads (
    namespace text collate "C", kind text collate "C", name text collate "C", record jsonb not null,
    primary key (namespace, kind, name)
  )`,
  'create table remembered_flows (like flows including defaults, backend_labels_id integer, primary key (flow_key))',
  'create index remembered_flows_by_namespace on remembered_flows (pod_namespace)',
  'create index remembered_flows_by_peer_namespace on remembered_flows (peer_namespace)',
  `create table workload_runs (
    namespace text collate "C", kind text collate "C", name text collate "C",
    captured tstzmultirange not null, uncaptured tstzmultirange not null,
    primary key (namespace, kind, name)
  ) with (fillfactor = 70)`,
  `create table uncaptured_pods (
    pod_id bigint primary key references pods on delete cascade, first_seen timestamptz not null, last_seen timestamptz not null
  )`,
  `create table memory_state (
    is_only boolean primary key default true check (is_only),
    since timestamptz, sampled_at timestamptz, sampled_pod_id bigint
  )`,
  markMemoryStartSql,
]

export const coverageMigration: readonly string[] = [
  'create table node_gaps (node text collate "C" not null, reason text not null, since timestamptz not null, until timestamptz)',
  'create index node_gaps_by_node on node_gaps (node)',
  `create table workload_starts (
    namespace text collate "C", kind text collate "C", name text collate "C",
    last_start timestamptz not null, rollouts timestamptz[] not null, primary key (namespace, kind, name)
  )`,
  markUntimedLossSql,
]

export const namespacesMigration: readonly string[] = [
  `create table namespaces (
    name text collate "C" primary key, labels jsonb not null, first_seen timestamptz not null, deleted_at timestamptz
  )`,
]
