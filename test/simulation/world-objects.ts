/** Renders the Kubernetes objects that a made-up cluster has on one day. */

import { enrollmentOf } from './mesh'
import {
  addressesOn,
  apiServer,
  type Call,
  existsOn,
  idOf,
  namespaceLabelsOf,
  nodes,
  type Platform,
  podOf,
  serviceAddressOf,
  templateLabelsOf,
  timeOf,
  type Workload,
  type World,
} from './world'

const nodeAddresses = ['192.168.10.11', ...nodes.addresses]
const running = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }

/** With `hasDenyRules`, the network plugin has a release that enforces a cluster-wide kind, if there is one. */
export function objectsOf(world: World, day: number, hasDenyRules = false): object[] {
  const present = world.workloads.filter((workload) => existsOn(workload, day))
  return [
    ...Object.keys(world.namespaces).map((name) => namespaceOf(world, name)),
    ...nodesOf(world.platform),
    ...((hasDenyRules && upgradedPlugins[world.platform]) || pluginObjects[world.platform]).flat(),
    ...apiServerObjectsAt(addressesOn(world.hosts.find(({ id }) => id === apiServer.id) ?? apiServer, day)),
    ...present.flatMap((workload) => [...manifestsOf(world, workload, day), ...podsOf(world, workload, day)]),
  ]
}

export function printObjects(items: readonly object[]): string {
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
}

export function namespaceOf(world: World, name: string): object {
  const { annotations } = enrollmentOf(world, { namespace: name }) ?? {}
  return {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: namespaceLabelsOf(world, name), annotations },
  }
}

/** The objects that a repository would have for a workload. */
export function manifestsOf(world: World, workload: Workload, day: number): object[] {
  const { namespace, name, kind, selector, replicas = 1, schedule = '0 2 * * *' } = workload
  const ownerReferences = workload.controller && [
    { apiVersion: 'example.com/v1', kind: 'Store', name: workload.controller, controller: true },
  ]
  const metadata = { namespace, name, ownerReferences, creationTimestamp: timeOf(workload.firstDay ?? -60) }
  const template = { metadata: { labels: templateLabelsOf(workload, day) }, spec: podSpecOf(world, workload) }
  if (kind === 'Pod') return []
  if (kind === 'CronJob')
    return [{ apiVersion: 'batch/v1', kind, metadata, spec: { schedule, jobTemplate: { spec: { template } } } }]
  return [
    { apiVersion: 'apps/v1', kind, metadata, spec: { replicas, selector: { matchLabels: selector }, template } },
    ...(workload.port === undefined ? [] : [serviceOf(workload)]),
    ...(workload.entrance === 'webhook' ? [webhookOf(workload)] : []),
  ]
}

function serviceOf(workload: Workload): object {
  const { namespace, name, selector, port, servicePort = port, entrance } = workload
  const ports = (port === 53 ? ['UDP', 'TCP'] : ['TCP']).map((protocol) => ({
    name: protocol.toLowerCase(),
    port: servicePort,
    targetPort: port,
    protocol,
  }))
  const exposure = entrance === 'load-balancer' && { type: 'LoadBalancer', externalTrafficPolicy: 'Local' }
  const spec = { clusterIP: serviceAddressOf(workload), selector, ports, ...exposure }
  return { apiVersion: 'v1', kind: 'Service', metadata: { namespace, name }, spec }
}

function webhookOf({ namespace, name, port, servicePort = port }: Workload): object {
  const webhook = {
    name: `${name}.${namespace}.example.com`,
    clientConfig: { service: { namespace, name, port: servicePort } },
    rules: [{ apiGroups: ['example.com'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['*'] }],
    failurePolicy: 'Fail',
  }
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: `${namespace}-${name}` },
    webhooks: [webhook],
  }
}

function podSpecOf(world: World, workload: Workload): object {
  const env = world.calls.filter(({ client }) => client === idOf(workload)).flatMap((call) => settingOf(world, call))
  const ports = workload.port === undefined ? [] : [{ name: 'main', containerPort: workload.port }]
  const probe = world.mesh && workload.port && { readinessProbe: { tcpSocket: { port: workload.port } } }
  const udp = workload.port === 53 ? [{ containerPort: 53, protocol: 'UDP' }] : []
  return {
    containers: [
      { name: 'main', image: `registry.example.com/${workload.name}`, ports: [...ports, ...udp], env, ...probe },
    ],
    ...(workload.nameserver && { dnsConfig: { nameservers: [workload.nameserver] } }),
  }
}

function settingOf(world: World, { setting, server, ports }: Call): object[] {
  const workload = world.workloads.find((one) => idOf(one) === server)
  const host = workload
    ? `${workload.name}.${workload.namespace}.svc`
    : world.hosts.find(({ id }) => id === server)?.name
  return setting && host ? [{ name: setting, value: `https://${host}:${workload?.servicePort ?? ports[0]}` }] : []
}

