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
