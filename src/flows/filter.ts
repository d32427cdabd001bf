/** Flow filters. Every term must match, and a term matches when any of its conditions does. */
import type { Direction } from './flow'
import type { Instant } from './instant'
import type { PeerKind } from './ip-owner'

/** `from` is the client and `to` is the server. In an egress row, the pod is the client. */
export type FlowSide = 'from' | 'to' | 'either'

export type LabelRequirement = {
  readonly key: string
  readonly operator: 'In' | 'NotIn' | 'Exists' | 'DoesNotExist'
  readonly values: readonly string[]
}

export type FlowCondition =
  /** Matches a name prefix, as Hubble does. An empty prefix matches every pod, and no namespace matches every namespace. */
  | { readonly field: 'pod'; readonly side: FlowSide; readonly namespace?: string; readonly namePrefix: string }
  /** Matches the exact name of the pod at which the flow was recorded. */
  | { readonly field: 'reporter'; readonly namespace?: string; readonly name: string }
  | { readonly field: 'namespace'; readonly side: FlowSide; readonly namespace: string }
  | { readonly field: 'labels'; readonly side: FlowSide; readonly requirements: readonly LabelRequirement[] }
  | {
      readonly field: 'workload'
      readonly side: FlowSide
      readonly namespace?: string
      readonly kind?: string
      /** The first part of `A/NAME`, which is a namespace or the kind of a custom workload. */
      readonly namespaceOrKind?: string
      readonly name: string
    }
  | { readonly field: 'ip'; readonly side: FlowSide; readonly address: string }
  /** A CIDR such as `10.0.0.0/8`. An invalid CIDR matches nothing. */
  | { readonly field: 'cidr'; readonly side: FlowSide; readonly cidr: string }
  /** The destination port: the pod's port in an ingress row, and the peer's in an egress row. */
  | { readonly field: 'port'; readonly port: number; readonly protocol?: string }
  /** The protocol and the decision are case-insensitive. */
  | { readonly field: 'protocol'; readonly protocol: string }
  | { readonly field: 'decision'; readonly decision: string }
  | { readonly field: 'direction'; readonly direction: Direction }
  /** The name that the client resolved to the destination, or failed to resolve. */
  | { readonly field: 'dns-name'; readonly name: string }
  | { readonly field: 'peer-kind'; readonly peerKind: PeerKind | 'none' }

export type FilterTerm = { readonly anyOf: readonly FlowCondition[]; readonly isNegated?: boolean }

export type FlowFilter = {
  readonly terms: readonly FilterTerm[]
  /** Matches rows last seen at or after this time. */
  readonly since?: Instant
  /** Matches rows first seen before this time. */
  readonly until?: Instant
}

export const matchAllFlowsFilter: FlowFilter = { terms: [] }
