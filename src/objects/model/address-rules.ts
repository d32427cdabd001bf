/** The table of what a platform does to an address before a policy sees it. Each `evidence` names its source and version. */

import { type CiliumVersion, ciliumVersions } from './cilium-version'
import type { NetworkComponent } from './platforms'
import type { Service } from './service'

export const metadataServer = { address: '169.254.169.254', port: 80 } as const

/** The names that Google Cloud resolves to the metadata address. */
export const metadataNames: readonly string[] = ['metadata.google.internal', 'metadata.goog']

/** The address that the platform gives a name in every cluster. */
export function fixedAddressOf(name: string): string | undefined {
  return metadataNames.includes(name.toLowerCase().replace(/\.$/, '')) ? metadataServer.address : undefined
}

/** An agent adds each address to a device of its node. Cilium gives it the identity `host` or `world`, by version and settings. */
export const nodeAgentAddresses = [
  {
    title: 'the EKS Pod Identity Agent',
    addresses: ['169.254.170.23', 'fd00:ec2::23'],
    evidence:
      'issue 34387 of cilium/cilium has host under 1.14, and issue 35989 has host under 1.15 and world under 1.16',
  },
] as const

/**
 * No node translates the host name of a load balancer, or its address with `ipMode: Proxy` (KEP-1860). The call leaves the
 * cluster, and returns from an address that the load balancer chooses. Docker Desktop publishes `localhost`, which is the pod itself.
 */
export function untranslatedAddressesOf({ loadBalancerIngress }: Service): readonly string[] {
  return loadBalancerIngress
    .flatMap(({ ip, ipMode, hostname }) => [hostname, ipMode === 'Proxy' ? ip : undefined])
    .flatMap((address) => (address && address !== 'localhost' ? address : []))
}

/** Without an `address`, the proxy listens on that of its node. A flag can change the port. */
export type MetadataProxy = {
  readonly name: string
  readonly address?: string
  readonly port: number
  readonly evidence: string
}

/** Each adds a DNAT rule to the node. Cilium applies its policies earlier, and sees the metadata address. */
export const metadataProxies: readonly MetadataProxy[] = [
  {
    name: 'gke-metadata-server',
    address: '169.254.169.252',
    port: 988,
    evidence: 'the page on Workload Identity in the documentation of GKE, for 1.21 and later',
  },
  { name: 'kube2iam', port: 8181, evidence: 'iptables/iptables.go of jtblin/kube2iam, 0c7b5505' },
  { name: 'kiam', port: 8181, evidence: 'deploy/agent.yaml of uswitch/kiam, 019a1d96' },
  {
    name: 'nmi',
    address: '127.0.0.1',
    port: 2579,
    evidence: 'pkg/nmi/iptables of Azure/aad-pod-identity, 02cf72bd, and its manifests of 1.6.2, which drop --host-ip',
  },
]

/** Only its name shows what a workload on the host network is, so a proxy makes a verdict unknown, and never decides it. */
export function metadataProxyNamed(workload: string): MetadataProxy | undefined {
  return metadataProxies.find(({ name }) => `-${workload}-`.includes(`-${name}-`))
}

/** In an IPv6 cluster of EKS, each pod has a second interface for IPv4 egress, which no policy filters. */
export const unfilteredIpv4Egress = {
  agent: 'aws-node' satisfies NetworkComponent,
  policyAgent: 'aws-policy-agent' satisfies NetworkComponent,
  flagOn: 'enable-ipv6',
  flagOff: 'enable-v4-egress',
  variable: 'ENABLE_V4_EGRESS',
  /** One address of 169.254.172.0/22, from which that interface gets its own. */
  source: '169.254.172.2',
  evidence: 'the README of aws-network-policy-agent 1.4.1, and amazon-vpc-cni-k8s b52188387',
} as const

/**
 * What each Service proxy does with an address of a Service. The packet models follow the rules that the proxy writes,
 * so they also have what depends on its settings, such as the masquerading of an external call to a ClusterIP.
 */
type ServiceProxy = {
  readonly title: string
  /** Whether a process on a node reaches a node port at a loopback address. With `by-setting`, the proxy's rules decide. */
  readonly loopbackNodePorts: 'by-setting' | 'never'
  /** From this version, it translates a load balancer's address and an external IP also where kube-proxy runs. */
  readonly precedesKubeProxyFrom?: CiliumVersion
  readonly evidence: string
}

export const serviceProxies = {
  iptables: {
    title: 'kube-proxy in iptables mode',
    loopbackNodePorts: 'by-setting',
    evidence: 'localhostNodePorts in pkg/proxy/iptables/proxier.go of Kubernetes 1.34',
  },
  nftables: {
    title: 'kube-proxy in nftables mode',
    loopbackNodePorts: 'by-setting',
    evidence: 'pkg/proxy/nftables/proxier.go of Kubernetes 1.34 has none. Pull request 138427 adds them behind a gate.',
  },
  ipvs: {
    title: 'kube-proxy in IPVS mode',
    loopbackNodePorts: 'never',
    evidence: 'pull request 101023 of Kubernetes, for 1.22 and later',
  },
  cilium: {
    title: 'Cilium',
    loopbackNodePorts: 'by-setting',
    precedesKubeProxyFrom: '1.19',
    evidence: 'bpf/bpf_sock.c, and convertService in pkg/loadbalancer/reflectors/conversions.go of Cilium, 018279f0',
  },
} as const satisfies Record<string, ServiceProxy>

/** Whether Cilium translates a load balancer's address and an external IP before a policy applies, although kube-proxy runs. */
export function precedesKubeProxy(version: CiliumVersion): boolean {
  return ciliumVersions.indexOf(version) >= ciliumVersions.indexOf(serviceProxies.cilium.precedesKubeProxyFrom)
}
