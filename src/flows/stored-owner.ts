/** Pods and Services as the broker stores them. */
import type { Instant } from './instant'
import type { Labels, ServiceAddressKind, TerminationReason, Workload } from './ip-owner'

export type StoredPod = {
  readonly namespace: string
  readonly name: string
  readonly uid: string | null
  readonly addresses: readonly string[]
  readonly nodeName: string | null
  readonly startedAt: Instant | null
  readonly isHostNetwork: boolean | null
  readonly workload: Workload | null
  readonly identity: string | null
  readonly selectorLabels: Labels | null
  readonly stableLabels: Labels | null
  readonly record: unknown
  readonly firstSeen: Instant
  readonly lastSeen: Instant
  readonly isDead: boolean
  readonly diedAt: Instant | null
  readonly deathReason: TerminationReason | null
}

export type NodePort = { readonly protocol: string; readonly port: number }

export type StoredService = {
  readonly namespace: string
  readonly name: string
  readonly uid: string | null
  readonly addresses: readonly { readonly address: string; readonly kind: ServiceAddressKind }[]
  readonly nodePorts: readonly NodePort[]
  readonly selector: Labels | null
  readonly stableLabels: Labels | null
  readonly record: unknown
  readonly createdAt: Instant | null
  readonly firstSeen: Instant
  readonly lastSeen: Instant
  readonly deletedAt: Instant | null
}

export type PodUpsert = {
  readonly namespace: string
  readonly name: string
  readonly uid?: string | null
  /** The primary address comes first. Addresses are canonicalized, and blanks and duplicates are dropped. */
  readonly addresses: readonly string[]
  /** The node's addresses (status.hostIPs), which are needed to recognize node ports. */
  readonly hostAddresses?: readonly string[]
  readonly nodeName?: string | null
  /** status.startTime. An absent value keeps the stored one. */
  readonly startedAt?: Instant | null
  /** An absent value keeps the stored one. */
  readonly isHostNetwork?: boolean | null
  /** All of metadata.labels. The store derives the stable labels from them. */
  readonly labels?: Labels | null
  readonly workload?: Workload | null
  readonly identity?: string | null
  readonly selectorLabels?: Labels | null
  /** The compacted object, which is stored and returned unchanged. */
  readonly record?: unknown
  /** Set for a pod that has finished: the last time at which it is known to have run. */
  readonly finishedAt?: Instant
  /** When the sender saw the pod. Defaults to the arrival time, and cannot be later than that. */
  readonly seenAt?: Instant
}

export type ServiceUpsert = {
  readonly namespace: string
  readonly name: string
  readonly uid?: string | null
  /** `None`, blanks and duplicates are dropped. A Service without any address or node port is not stored. */
  readonly addresses: readonly { readonly address: string; readonly kind: Exclude<ServiceAddressKind, 'node-port'> }[]
  /**
   * True when `addresses` and `nodePorts` are complete, so that previously reported ones are released. Older controllers
   * send a dual-stack Service as one incomplete report per address.
   */
  readonly isComplete: boolean
  readonly nodePorts?: readonly NodePort[]
  readonly labels?: Labels | null
  readonly selector?: Labels | null
  readonly createdAt?: Instant | null
  readonly record?: unknown
  readonly seenAt?: Instant
}
