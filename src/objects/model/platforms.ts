/** The table of distributions and network plugins. `source` names the upstream file or page that a row follows. */

/** The containers that Portolan recognizes, by container name, image or arguments. */
export const components = {
  'kube-proxy': { containers: ['kube-proxy'] },
  'kube-apiserver': { containers: ['kube-apiserver'] },
  'node-local-dns': { containers: ['node-cache'], image: 'dns-node-cache' },
  'kube-dns': { containers: [], image: 'k8s-dns-kube-dns' },
  cilium: { containers: ['cilium-agent'] },
  calico: { containers: ['calico-node'] },
  flannel: { containers: ['kube-flannel'] },
  kindnet: { containers: ['kindnet-cni'] },
  'kube-router': { containers: ['kube-router'] },
  antrea: { containers: ['antrea-agent'] },
  ovn: { containers: ['ovnkube-node', 'ovnkube-controller'] },
  'aws-node': {
    containers: ['aws-node'],
    flagVariables: [
      ['enforcing-mode', 'NETWORK_POLICY_ENFORCING_MODE'],
      ['enable-ipv6', 'ENABLE_IPv6'],
      ['enable-v4-egress', 'ENABLE_V4_EGRESS'],
      ['pod-security-group-mode', 'POD_SECURITY_GROUP_ENFORCING_MODE'],
    ],
  },
  'aws-policy-agent': { containers: ['aws-eks-nodeagent'], image: 'aws-network-policy-agent' },
  'azure-cns': { containers: ['cns-container'] },
  'azure-npm': { containers: ['azure-npm'] },
  'kube-network-policies': { containers: ['kube-network-policies'] },
  'aws-load-balancer-controller': { containers: [], image: 'aws-load-balancer-controller' },
  'azure-probe-proxy': { containers: ['health-probe-proxy'] },
  'kube-vip': { containers: ['kube-vip'], image: 'kube-vip:', flagVariables: [['services', 'svc_enable']] },
  traefik: { containers: ['traefik'], image: '/traefik:', argument: /^--providers\.kubernetes/i },
  'ingress-nginx': { containers: [], program: '/nginx-ingress-controller', argument: /^--controller-class=/ },
  'ingress-controller': { containers: [], argument: /^--?ingress[-.]class(?:-name)?=/ },
  'metallb-speaker': { containers: [], image: 'metallb/speaker' },
} as const satisfies Record<string, ComponentRow>

export type ComponentRow = {
  readonly containers: readonly string[]
  readonly image?: string
  /** The first word of its command. */
  readonly program?: string
  /** One of its arguments. */
  readonly argument?: RegExp
  /** The environment variables that are read as flags. */
  readonly flagVariables?: readonly (readonly [flag: string, variable: string])[]
}

export type NetworkComponent = keyof typeof components

/** The Node properties that identify a platform. One match is enough. `version`, `provider` and `os` are substrings. */
export type NodeSignature = {
  readonly labels?: readonly string[]
  readonly annotations?: readonly string[]
  readonly version?: string
  readonly provider?: string
  readonly os?: string
}

export type DistributionRow = {
  readonly title: string
  readonly marks: NodeSignature
  /** Its Cilium enforces rules for DNS names only with the add-on Advanced Container Networking Services. */
  readonly needsAcnsForNames?: true
  /** An annotation of the API server's pod that also identifies the distribution. */
  readonly podAnnotation?: string
  /** The Node annotation that has the server's arguments as a JSON array. */
  readonly argsAnnotation?: string
  /** The default settings of a kube-proxy that runs inside the distribution's own process. */
  readonly builtInProxy?: { readonly podCidr: string }
  /** A policy controller inside the distribution's own process, and the server flag that turns it off. */
  readonly builtInPolicy?: { readonly offFlag: string; readonly agent: NetworkComponent }
  /** Nodes with the label enforce policies without an agent pod, but only if the ConfigMap sets `key` to true. */
  readonly managedPolicy?: {
    readonly title: string
    readonly label: readonly [key: string, value: string]
    readonly configMap: string
    readonly key: string
    readonly agent: NetworkComponent
  }
  /** The distribution's own build of Cilium, by the name of its DaemonSet, and the kinds that it lacks. */
  readonly managedCilium?: {
    readonly name: string
    readonly lacksKinds: readonly string[]
    /** No source shows that it honors `endPort` as the same upstream release does. */
    readonly isEndPortUnconfirmed?: true
  }
  /** The network plugin can run outside a pod. */
  readonly hasBuiltInPlugin?: boolean
  /** How to enable policy enforcement, if the distribution's own pod network ignores policies by default. */
  readonly enablePolicy?: string
  readonly enableDns?: string
  /** The `namespace/name` of the DNS Service and ConfigMap, if they differ from kubeadm's. `port` is that of its pods. */
  readonly dns?: { readonly service: string; readonly configMap: string; readonly port?: number }
  /** A resolver on each node that the kubelet gives to pods. Without `label`, no object shows whether it is enabled. */
  readonly nodeResolver?: {
    readonly title: string
    /** A number is the position in the Service range. */
    readonly address: string | number
    readonly label?: readonly [key: string, value: string]
  }
  /** kube-proxy's default mode, for a distribution whose ConfigMap has a generated name and cannot be requested. */
  readonly proxyMode?: 'nftables'
  readonly proxyConfig?: { readonly configMap: string; readonly key: string }
  /** Set if the control plane reaches only pods that have an address of the node network. Nodes with the label can have routes. */
  readonly hasNoRouteToOverlay?: { readonly exceptLabel: readonly [key: string, value: string] }
  /** Set if the load balancer health-checks `/` on ports with an HTTP `appProtocol`. If `sharedBy` runs, it answers instead of the pods. */
  readonly probe?: { readonly pathAnnotation: string; readonly sharedBy: NetworkComponent }
  /** A NetworkPolicy that selects this namespace allows the host network of every node. */
  readonly hostNetworkNamespace?: string
  /** Describes what can block traffic on this platform without appearing in any object, such as a cloud firewall. */
  readonly outside?: string
  readonly source: string
}

