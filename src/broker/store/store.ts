/** The store interface, implemented over both the embedded database and PostgreSQL. */

import type { Failure } from '#base/failure'
import type { FlowFilter } from '#flows/filter'
import type { BadRow, IncomingFlow, StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { IpOwnerResult, IpOwnershipPeriod, Workload } from '#flows/ip-owner'
import type { PodUpsert, ServiceUpsert, StoredPod, StoredService } from '#flows/stored-owner'
import type { Edge } from '#wire/edge-record'
import type { StoredVerdict } from '#wire/verdict-record'
import type { AgentStore } from './agents/agent-store'
import type { NodeRequestStore } from './agents/node-requests'
import type { AuditJobResult, AuditJobSettings, AuditStore } from './audit/audit-store'
import type { Volume } from './engines/volume'
import type { JobResult } from './job-lock'
import type { MemoryStore } from './memory/memory-store'
import type { PolicyWatchStore } from './memory/policy-watch-store'
import type { StorageUse } from './read-storage'
import type { SuspectReads } from './reads/suspect-store'
import type { TrafficReads } from './reads/traffic-store'

export type { JobResult } from './job-lock'

export type Store = {
  readonly engine: 'embedded' | 'postgres'
  /** Messages to log at startup, such as a durability warning or a directory that was moved aside. */
  readonly notices: readonly string[]
  readonly ingest: (batch: FlowBatch) => Promise<IngestResult>
  /** Returns undefined if nothing was stored, because the pod has no name or no address. */
  readonly putPod: (post: PodUpsert, now: Instant) => Promise<StoredPod | undefined>
  /** The same for many pods, with few statements for those that are new. */
  readonly putPods: (posts: readonly PodUpsert[], now: Instant) => Promise<void>
  /** Returns the number of pods marked as terminated. */
  readonly markDead: (mark: PodTermination, now: Instant) => Promise<number>
  readonly putService: (post: ServiceUpsert, now: Instant) => Promise<StoredService | undefined>
  readonly putServices: (posts: readonly ServiceUpsert[], now: Instant) => Promise<void>
  /** Returns the number of Services deleted. */
  readonly deleteService: (target: ServiceTarget, now: Instant) => Promise<number>
  /** Sorted by first seen and then ID, newest first. */
  readonly flows: (filter: FlowFilter, page: PageRequest) => Promise<Page<StoredFlow>>
  /** Streams all matching rows in the order of `flows`. */
  readonly streamFlows: (filter: FlowFilter) => AsyncIterable<readonly StoredFlow[]>
  /** Streams flows in any order. PostgreSQL adds up those that policies cannot distinguish. */
  readonly streamConnections: (filter: FlowFilter) => AsyncIterable<readonly StoredFlow[]>
  /** The same on every database, and each sum names its pods. A page can be empty. */
  readonly streamSums: (filter: FlowFilter) => AsyncIterable<readonly StoredFlow[]>
  readonly streamFlowsOfSums: (filter: FlowFilter, ids: readonly string[]) => AsyncIterable<readonly StoredFlow[]>
  /** Sorted by namespace and name, with the newest instance first. */
  readonly pods: (query: PodQuery, page: PageRequest) => Promise<Page<StoredPod>>
  readonly streamPods: (query: PodQuery) => AsyncIterable<readonly StoredPod[]>
  /** Returns the newest instance, preferring a running pod. Without a namespace, searches all of them. */
  readonly podByName: (name: string, namespace?: string) => Promise<StoredPod | undefined>
  /** The number of nodes with running pods, and the IP families in use. */
  readonly extent: () => Promise<ClusterNodesAndFamilies>
  /** Every namespace with a pod, a Service or an edge, sorted. */
  readonly namespaces: () => Promise<readonly string[]>
  readonly podByUid: (uid: string) => Promise<StoredPod | undefined>
  /** When each of these pods ended, by UID. Running and unknown pods are left out. */
  readonly podDeaths: (uids: readonly string[]) => Promise<ReadonlyMap<string, Instant>>
  /** Returns the pod that owned the address at `at`, or without a time, the running or most recent owner. */
  readonly podAt: (address: string, at?: Instant) => Promise<StoredPod | undefined>
  /** Returns the pod or Service that owned the address, with the reason. */
  readonly holderAt: (address: string, at: Instant, target?: PortTarget) => Promise<IpOwnerResult>
  /** The owners of an address, newest first. */
  readonly ownershipHistory: (address: string, page: PageRequest) => Promise<Page<IpOwnershipPeriod>>
  /** Sorted by namespace and name. Deleted Services are included only on request. */
  readonly services: (query: ServiceQuery, page: PageRequest) => Promise<Page<StoredService>>
  readonly streamServices: (query: ServiceQuery) => AsyncIterable<readonly StoredService[]>
  readonly serviceByAddress: (address: string) => Promise<StoredService | undefined>
  readonly serviceByName: (namespace: string, name: string) => Promise<StoredService | undefined>
  /** Reads the hourly rollup, which a background job maintains. */
  readonly edges: (query: EdgeQuery, page: PageRequest) => Promise<Page<Edge>>
  /** Newest first. */
  readonly verdicts: (query: VerdictQuery, limit: number) => Promise<readonly StoredVerdict[]>
  /** Edges of running workloads that were last seen before the query's range. */
  readonly olderEdges: (query: EdgeQuery) => Promise<number>
  readonly traffic: TrafficReads
  readonly suspects: SuspectReads
  readonly policyWatch: PolicyWatchStore
  readonly audit: AuditStore
  readonly agents: AgentStore
  readonly memory: MemoryStore
  readonly nodeRequests: NodeRequestStore
  readonly passes: StoreJobs
  /** Subscribes to live events from every broker on the database. Resolves with a function that unsubscribes. */
  readonly listen: (onEvent: (event: StoreEvent) => void | Promise<void>) => Promise<() => Promise<void>>
  /** Never throws. `waitMillis` is the timeout, and defaults to 500. */
  readonly health: (waitMillis?: number) => Promise<StoreHealth>
  /** Why flows cannot be stored, if they cannot. Never throws. */
  readonly writeProblem: () => Promise<string | undefined>
  readonly storage: (now: Instant, flowDays: number) => Promise<StorageUse>
  /** The space on the embedded database's volume. It needs no statement. */
  readonly space: Volume['space']
  /** Passes the lines of a consistent backup to `write`. Run one at a time. */
  readonly backup: (write: (line: string) => Promise<void>) => Promise<void>
  readonly poolGauges: () => { readonly idle: number; readonly waiting: number; readonly max: number }
  /** Resolves when the database has failed permanently and this process can store nothing more. */
  readonly lost: Promise<Failure>
  readonly close: () => Promise<void>
}

export type FlowBatch = {
  readonly rows: readonly IncomingFlow[]
  /** A repeated key with the same rows returns the first response and stores nothing. With different rows, it is rejected. */
  readonly idempotencyKey?: string
  readonly now: Instant
  readonly limits?: Partial<IngestLimits>
}

export type IngestLimits = {
  /** Rows further than this in the future are rejected. Defaults to 300. */
  readonly futureSeconds: number
  /** Rows older than this are rejected. Defaults to 14 days. */
  readonly pastSeconds: number
}

export type IngestResult = {
  /** The number of new rows. */
  readonly stored: number
  /** The number of observations merged into an existing row. */
  readonly merged: number
  readonly bad: readonly BadRow[]
  readonly isReplay: boolean
}

/** Identifies the pod to mark as terminated. A blank name matches nothing, and `address`, if given, must be the pod's. */
export type PodTermination = {
  readonly name: string
  readonly namespace?: string
  readonly uid?: string
  readonly address?: string
}

export type ServiceTarget = { readonly namespace: string; readonly name: string; readonly uid?: string }

/** A connection's destination port, which is needed to recognize a node port. */
export type PortTarget = { readonly protocol: string; readonly port: number }

/** For access control: only objects in these namespaces. */
type Visibility = { readonly visibleNamespaces?: readonly string[] | undefined }

export type PodQuery = Visibility & {
  readonly namespace?: string
  readonly name?: string
  readonly nodeName?: string
  /** Pods that have or had one of these IPs. */
  readonly addresses?: readonly string[]
  /** When absent, both running and terminated pods match. */
  readonly isDead?: boolean
  readonly workload?: Workload
}

export type ClusterNodesAndFamilies = { readonly nodes: number; readonly families: readonly ('ipv4' | 'ipv6')[] }

export type ServiceQuery = Visibility & {
  readonly namespace?: string
  readonly name?: string
  readonly withDeleted?: boolean
}

export type EdgeQuery = {
  readonly since: Instant
  readonly until: Instant
  /** Selects edges with an end in one of these namespaces. */
  readonly namespaces?: readonly string[]
  /** The namespaces that the caller may read. An edge needs an end in one of them too. */
  readonly visibleNamespaces?: readonly string[] | undefined
  readonly decision?: string
}

export type VerdictQuery = {
  readonly policyName?: string
  /** An empty string selects cluster-scoped policies. */
  readonly policyNamespace?: string
  readonly verdict?: 'Allow' | 'WouldDeny'
  readonly direction?: 'Ingress' | 'Egress'
}

/** An opaque position at which the next page starts. */
export type Cursor = string

export type PageRequest = { readonly limit: number; readonly cursor?: Cursor }

export type Page<Row> = { readonly rows: readonly Row[]; readonly next?: Cursor }

/** New and updated flows. `missed` counts those skipped under load, and is infinite if unknown. */
export type StoreEvent = { readonly kind: 'flows'; readonly flows: readonly StoredFlow[]; readonly missed: number }

export type StoreHealth = { readonly reachable: boolean; readonly schemaReady: boolean }

export type StoreJobs = {
  readonly lateResolve: (
    now: Instant,
    settings: { readonly windowSeconds: number; readonly chunkRows?: number },
  ) => Promise<JobResult<{ readonly examined: number; readonly resolved: number; readonly merged: number }>>
  readonly reviewOwners: () => Promise<JobResult<{ readonly changes: number }>>
  /** Refreshes the daily traffic summary that the map reads, for each changed day that has more than `minRows` flows. */
  readonly sumTraffic: (now: Instant, minRows?: number) => Promise<JobResult<{ readonly days: number }>>
  readonly sweepStale: (
    now: Instant,
    settings: { readonly staleSeconds: number },
  ) => Promise<JobResult<{ readonly died: number }>>
  readonly retain: (
    now: Instant,
    settings: RetentionSettings,
  ) => Promise<
    JobResult<{ readonly droppedDays: readonly string[]; readonly carriedFlows: number; readonly deletedPods: number }>
  >
  /** Stores when each workload ran and was captured, for `memoryDays`. */
  readonly sampleRuns: (now: Instant, memoryDays: number) => Promise<JobResult<{ readonly changed: number }>>
  readonly foldEdges: (now: Instant) => Promise<JobResult<{ readonly folded: number }>>
  /** Creates the partitions for today and the next days. */
  readonly ensurePartitions: (now: Instant) => Promise<JobResult<{ readonly made: number }>>
  /** Needed only by the embedded database, which has no autovacuum. */
  readonly vacuum: () => Promise<JobResult<{ readonly vacuumed: boolean }>>
  readonly vacuumQueues: () => Promise<JobResult<{ readonly vacuumed: boolean }>>
  /** Evaluates each queued flow once against the audit-mode policies. */
  readonly audit: (now: Instant, settings: AuditJobSettings) => Promise<JobResult<AuditJobResult>>
}

export type RetentionSettings = {
  /** Zero keeps flows forever. */
  readonly flowDays: number
  /** Deletes terminated pods that were last seen longer ago than this. Zero keeps them forever. */
  readonly podDays: number
  /** Zero or absent keeps audit verdicts forever. */
  readonly verdictDays?: number
  /** Zero or absent keeps remembered connections forever. */
  readonly memoryDays?: number
  readonly batchRows?: number
}
