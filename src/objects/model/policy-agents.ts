/** The table of components that enforce policies: their settings, and where they depart from the Kubernetes API. */

import type { PortRange } from '#base/port-range'
import type { NetworkComponent } from './platforms'
import { policyKindsIn } from './policy-kinds'
import { eksClusterPolicyKind } from './tier-policy'

/** Each string is the evidence for the deviation. */
export type PolicyDeviations = {
  /** Policies apply before the node's SNAT. A pod that reaches itself through a Service is therefore filtered too. */
  readonly filtersBeforeSnat?: string
  /** Egress is evaluated before DNAT. A pod selector matches a ClusterIP only if it matches the selector of its Service. */
  readonly seesClusterIps?: string
  /** A pod's egress policies also apply to its own node. */
  readonly filtersOwnNode?: string
  /** The egress policies of a pod do not apply to these ports of its own node. A flag of the agent can name another range. */
  readonly opensNodePorts?: { readonly flag: string; readonly range: PortRange; readonly evidence: string }
  /** If a policy has both types and selects both pods, a rule of either direction allows both directions. */
  readonly sharesChain?: string
  /** The `except` of one rule also closes that range for the pod's wider rules. */
  readonly sharesExcepts?: string
  /** A pod that no policy selects is closed in both directions. */
  readonly closesUnselected?: string
  /** A policy with an IPv6 block is skipped whole, so it allows and isolates nothing. */
  readonly skipsIpv6Policies?: string
  /** A peer also selects pods on the host network, and then matches their nodes. */
  readonly selectsHostPods?: string
}

/** How to recognize the netfilter rules of an agent. */
export type AgentRules = {
  /** The chains that decide for a pod or a host. A packet that visits one has been filtered by the agent. */
  readonly chain: RegExp
  /** The chains that drop the packets of a pod that the agent has not programmed. */
  readonly unknownPodChain?: RegExp
  /** Finds policies in the text of the rules, with the groups `name`, `namespace` and `kind`. */
  readonly policy: RegExp
}

/** What happens to the connections of a new pod until the agent has programmed its policies. */
export type NewPodTraffic = 'allowed' | 'dropped' | 'rejected'

/** What an agent needs in order to enforce some of its kinds. */
export type KindCondition = { readonly kinds: readonly string[] } & (
  | { readonly needs: 'cilium-setting'; readonly key: string; readonly isOnByDefault: boolean }
  /** A gate of Antrea's controller that is off by default. */
  | { readonly needs: 'antrea-gate'; readonly gate: string }
  | {
      readonly needs: 'version-from' | 'version-before'
      readonly version: readonly [major: number, minor: number, patch?: number]
    }
  /** Images before 1.0 had flags in the place of these variants. */
  | { readonly needs: 'image-variant'; readonly suffix: string }
  | { readonly needs: 'priority'; readonly max: number }
)

export type PolicyAgentRow = {
  readonly title: string
  readonly agent: NetworkComponent
  /** The kinds that some release of the agent enforces, in addition to NetworkPolicy. */
  readonly kinds?: readonly string[]
  readonly conditions?: readonly KindCondition[]
  /** The agent does not enforce if this flag is false. */
  readonly flag?: { readonly name: string; readonly byDefault: 'true' | 'false' }
  /** The agent does not enforce if one of these settings has this value, in its ConfigMap or as a flag. */
  readonly offSettings?: { readonly configMap: string; readonly values: Readonly<Record<string, string>> }
  /** The agent does not enforce if its ConfigMap exists, and this key is not exactly `true`. */
  readonly onSetting?: { readonly configMap: string; readonly key: string }
  /** The agent does not enforce if its image tag is a date (`vYYYYMMDD`) before this one. */
  readonly since?: string
  /** The agent rejects a denied connection, where the others drop it. */
  readonly rejects?: true
  readonly newPod?: NewPodTraffic
  readonly deviations?: PolicyDeviations
  /** The agent refuses allowed calls for a moment if a rule changes its position in its policy. The value is the evidence. */
  readonly namesSetsByPosition?: string
  /** In these releases, deleting a policy drops all egress of a pod whose remaining policies cover only ingress. */
  readonly dropsEgressOnDeletion?: Readonly<Record<'since' | 'fixedIn', readonly [number, number, number]>>
  /** The mode that closes a new pod. It is on if `agent` has the flag with this value. */
  readonly mode?: {
    readonly agent: NetworkComponent
    readonly flag: string
    readonly value: string
    readonly newPod: NewPodTraffic
    /** How the user turns it on, and what else it does. */
    readonly setting: string
    readonly cost: string
    readonly deviations?: PolicyDeviations
  }
  readonly rules?: AgentRules
}

