/** A small open cluster under a network plugin of the test's choice, for `--enforce` and `policy isolate`. */
import { readdirSync } from 'node:fs'
import { loadAll } from 'js-yaml'
import type { ClusterSketch } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

function agent(name: string, image: string, args: readonly string[] = [], containerName = name): string {
  const container = JSON.stringify({ name: containerName, image, args })
  return `---
apiVersion: v1
kind: Pod
metadata: {namespace: kube-system, name: ${name}-a, uid: ${name}, labels: {k8s-app: ${name}}, ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: ${name}, controller: true}]}
spec: {nodeName: a, hostNetwork: true, containers: [${container}]}
status: {phase: Running, podIP: 192.168.7.1, conditions: [{type: Ready, status: 'True'}]}
`
}

export const calico = (version = '3.32.1'): string => agent('calico-node', `calico/node:v${version}`)

export const cilium = (settings = '', version = '1.18.2', name = 'cilium'): string =>
  `${agent(name, `quay.io/cilium/cilium:v${version}`, [], 'cilium-agent')}---
{apiVersion: v1, kind: ConfigMap, metadata: {namespace: kube-system, name: cilium-config}, data: {${settings}}}
`

export const eks = (version = '1.3.1'): string =>
  agent('aws-eks-nodeagent', `amazon/aws-network-policy-agent:v${version}-eksbuild.1`, ['--enable-network-policy=true'])

export const ovn = agent('ovnkube-node', 'ghcr.io/ovn-kubernetes/ovn-kubernetes/ovn-kube-ubuntu:release-1.1')
export const kubeRouter = agent('kube-router', 'cloudnativelabs/kube-router:v2.10.0')

/** The plugin for each kind that `--enforce` writes. */
export const pluginsByKind = [
  { plugin: 'Calico', objects: calico(), type: 'policy.networking.k8s.io/v1alpha2 ClusterNetworkPolicy' },
  { plugin: 'EKS', objects: eks(), type: 'networking.k8s.aws/v1alpha1 ClusterNetworkPolicy' },
  { plugin: 'OVN-Kubernetes', objects: ovn, type: 'policy.networking.k8s.io/v1alpha1 AdminNetworkPolicy' },
  { plugin: 'Cilium', objects: cilium(), type: 'cilium.io/v2 CiliumClusterwideNetworkPolicy' },
] as const

export const allowAll = (namespace: string): string => `---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: ${namespace}, name: allow-all}
spec: {podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}], egress: [{}]}
`

export const denySketch: ClusterSketch = {
  workloads: ['dev/tool', 'dev/tests', 'payments/api', 'payments/db', 'shop/web'],
  calls: [
    ['shop/web', 'payments/api', 8080],
    ['payments/api', 'payments/db', 5432],
  ],
}

export function denyCluster(objects = calico(), more: Partial<ClusterSketch> = {}) {
  const cluster = statedCluster({ ...denySketch, ...more, objects })
  const denyFiles = (directory = 'policies'): string[] =>
    readdirSync(cluster.path(directory)).filter((name) => name.startsWith('never-'))
  const denyText = (): string =>
    denyFiles()
      .map((name) => `---\n${cluster.read(`policies/${name}`)}`)
      .join('')
  return {
    ...cluster,
    denyFiles,
    denyText,
    denyPolicies: () => loadAll(denyText()),
    /** The files of the directory, which a refusal must leave as they were. */
    listFiles: () => readdirSync(cluster.path('policies'), { recursive: true }),
  }
}
