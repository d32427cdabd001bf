/**
 * One type for the cluster-wide policies of policy.networking.k8s.io: AdminNetworkPolicy, BaselineAdminNetworkPolicy and
 * ClusterNetworkPolicy. EKS has a ClusterNetworkPolicy of its own, in which Deny wins within a priority.
 */
import type { PortRange } from '#base/port-range'
import type { Prefix } from '#base/prefix'
import type { Meta } from './meta'
import type { LabelSelector } from './selector'
import type { Protocol } from './service'

/** The kind in references and messages, which distinguishes it from the standard ClusterNetworkPolicy. */
export const eksClusterPolicyKind = 'ClusterNetworkPolicy.networking.k8s.aws'
export const eksClusterPolicyVersion = 'networking.k8s.aws/v1alpha1'

export type TierPolicyKind =
  'AdminNetworkPolicy' | 'BaselineAdminNetworkPolicy' | 'ClusterNetworkPolicy' | typeof eksClusterPolicyKind

export type PolicyTier = 'admin' | 'baseline'

export type TierPolicy = {
  readonly kind: TierPolicyKind
  readonly meta: Meta
  readonly tier: PolicyTier
  /** A lower priority takes precedence. BaselineAdminNetworkPolicy has none and uses 0. */
  readonly priority: number
  readonly subject: NamespacedPods
  readonly ingress: readonly TierRule[]
  readonly egress: readonly TierRule[]
}

/** Pods selected by namespace and pod labels. Host-network pods match only as a peer on EKS. */
export type NamespacedPods = {
  readonly kind: 'pods'
  readonly path: string
  readonly namespaceSelector: LabelSelector
  readonly podSelector: LabelSelector
}

/** ClusterNetworkPolicy's `Accept` maps to `allow`. */
export type TierAction = 'allow' | 'deny' | 'pass'

/** Within a policy of a standard kind, the first matching rule decides. */
export type TierRule = {
  readonly path: string
  readonly name?: string
  readonly action: TierAction
  readonly peers: readonly TierPeer[]
  /** When absent, every port and protocol matches. */
  readonly ports?: readonly TierPort[]
}

export type TierPeer =
  | NamespacedPods
  | { readonly kind: 'nodes'; readonly path: string; readonly selector: LabelSelector }
  | { readonly kind: 'networks'; readonly path: string; readonly cidrs: readonly Prefix[] }
  | { readonly kind: 'domainNames'; readonly path: string; readonly names: readonly string[] }
  /** A peer with an invalid selector, whose matches are unknown. */
  | { readonly kind: 'unreadable'; readonly path: string }
  /** A peer from an unknown API version. Such a rule fails closed. */
  | { readonly kind: 'unknown'; readonly path: string; readonly fields: readonly string[] }

export type TierPort =
  | { readonly kind: 'range'; readonly path: string; readonly protocol: Protocol; readonly range: PortRange }
  | { readonly kind: 'named'; readonly path: string; readonly name: string }
