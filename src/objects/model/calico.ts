/** The types of Calico's objects (projectcalico.org/v3 and crd.projectcalico.org/v1). */

import type { Family } from '#base/ip'
import type { PortRange } from '#base/port-range'
import type { Prefix } from '#base/prefix'
import type { CalicoSelector } from './calico-selector'
import type { Meta } from './meta'
import type { NetworkPolicy } from './network-policy'
import type { NamedPort } from './pod'
import { eksClusterPolicyKind, eksClusterPolicyVersion } from './tier-policy'

/** Calico's API groups. The first has the stored CRD objects, and needs no Calico API server. */
export const calicoGroups = ['crd.projectcalico.org', 'projectcalico.org'] as const

/** The kind in references and messages, which distinguishes it from the Kubernetes NetworkPolicy. */
export const calicoNetworkPolicyKind = 'NetworkPolicy.projectcalico.org'

/** The kind that references to an object use. */
export function referenceKind(kind: string, apiVersion: string): string {
  if (kind === 'ClusterNetworkPolicy' && apiVersion === eksClusterPolicyVersion) return eksClusterPolicyKind
  const isCalico = calicoGroups.some((group) => apiVersion.startsWith(`${group}/`))
  return isCalico && kind === 'NetworkPolicy' ? calicoNetworkPolicyKind : kind
}

/** Labels and label prefixes that Calico adds to endpoints. */
export const calicoLabels = {
  namespace: 'projectcalico.org/namespace',
  account: 'projectcalico.org/serviceaccount',
  orchestrator: 'projectcalico.org/orchestrator',
  name: 'projectcalico.org/name',
  namespacePrefix: 'pcns.',
  accountPrefix: 'pcsa.',
} as const

/** A port range or a port name. */
export type CalicoPort = PortRange | string

/** The `source` or `destination` of a rule. */
export type CalicoEntity = {
  readonly path: string
  readonly nets: readonly Prefix[]
  readonly notNets: readonly Prefix[]
  readonly selector: CalicoSelector | undefined
  readonly notSelector: CalicoSelector | undefined
  readonly namespaceSelector: CalicoSelector | undefined
  readonly accountNames: readonly string[]
  readonly accountSelector: CalicoSelector | undefined
  readonly service: { readonly name: string; readonly namespace: string | undefined } | undefined
  readonly ports: readonly CalicoPort[]
  readonly notPorts: readonly CalicoPort[]
}

export type CalicoIcmp = { readonly type: number; readonly code: number | undefined }

/** One rule of a Calico policy. Protocols are stored as IP protocol numbers. */
export type CalicoRule = {
  readonly path: string
  readonly action: 'Allow' | 'Deny' | 'Log' | 'Pass'
  readonly family: Family | undefined
  readonly protocol: number | undefined
  readonly notProtocol: number | undefined
  readonly icmp: CalicoIcmp | undefined
  readonly notIcmp: CalicoIcmp | undefined
  readonly hasHttp: boolean
  readonly source: CalicoEntity
  readonly destination: CalicoEntity
}

export type CalicoPolicy = {
  readonly meta: Meta
  readonly group: string
  /** It is undefined for the default tier. */
  readonly tier: string | undefined
  readonly order: number | undefined
  readonly selector: CalicoSelector | undefined
  readonly namespaceSelector: CalicoSelector | undefined
  readonly accountSelector: CalicoSelector | undefined
  readonly directions: readonly ('ingress' | 'egress')[]
  readonly ingress: readonly CalicoRule[]
  readonly egress: readonly CalicoRule[]
  /** `doNotTrack` and `preDNAT` policies apply only to host endpoints, before all others. */
  readonly stage: 'doNotTrack' | 'preDNAT' | 'filter'
  readonly appliesOnForward: boolean
  /** The label keys that its selectors read, with Calico's prefixes for namespaces and service accounts. */
  readonly labelKeys: readonly string[]
}

/** A staged policy. `key` identifies the enforced policy that it would replace. Without `policy`, it would delete that policy. */
export type StagedPolicy = { readonly kind: 'staged'; readonly meta: Meta; readonly key: string } & (
  | { readonly api: 'calico'; readonly policy: CalicoPolicy | undefined }
  | { readonly api: 'kubernetes'; readonly policy: NetworkPolicy | undefined }
)

export type HostEndpoint = {
  readonly kind: 'host'
  readonly meta: Meta
  readonly node: string
  readonly interfaceName: string | undefined
  /** The host endpoint's `expectedIPs`. */
  readonly nets: readonly Prefix[]
  readonly profiles: readonly string[]
  readonly ports: readonly NamedPort[]
}

export type FailsafePort = { readonly protocol: string; readonly port: number; readonly net: Prefix | undefined }

export type CalicoObject =
  | StagedPolicy
  | HostEndpoint
  | { readonly kind: 'set'; readonly meta: Meta; readonly nets: readonly Prefix[] }
  | { readonly kind: 'tier'; readonly meta: Meta; readonly order: number | undefined; readonly passes: boolean }
  /** `minor` is 32 for Calico 3.32. `group` is the API group that served the object. */
  | { readonly kind: 'version'; readonly meta: Meta; readonly group: string; readonly minor: number | undefined }
  | {
      readonly kind: 'felix'
      readonly meta: Meta
      readonly failsafe: Readonly<Record<'ingress' | 'egress', readonly FailsafePort[] | undefined>>
      readonly natOutgoingExclusions: string | undefined
    }