/** The first match wins, so kubeadm comes after the distributions that use it. */
export const distributions: readonly DistributionRow[] = [
  {
    title: 'k3s',
    marks: { version: '+k3s', annotations: ['k3s.io/node-args'] },
    argsAnnotation: 'k3s.io/node-args',
    builtInProxy: { podCidr: '10.42.0.0/16' },
    builtInPolicy: { offFlag: 'disable-network-policy', agent: 'kube-router' },
    hasBuiltInPlugin: true,
    enableDns: 'remove --disable=coredns from the k3s servers',
    source: 'k3s-io/k3s pkg/nodeconfig/nodeconfig.go, docs.k3s.io/networking/networking-services',
  },
  {
    title: 'RKE2',
    marks: { version: '+rke2', annotations: ['rke2.io/node-args'] },
    argsAnnotation: 'rke2.io/node-args',
    dns: { service: 'kube-system/rke2-coredns-rke2-coredns', configMap: 'kube-system/rke2-coredns-rke2-coredns' },
    source: 'rancher/rke2-docs docs/networking/networking_services.md',
  },
  {
    title: 'MicroK8s',
    marks: { labels: ['microk8s.io/cluster'] },
    builtInProxy: { podCidr: '10.1.0.0/16' },
    hasBuiltInPlugin: true,
    enableDns: 'run microk8s enable dns',
    source: 'canonical/microk8s microk8s-resources/default-args',
  },
  {
    title: 'Talos',
    marks: { os: 'Talos' },
    proxyMode: 'nftables',
    source: 'docs.siderolabs.com/kubernetes-guides/cni/flannel, k8stemplates/kube-proxy.go of Talos 1.14',
  },
  {
    title: 'EKS',
    marks: { version: '-eks-', labels: ['eks.amazonaws.com/nodegroup', 'eks.amazonaws.com/compute-type'] },
    proxyConfig: { configMap: 'kube-system/kube-proxy-config', key: 'config' },
    managedPolicy: {
      title: 'EKS Auto Mode',
      label: ['eks.amazonaws.com/compute-type', 'auto'],
      configMap: 'kube-system/amazon-vpc-cni',
      key: 'enable-network-policy-controller',
      agent: 'aws-policy-agent',
    },
    nodeResolver: {
      title: 'the CoreDNS of EKS Auto Mode',
      address: 10,
      label: ['eks.amazonaws.com/compute-type', 'auto'],
    },
    hasNoRouteToOverlay: { exceptLabel: ['eks.amazonaws.com/compute-type', 'hybrid'] },
    outside: 'security groups and network ACLs, including the rule from the control plane to webhook ports',
    source:
      'the kube-proxy DaemonSet that EKS installs, auto-net-pol.adoc of the EKS user guide, projectcalico/calico issue 3818',
  },
  {
    title: 'GKE',
    marks: { version: '-gke.', labels: ['cloud.google.com/gke-nodepool'] },
    hasBuiltInPlugin: true,
    managedCilium: { name: 'anetd', lacksKinds: ['CiliumNetworkPolicy'], isEndPortUnconfirmed: true },
    nodeResolver: { title: 'Cloud DNS', address: '169.254.169.254' },
    enablePolicy: 'enable network policy for the cluster, or use Dataplane V2',
    outside: 'VPC firewall rules. By default, a private control plane reaches only ports 443 and 10250 of a webhook',
    source: 'cloud.google.com/service-mesh/docs/private-cluster-open-port',
  },
  {
    title: 'AKS',
    needsAcnsForNames: true,
    marks: { labels: ['kubernetes.azure.com/cluster'] },
    hasBuiltInPlugin: true,
    enablePolicy: 'run az aks update with --network-policy',
    nodeResolver: {
      title: 'LocalDNS',
      address: '169.254.10.11',
      label: ['kubernetes.azure.com/localdns-state', 'enabled'],
    },
    probe: {
      pathAnnotation: 'service.beta.kubernetes.io/azure-load-balancer-health-probe-request-path',
      sharedBy: 'azure-probe-proxy',
    },
    outside: 'network security groups and route tables of the node subnet',
    source: 'kubernetes-sigs/cloud-provider-azure pkg/provider/azure_loadbalancer_healthprobe.go',
  },
  {
    title: 'OpenShift',
    marks: { labels: ['node.openshift.io/os_id'] },
    dns: { service: 'openshift-dns/dns-default', configMap: 'openshift-dns/dns-default', port: 5353 },
    hostNetworkNamespace: 'openshift-host-network',
    outside: 'EgressFirewall and Route objects, and the firewall between nodes',
    source: 'openshift/cluster-dns-operator README.md, useNamespaceAddrSet in OVN-Kubernetes',
  },
  {
    title: 'kind',
    marks: { provider: 'kind://' },
    outside: 'extraPortMappings, without which node ports may not be reachable from the host',
    source: 'kubernetes-sigs/kind pkg/build/nodeimage/const_cni.go',
  },
  {
    title: 'minikube',
    marks: { labels: ['minikube.k8s.io/name'] },
    hasBuiltInPlugin: true,
    enablePolicy: 'create the cluster with minikube start --cni calico',
    source: 'kubernetes/minikube site/content/en/docs/handbook/network_policy.md',
  },
  {
    title: 'Docker Desktop',
    marks: { os: 'Docker Desktop' },
    hasBuiltInPlugin: true,
    enablePolicy: 'test policies in a cluster that enforces them, such as kind or k3s',
    source: 'docker/roadmap issue 888',
  },
  {
    title: 'kubeadm',
    marks: { annotations: ['kubeadm.alpha.kubernetes.io/cri-socket'] },
    podAnnotation: 'kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint',
    dns: { service: 'kube-system/kube-dns', configMap: 'kube-system/coredns' },
    proxyConfig: { configMap: 'kube-system/kube-proxy', key: 'config.conf' },
    source: 'the static pod manifests that kubeadm writes',
  },
]