const adminKinds = ['AdminNetworkPolicy', 'BaselineAdminNetworkPolicy']
const tierKinds = [...adminKinds, 'ClusterNetworkPolicy']

/** The components that enforce policies. Their facts come from the same upstream files as those of the plugin table. */
export const policyAgents: readonly PolicyAgentRow[] = [
  {
    title: 'Cilium',
    agent: 'cilium',
    kinds: ['CiliumNetworkPolicy', 'CiliumClusterwideNetworkPolicy', 'ClusterNetworkPolicy'],
    conditions: [
      { kinds: ['NetworkPolicy'], needs: 'cilium-setting', key: 'enable-k8s-networkpolicy', isOnByDefault: true },
      {
        kinds: ['CiliumNetworkPolicy'],
        needs: 'cilium-setting',
        key: 'enable-cilium-network-policy',
        isOnByDefault: true,
      },
      {
        kinds: ['CiliumClusterwideNetworkPolicy'],
        needs: 'cilium-setting',
        key: 'enable-cilium-clusterwide-network-policy',
        isOnByDefault: true,
      },
      {
        kinds: ['ClusterNetworkPolicy'],
        needs: 'cilium-setting',
        key: 'enable-k8s-cluster-network-policy',
        isOnByDefault: false,
      },
    ],
    offSettings: { configMap: 'cilium-config', values: { 'enable-policy': 'never', 'policy-audit-mode': 'true' } },
  },
  {
    title: 'Calico',
    agent: 'calico',
    kinds: [...tierKinds, ...policyKindsIn('calicoPolicies')],
    conditions: [
      { kinds: ['AdminNetworkPolicy'], needs: 'version-from', version: [3, 29] },
      { kinds: ['BaselineAdminNetworkPolicy'], needs: 'version-from', version: [3, 30] },
      // projectcalico/calico pull request 10745
      { kinds: adminKinds, needs: 'version-before', version: [3, 32] },
      { kinds: ['ClusterNetworkPolicy'], needs: 'version-from', version: [3, 32] },
    ],
    newPod: 'dropped',
    deviations: {
      filtersBeforeSnat: 'recorded with Calico 3.32.1',
      filtersOwnNode: 'recorded with Calico 3.32.1',
    },
    rules: {
      chain: /cali-(?:(?:tw|fw|th|fh|[pg][io]|pr[io])-|(?:from|to)-wl-dispatch)/,
      unknownPodChain: /-wl-dispatch/,
      policy: /\b(?<kind>\w*Policy) (?:(?<namespace>[\w-]+)\/)?(?:knp\.default\.)?(?<name>[\w.-]+) (?:in|e)gress/g,
    },
  },
  {
    title: 'Antrea',
    agent: 'antrea',
    kinds: tierKinds,
    conditions: [
      { kinds: adminKinds, needs: 'antrea-gate', gate: 'AdminNetworkPolicy' },
      { kinds: ['ClusterNetworkPolicy'], needs: 'antrea-gate', gate: 'ClusterNetworkPolicy' },
    ],
  },
  {
    title: 'OVN-Kubernetes',
    agent: 'ovn',
    kinds: adminKinds,
    conditions: [{ kinds: ['AdminNetworkPolicy'], needs: 'priority', max: 99 }],
  },
  {
    title: 'kube-network-policies',
    agent: 'kube-network-policies',
    kinds: tierKinds,
    conditions: [
      { kinds: adminKinds, needs: 'image-variant', suffix: '-npa-v1alpha1' },
      { kinds: ['ClusterNetworkPolicy'], needs: 'image-variant', suffix: '-npa-v1alpha2' },
    ],
  },
  { title: 'kindnet', agent: 'kindnet', since: '20240719', flag: { name: 'network-policy', byDefault: 'true' } },
  {
    title: 'kube-router',
    agent: 'kube-router',
    flag: { name: 'run-firewall', byDefault: 'true' },
    rejects: true,
    newPod: 'allowed',
    // The troubleshooting guide and network_policy_controller.go in 2.10.0, which added the flag
    mode: {
      agent: 'kube-router',
      flag: 'netpol-default-deny',
      value: 'true',
      newPod: 'rejected',
      setting: '--netpol-default-deny of kube-router 2.10',
      cost: 'the allowed first calls of a new pod then fail too',
    },
    namesSetsByPosition:
      'policyIndexedDestinationPodIPSetName in policy.go of kube-router 2.10.0, and recorded with it',
    deviations: {
      filtersBeforeSnat: 'the recorded rules of kube-router 2.10.0, which filter in FORWARD',
      filtersOwnNode: 'recorded with kube-router 2.10.0',
      opensNodePorts: {
        flag: 'service-node-port-range',
        range: { from: 30_000, to: 32_767 },
        evidence: 'the chain KUBE-ROUTER-INPUT, recorded with kube-router 2.10.0',
      },
      sharesChain: 'recorded with kube-router 2.10.0',
    },
    rules: {
      chain: /^KUBE-(?:POD-FW|NWPLCY)-/,
      policy: /policy name: (?<name>[\w.-]+) namespace:? (?<namespace>[\w-]+)/g,
    },
  },
  {
    title: 'the AWS network policy agent',
    agent: 'aws-policy-agent',
    kinds: [eksClusterPolicyKind],
    // Release 1.3.0 has the kind too, and is reported to be defective.
    conditions: [{ kinds: [eksClusterPolicyKind], needs: 'version-from', version: [1, 3, 1] }],
    flag: { name: 'enable-network-policy', byDefault: 'false' },
    // The controller writes the PolicyEndpoints, from which the agent takes its rules.
    onSetting: { configMap: 'amazon-vpc-cni', key: 'enable-network-policy-controller' },
    newPod: 'allowed',
    // cleanupPod in aws-network-policy-agent, and its issue 591
    dropsEgressOnDeletion: { since: [1, 3, 0], fixedIn: [1, 4, 1] },
    deviations: {
      seesClusterIps: 'pkg/resolvers/endpoints.go of amazon-network-policy-controller-k8s',
      selectsHostPods: 'pkg/resolvers/endpoints.go of amazon-network-policy-controller-k8s',
      sharesExcepts: 'pkg/fwruleprocessor of aws-network-policy-agent 1.3.1 to 1.4.1',
    },
    mode: {
      agent: 'aws-node',
      flag: 'enforcing-mode',
      value: 'strict',
      newPod: 'dropped',
      setting: 'NETWORK_POLICY_ENFORCING_MODE=strict of aws-node',
      cost: 'it also closes every pod that no policy selects',
      deviations: { closesUnselected: 'NETWORK_POLICY_ENFORCING_MODE in the README of amazon-vpc-cni-k8s 1.23' },
    },
  },
  {
    title: 'Azure Network Policy Manager',
    agent: 'azure-npm',
    deviations: { skipsIpv6Policies: 'ipBlockRule and syncAddAndUpdateNetPol of Azure/azure-container-networking' },
  },
]
