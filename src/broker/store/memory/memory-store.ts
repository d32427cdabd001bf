/** The part of the store that knows workloads: their selectors, when they ran, and their connections after retention. */
import type { Directory, KnownNamespace, KnownWorkload, OpenOutage, RememberedPod } from '#flows/directory'
import type { FlowFilter } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import type { Instant } from '#flows/instant'
import type { ReportedNamespace } from '#wire/namespace-record'

export type MemoryStore = {
  /** Replaces all workloads. */
  readonly putWorkloads: (workloads: readonly KnownWorkload[]) => Promise<void>
  readonly workloads: () => Promise<readonly KnownWorkload[]>
  /** Takes all namespaces of the cluster, and marks the others as deleted. */
  readonly putNamespaces: (namespaces: readonly ReportedNamespace[], now: Instant) => Promise<void>
  readonly namespaces: () => Promise<readonly KnownNamespace[]>
  /** Undefined until an agent has reported a pod. */
  readonly history: () => Promise<Directory['history']>
  /** The agents that retention has removed for their silence, and that have not returned. */
  readonly forgottenAgents: () => Promise<readonly OpenOutage[]>
  /** The nodes on which pods of these namespaces have run. */
  readonly nodesOf: (namespaces: readonly string[]) => Promise<readonly string[]>
  /** The connections that retention has removed from the flows, in any order. */
  readonly streamFlows: (filter: FlowFilter) => AsyncIterable<readonly StoredFlow[]>
  /** The pods that those connections name. */
  readonly pods: (filter: FlowFilter) => Promise<readonly RememberedPod[]>
}