function podsOf(world: World, workload: Workload, day: number): object[] {
  const { namespace, kind, replicas = 1, releases = [], firstDay = -60 } = workload
  const startTime = timeOf(Math.max(firstDay, ...releases.filter((release) => release <= day)))
  const enrollment = enrollmentOf(world, workload)
  const initContainers = enrollment?.proxy && [{ name: enrollment.proxy, image: 'proxy', restartPolicy: 'Always' }]
  const annotations = enrollment && !enrollment.proxy ? { 'ambient.istio.io/redirection': 'enabled' } : undefined
  return Array.from({ length: kind === 'CronJob' ? 0 : replicas }, (_, replica) => {
    const { name, labels, address } = podOf(world, workload, day, replica)
    const owner =
      kind === 'Deployment'
        ? { kind: 'ReplicaSet', name: `${workload.name}-${labels['pod-template-hash']}` }
        : { kind, name: workload.name }
    const ownerReferences = kind === 'Pod' ? [] : [{ apiVersion: 'apps/v1', ...owner, controller: true }]
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace, name, uid: `pod-${address}`, labels, annotations, ownerReferences },
      spec: { ...podSpecOf(world, workload), initContainers, nodeName: 'node-1' },
      status: { ...running, podIP: address, startTime },
    }
  })
}

/** Every pod runs on the first node, so that policies filter all traffic of the second. */
function nodesOf(platform: Platform): object[] {
  const suffix = { eks: '-eks-113cf36', 'eks-auto': '-eks-113cf36', gke: '-gke.1200' }[platform] ?? ''
  const labels = platform === 'eks-auto' ? { 'eks.amazonaws.com/compute-type': 'auto' } : {}
  return nodeAddresses.map((address, at) => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: `node-${at + 1}`, labels },
    spec: platform.startsWith('eks') ? {} : { podCIDR: `10.${244 + at}.0.0/16` },
    status: { nodeInfo: { kubeletVersion: `v1.33.5${suffix}` }, addresses: [{ type: 'InternalIP', address }] },
  }))
}

/** A DaemonSet on the host network, with its pods. */
function agent(name: string, ...containers: object[]): object[] {
  const labels = { 'k8s-app': name }
  const template = { metadata: { labels }, spec: { hostNetwork: true, containers } }
  const metadata = { namespace: 'kube-system', name, uid: name }
  const type = { apiVersion: 'apps/v1', kind: 'DaemonSet' }
  const ownerReferences = [{ ...type, name, uid: name, controller: true }]
  const pods = nodeAddresses.map((podIP, at) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...metadata, name: `${name}-${at}`, uid: `${name}-${at}`, labels, ownerReferences },
    spec: { ...template.spec, nodeName: `node-${at + 1}` },
    status: { ...running, podIP },
  }))
  return [{ ...type, metadata, spec: { selector: { matchLabels: labels }, template } }, ...pods]
}

function configMap(name: string, data: object): object {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace: 'kube-system', name }, data }
}

const ciliumAgent = { name: 'cilium-agent', image: 'cilium/cilium:v1.18.3' }
const kubeProxy = agent('kube-proxy', { name: 'kube-proxy', image: 'registry.k8s.io/kube-proxy:v1.33.5' })
const awsNode = (version: string) =>
  agent(
    'aws-node',
    { name: 'aws-node', image: 'amazon-k8s-cni:v1.20.0' },
    {
      name: 'aws-eks-nodeagent',
      image: `aws-network-policy-agent:v${version}`,
      args: ['--enable-network-policy=true'],
    },
  )
const pluginObjects: Record<Platform, readonly object[]> = {
  aks: [kubeProxy, agent('azure-npm', { name: 'azure-npm', image: 'azure-npm:v1.6.33' })],
  calico: [kubeProxy, agent('calico-node', { name: 'calico-node', image: 'calico/node:v3.30.0' })],
  cilium: [kubeProxy, agent('cilium', ciliumAgent)],
  eks: [kubeProxy, awsNode('1.2.0')],
  'eks-auto': [configMap('amazon-vpc-cni', { 'enable-network-policy-controller': 'true' })],
  gke: [
    agent('anetd', ciliumAgent),
    configMap('cilium-config', { 'enable-fqdn-network-policy': 'true', 'kube-proxy-replacement': 'true' }),
  ],
}

const upgradedPlugins: Partial<typeof pluginObjects> = {
  calico: [kubeProxy, agent('calico-node', { name: 'calico-node', image: 'calico/node:v3.32.1' })],
  cilium: [...pluginObjects.cilium, configMap('cilium-config', {})],
  eks: [kubeProxy, awsNode('1.3.1')],
}

const apiServerObjectsAt = (addresses: readonly string[]): object[] => [
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace: 'default', name: 'kubernetes' },
    spec: { clusterIP: '10.96.0.1', ports: [{ name: 'https', port: 443, targetPort: 6443 }] },
  },
  {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: { namespace: 'default', name: 'kubernetes', labels: { 'kubernetes.io/service-name': 'kubernetes' } },
    addressType: 'IPv4',
    endpoints: addresses.map((address) => ({ addresses: [address] })),
    ports: [{ name: 'https', port: 6443 }],
  },
]
