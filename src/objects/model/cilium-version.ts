/** The modeled Cilium releases, and the table of differences between them. */

export const ciliumVersions = ['1.16', '1.17', '1.18', '1.19', '1.20'] as const

export type CiliumVersion = (typeof ciliumVersions)[number]

export const defaultCiliumVersion: CiliumVersion = '1.18'

/** The first release with each capability. */
export const ciliumCapabilities = {
  // Changes to the policy language
  emptyRuleRejected: '1.17',
  networkPolicyEndPort: '1.17',
  toServicesWithPorts: '1.17',
  toServicesWithSelector: '1.17',
  cidrGroupSelector: '1.17',
  cidrExceptIdentities: '1.17',
  serviceAccountAlwaysInIdentity: '1.18',
  topologyLabelsFiltered: '1.18',
  localClusterOption: '1.18',
  localClusterByDefault: '1.19',
  requiresRemoved: '1.19',
  multiLabelFqdnWildcard: '1.19',
  hostDnsRules: '1.19',
  vrrpAndIgmp: '1.19',
  cidrSetChecksFamily: '1.19',
  kafkaAndL7ProtoRemoved: '1.20',
  tunnelProtocols: '1.20',
  clusterMeshEntity: '1.20',
  namedPortsPerPeer: '1.20',
  clusterNetworkPolicy: '1.20',
  cidrMatchesPods: '1.20',

  // Changes to the policy maps
  policyMapV2: '1.17',
  policyStatsMap: '1.17',
  redirectCoversAllow: '1.18',
  policyPrecedence: '1.19',
  policyCookie: '1.19',
  aggregateIdentities: '1.20',

  // Changes to the load balancer
  serviceProtocols: '1.17',
  serviceNodeLabel: '1.17',
  serviceTypeAnnotation: '1.17',
  algorithmAnnotation: '1.17',
  sourceRangesPolicy: '1.17',
  sourceRangesForAllTypes: '1.17',
  loadBalancerIpMode: '1.17',
  dsrFlag: '1.17',
  serviceNodeSelector: '1.18',
  nonServingBackendsKept: '1.18',
  topologyPerFrontend: '1.18',
  caseSensitiveAlgorithm: '1.18',
  backendTextWithoutPort: '1.18',
  proxyDelegation: '1.18',
  annotatedClusterIpMaglev: '1.18',
  dsrInConntrack: '1.18',
  wildcardFrontends: '1.19',
  hybridDsrFlag: '1.19',
  affinityAndRangesAlwaysOn: '1.19',
  ipv6ServiceLoopback: '1.19',
  externalIpSourceRanges: '1.20',
  preferSameNodeAndZone: '1.20',
  sliceWeights: '1.20',
  nodePortRangeReserved: '1.20',

  // Changes to routing and NAT
  ipcacheFlags: '1.17',
  proportionalSnatPorts: '1.17',
  natNeedsCtField: '1.17',
  natIcmpUnreachable: '1.17',
  egressNodeSelector: '1.17',
  ipcacheV2: '1.18',
  podCidrsInIpcache: '1.18',
  parentIfindex: '1.18',
  tunnelInsideIpsec: '1.18',
  egressGatewayAtNic: '1.18',
  ipv6EgressGateway: '1.18',
  multipleEgressGateways: '1.18',
  natIcmpTimeExceeded: '1.18',
  natIcmpv6Outbound: '1.18',
  natIcmpv6Inbound: '1.19',
  egressMapV2: '1.20',
} as const satisfies Readonly<Record<string, CiliumVersion>>

export type CiliumCapability = keyof typeof ciliumCapabilities

export function ciliumSupports(version: CiliumVersion, capability: CiliumCapability): boolean {
  return ciliumVersions.indexOf(version) >= ciliumVersions.indexOf(ciliumCapabilities[capability])
}