export type PluginRow = {
  readonly title: string
  /** The components that must all be present for the plugin to be recognized. */
  readonly agents: readonly NetworkComponent[]
  /** Node properties that identify the plugin if the input has no plugin pods at all. */
  readonly marks?: NodeSignature
  /** ConfigMaps whose `net-conf.json` has the pod network. */
  readonly configMaps?: readonly string[]
  /** Pods get addresses from the subnets of the nodes. */
  readonly sharesNodeSubnet?: boolean
  /** The plugin can implement Services without kube-proxy. */
  readonly canReplaceProxy?: boolean
  /** The Node annotation with the address that other nodes send pod traffic to, and how to change it. */
  readonly peerAddress?: { readonly annotation: string; readonly fix: string }
  /** How the Nodes publish the address from which a node sends through the plugin's tunnel. */
  readonly tunnelSource?: 'flannel' | 'calico'
  /** How to make the plugin masquerade traffic that leaves the cluster, which it does by default. */
  readonly enableMasquerade?: string
  /** The traffic that the network between nodes must allow for the plugin's default configuration. */
  readonly transport?: string
  /** How to enable policy enforcement, if the plugin ignores policies by default. */
  readonly enablePolicy?: string
  readonly source: string
}

const flannelNetwork = {
  peerAddress: {
    annotation: 'flannel.alpha.coreos.com/public-ip',
    fix: 'select an interface that all nodes reach with --iface (k3s: --flannel-iface, or --flannel-external-ip across networks)',
  },
  tunnelSource: 'flannel',
  enableMasquerade: 'run flanneld with --ip-masq, and restart it on this node to restore its rules',
  transport: 'VXLAN on UDP 8472',
} as const

