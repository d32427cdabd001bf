/** The differences between the cluster-wide policy kinds: actions, limits and field names. */
import { eksClusterPolicyKind, type TierAction, type TierPolicyKind } from '#objects/model/tier-policy'

export type TierPolicySchema = {
  readonly actions: ReadonlyMap<string, TierAction>
  readonly maxRules: number
  readonly maxPeers: number
  readonly maxPorts: number
  /** The names of the rule field that holds ports in this API version. The older name is still accepted. */
  readonly portFields: readonly ['ports'] | readonly ['protocols', 'ports']
  /** True when pods can be selected without a namespaceSelector. */
  readonly hasOptionalNamespaces: boolean
}

const v1alpha1: TierPolicySchema = {
  actions: new Map([
    ['Allow', 'allow'],
    ['Deny', 'deny'],
    ['Pass', 'pass'],
  ]),
  maxRules: 100,
  maxPeers: 100,
  maxPorts: 100,
  portFields: ['ports'],
  hasOptionalNamespaces: false,
}

const clusterPolicyActions: TierPolicySchema['actions'] = new Map([
  ['Accept', 'allow'],
  ['Deny', 'deny'],
  ['Pass', 'pass'],
])

export const tierPolicySchemas: Readonly<Record<TierPolicyKind, TierPolicySchema>> = {
  AdminNetworkPolicy: v1alpha1,
  BaselineAdminNetworkPolicy: {
    ...v1alpha1,
    actions: new Map([
      ['Allow', 'allow'],
      ['Deny', 'deny'],
    ]),
  },
  ClusterNetworkPolicy: {
    actions: clusterPolicyActions,
    maxRules: 25,
    maxPeers: 25,
    maxPorts: 25,
    portFields: ['protocols', 'ports'],
    hasOptionalNamespaces: true,
  },
  // aws/amazon-network-policy-controller-k8s at ecc7e6a, api/v1alpha1/clusternetworkpolicy_types.go
  [eksClusterPolicyKind]: { ...v1alpha1, actions: clusterPolicyActions },
}
