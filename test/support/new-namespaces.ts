/** A closed shop beside open namespaces, under a plugin that can close new namespaces too. */
import { writeFileSync } from 'node:fs'
import { expect } from 'vitest'
import type { ClusterSketch } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

const agent = (name: string, image: string, container = name) => `---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: ${name}, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: ${name}}}
  template:
    metadata: {labels: {k8s-app: ${name}}}
    spec: {hostNetwork: true, containers: [{name: ${container}, image: '${image}'}]}
`

export const plugins = {
  calico: agent('calico-node', 'calico/node:v3.32.1'),
  cilium: `${agent('cilium', 'quay.io/cilium/cilium:v1.18.2', 'cilium-agent')}---
{apiVersion: v1, kind: ConfigMap, metadata: {name: cilium-config, namespace: kube-system}, data: {enable-policy: default}}
`,
  'kube-router': agent('kube-router', 'cloudnativelabs/kube-router:v2.10.0'),
}

const dns = `---
apiVersion: v1
kind: Pod
metadata: {namespace: kube-system, name: coredns, labels: {k8s-app: kube-dns}}
spec: {nodeName: a, containers: [{name: c, image: x, ports: [{containerPort: 53, protocol: UDP}, {containerPort: 53}]}]}
status: {phase: Running, podIP: 10.244.9.53, conditions: [{type: Ready, status: 'True'}]}
---
apiVersion: v1
kind: Service
metadata: {namespace: kube-system, name: kube-dns, labels: {k8s-app: kube-dns}}
spec: {clusterIP: 10.96.0.10, selector: {k8s-app: kube-dns}, ports: [{name: udp, port: 53, protocol: UDP}, {name: tcp, port: 53}]}
`

const workloads = ['shop/web', 'shop/api', 'legacy/crm', 'legacy/db']

/** `further` are workloads, and `objects` such as the applied policies. */
export function sketchOf(plugin: keyof typeof plugins, further: readonly string[] = [], objects = ''): ClusterSketch {
  const names = new Set(['default', 'kube-system', ...[...workloads, ...further].map((id) => id.split('/')[0])])
  const namespaces = [...names].map((name) => `---\n{apiVersion: v1, kind: Namespace, metadata: {name: ${name}}}\n`)
  return {
    workloads: [...workloads, ...further],
    calls: [
      ['shop/web', 'shop/api', 8080],
      ['legacy/crm', 'legacy/db', 8080],
    ],
    objects: `${namespaces.join('')}${dns}${plugins[plugin]}---\n${objects}`,
  }
}

export async function closedShop(plugin: keyof typeof plugins) {
  const cluster = statedCluster(sketchOf(plugin))
  const { run, path } = cluster
  const from = ['--from', './cluster.yaml']
  const compile = (...words: string[]) => run('policy', 'compile', './policies', ...words)
  await compile('--close', 'shop', ...from)
  await run('policy', 'allow', 'shop/web', 'shop/api:8080', './policies', ...from)
  let applied = ''
  /** Gives the cluster the policies of the files, and these further workloads. */
  const deploy = async (...further: string[]) => {
    applied = (await run('policy', 'print', './policies')).out
    grow(...further)
  }
  const grow = (...further: string[]) => cluster.record(sketchOf(plugin, further, applied))
  await deploy()
  return {
    ...cluster,
    from,
    compile,
    deploy,
    grow,
    applied: () => applied,
    edit: (file: string, change: (text: string) => string) => writeFileSync(path(file), change(cluster.read(file))),
    turnOn: () => compile('--close', '*', ...from),
    plan: (...words: string[]) => run('policy', 'apply', './policies', '--dry-run', ...from, ...words),
    /** The exit status of `policy eval` under the applied policies. */
    evaluateApplied: async (client: string, server: string) =>
      (await run('policy', 'eval', client, server, ...from)).code,
  }
}

export const access = 'policies/portolan-access.txt'
export const files = {
  calico: 'policies/zz-new-namespaces.globalnetworkpolicy.yaml',
  cilium: 'policies/zz-new-namespaces.ciliumclusterwidenetworkpolicy.yaml',
}
export const words = ({ out, err }: { out: string; err: string }) => (out + err).replace(/\s+/g, ' ')
export const withoutLine = (start: string) => (text: string) => text.replace(new RegExp(`^${start}.*\n`, 'm'), '')

export async function closedCluster(plugin: keyof typeof files, ...further: string[]) {
  const cluster = await closedShop(plugin)
  expect(await cluster.turnOn()).toMatchObject({ code: 0 })
  await cluster.deploy(...further)
  return cluster
}