/** The network plugins in order of precedence. A plugin is skipped if an earlier match shares one of its components. */
export const plugins: readonly PluginRow[] = [
  {
    title: 'Cilium',
    agents: ['cilium'],
    canReplaceProxy: true,
    transport: 'VXLAN on UDP 8472',
    source: 'cilium/cilium install/kubernetes/cilium',
  },
  {
    title: 'Canal',
    agents: ['calico', 'flannel'],
    configMaps: ['canal-config', 'rke2-canal-config'],
    ...flannelNetwork,
    source: 'projectcalico/calico manifests/canal.yaml',
  },
  {
    title: 'Calico',
    agents: ['calico'],
    marks: { annotations: ['projectcalico.org/IPv4Address'] },
    peerAddress: {
      annotation: 'projectcalico.org/IPv4Address',
      fix: 'set IP_AUTODETECTION_METHOD to kubernetes-internal-ip (operator: nodeAddressAutodetectionV4)',
    },
    tunnelSource: 'calico',
    enableMasquerade: 'set natOutgoing: true in the IPPool, or route the pod range back to the nodes',
    canReplaceProxy: true,
    transport: 'BGP on TCP 179 and IP-in-IP, or VXLAN on UDP 4789',
    source: 'projectcalico/calico manifests/calico.yaml',
  },
  {
    title: 'Flannel',
    agents: ['flannel'],
    marks: { annotations: ['flannel.alpha.coreos.com/backend-type'] },
    configMaps: ['kube-flannel-cfg'],
    ...flannelNetwork,
    enablePolicy: 'add a policy agent, such as kube-network-policies (netpol.enabled in the Flannel chart) or Canal',
    source: 'flannel-io/flannel Documentation/kube-flannel.yml, Documentation/netpol.md',
  },
  {
    title: 'kindnet',
    agents: ['kindnet'],
    enablePolicy: 'use kind 0.24 or later',
    source: 'kubernetes-sigs/kind pkg/build/nodeimage/const_cni.go',
  },
  {
    title: 'kube-router',
    agents: ['kube-router'],
    canReplaceProxy: true,
    transport: 'BGP on TCP 179 and IP-in-IP',
    enablePolicy: 'start kube-router with --run-firewall=true',
    source: 'cloudnativelabs/kube-router daemonset/kubeadm-kuberouter.yaml',
  },
  {
    title: 'Antrea',
    agents: ['antrea'],
    canReplaceProxy: true,
    transport: 'Geneve on UDP 6081',
    source: 'antrea-io/antrea build/yamls/antrea.yml, docs/network-requirements.md',
  },
  {
    title: 'OVN-Kubernetes',
    agents: ['ovn'],
    marks: { annotations: ['k8s.ovn.org/node-subnets'] },
    canReplaceProxy: true,
    transport: 'Geneve on UDP 6081',
    source: 'the ovnkube-node DaemonSet of OVN-Kubernetes and of OpenShift',
  },
  {
    title: 'AWS VPC CNI',
    agents: ['aws-node'],
    sharesNodeSubnet: true,
    enablePolicy: 'set enableNetworkPolicy to true in the configuration of the VPC CNI add-on',
    source: 'aws/amazon-vpc-cni-k8s config/master/aws-k8s-cni.yaml',
  },
  {
    title: 'Azure CNI',
    agents: ['azure-cns'],
    sharesNodeSubnet: true,
    enablePolicy: 'run az aks update with --network-policy',
    source: 'Azure/azure-container-networking cns/azure-cns.yaml',
  },
]

export const fargateLabel = ['eks.amazonaws.com/compute-type', 'fargate'] as const
export const windowsLabel = ['kubernetes.io/os', 'windows'] as const
export const virtualNodeLabel = ['type', 'virtual-kubelet'] as const

/** EKS sets it on a pod that has its own security groups. */
export const podEniAnnotation = 'vpc.amazonaws.com/pod-eni'

/** Nodes with one of these labels, such as virtual and Windows nodes, do not run the usual agent pods. */
export const agentlessNodeLabels: readonly (readonly [key: string, value: string])[] = [
  windowsLabel,
  virtualNodeLabel,
  fargateLabel,
  ['eks.amazonaws.com/compute-type', 'auto'],
]

/** kubeadm's names come first in these lists, because most distributions use them. */
export const dnsLocations = distributions.flatMap(({ dns }) => dns ?? []).reverse()
export const proxyConfigLocations = distributions.flatMap(({ proxyConfig }) => proxyConfig ?? []).reverse()
export const policyConfigLocations = [
  ...distributions.flatMap(({ managedPolicy }) => managedPolicy ?? []),
  { configMap: 'kube-system/antrea-config' },
]

/** Every ConfigMap that the table names. Those of a plugin can be in any namespace. */
export const platformConfigMaps: readonly { readonly name: string; readonly namespace?: string }[] = [
  ...[...dnsLocations, ...proxyConfigLocations, ...policyConfigLocations].map(({ configMap }) => {
    const [namespace = '', name = ''] = configMap.split('/')
    return { namespace, name }
  }),
  ...plugins.flatMap(({ configMaps = [] }) => configMaps.map((name) => ({ name }))),
]
