/** The kinds of network policy that Portolan evaluates. Each is declared here once. */

import { calicoNetworkPolicyKind } from './calico'
import type { Meta } from './meta'
import { eksClusterPolicyKind } from './tier-policy'

const policyMapNames = ['networkPolicies', 'tierPolicies', 'ciliumPolicies', 'calicoPolicies', 'namePolicies'] as const
type PolicyMapName = (typeof policyMapNames)[number]

type PolicyKindRow = {
  /** The kind as a reference to the policy prints it. */
  readonly kind: string
  /** The map of `Cluster` that has the policies. */
  readonly map: PolicyMapName
  /** The review adds and removes its rules. */
  readonly isEditable?: true
}

/** With `label`, a `*` matches any characters within one label. With `labels`, a leading `*.` matches one or more labels. */
export type NameWildcard = 'label' | 'labels'

/** A platform's kind that allows DNS names, in addition to what the NetworkPolicies allow. */
export type NamePolicyKind = PolicyKindRow & {
  readonly platform: string
  readonly group: string
  readonly version: string
  readonly wildcard: NameWildcard
  /** `matches` lists only names, needs a rule, and has no port ranges. `peers` is a NetworkPolicy with one more peer field. */
  readonly form: 'matches' | 'peers'
  /** What its schema accepts as one label of a name, and the fewest labels besides a wildcard. */
  readonly label: RegExp
  readonly minLabels: number
  /** The most addresses to which the names of one policy may resolve. */
  readonly maxAddresses?: number
  /** A mesh with Istio sidecars that the platform does not support together with this kind. */
  readonly unsupportedMesh?: string
  /** The policy engines that evaluate it. Under any other, a policy of this kind is a coverage gap. */
  readonly engines: readonly string[]
  /** The key of `cilium-config` that turns it on. */
  readonly ciliumSetting?: string
  /** Names work only on the nodes with this label. */
  readonly nodeLabel?: readonly [key: string, value: string]
}

export const namePolicyKinds: readonly NamePolicyKind[] = [
  // GoogleCloudPlatform/gke-networking-api, apis/fqdnnetworkpolicy/v1alpha1/types.go
  {
    kind: 'FQDNNetworkPolicy',
    map: 'namePolicies',
    isEditable: true,
    platform: 'GKE',
    group: 'networking.gke.io',
    version: 'v1alpha1',
    wildcard: 'label',
    form: 'matches',
    label: /^[a-z\d](?:[-\w]*[a-z\d])?$/,
    minLabels: 1,
    maxAddresses: 50,
    unsupportedMesh: 'Cloud Service Mesh',
    engines: ['cilium', 'k8s'],
    ciliumSetting: 'enable-fqdn-network-policy',
  },
  // aws/amazon-network-policy-controller-k8s, api/v1alpha1/applicationnetworkpolicy_types.go
  {
    kind: 'ApplicationNetworkPolicy',
    map: 'namePolicies',
    isEditable: true,
    platform: 'EKS',
    group: 'networking.k8s.aws',
    version: 'v1alpha1',
    wildcard: 'labels',
    form: 'peers',
    label: /^\w(?:[-\w]*[a-z\d])?$/,
    minLabels: 2,
    engines: ['k8s'],
    nodeLabel: ['eks.amazonaws.com/compute-type', 'auto'],
  },
]

const policyKindTable: readonly PolicyKindRow[] = [
  { kind: 'NetworkPolicy', map: 'networkPolicies', isEditable: true },
  { kind: 'AdminNetworkPolicy', map: 'tierPolicies' },
  { kind: 'BaselineAdminNetworkPolicy', map: 'tierPolicies' },
  { kind: 'ClusterNetworkPolicy', map: 'tierPolicies' },
  { kind: eksClusterPolicyKind, map: 'tierPolicies' },
  { kind: 'CiliumNetworkPolicy', map: 'ciliumPolicies', isEditable: true },
  { kind: 'CiliumClusterwideNetworkPolicy', map: 'ciliumPolicies' },
  { kind: calicoNetworkPolicyKind, map: 'calicoPolicies' },
  { kind: 'GlobalNetworkPolicy', map: 'calicoPolicies' },
  ...namePolicyKinds,
]

export function policyKindsIn(name: PolicyMapName): readonly string[] {
  return policyKindTable.flatMap(({ kind, map }) => (map === name ? kind : []))
}

export function isEditableKind(kind: string): boolean {
  return policyKindTable.some((row) => row.kind === kind && row.isEditable === true)
}

export function findNamePolicyKind(kind: string): NamePolicyKind | undefined {
  return namePolicyKinds.find((row) => row.kind === kind)
}

type PolicyMap = ReadonlyMap<string, { readonly meta: Meta }>
type PolicyMaps = Readonly<Record<PolicyMapName, PolicyMap>>

/** The policies of every kind. */
export function policyMapsOf(cluster: PolicyMaps): readonly PolicyMap[] {
  return policyMapNames.map((name) => cluster[name])
}

export function countPolicies(cluster: PolicyMaps): number {
  return policyMapsOf(cluster).reduce((count, { size }) => count + size, 0)
}

/** The annotation of a default deny that has a copy of the decisions about its namespace. */
export const decisionsAnnotation = 'portolan.dev/decisions'
