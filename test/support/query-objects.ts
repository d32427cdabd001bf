/** A small cluster and builders for the tests of the query layer. */
import { dump } from 'js-yaml'
import { type Analysis, analyze, type Inputs } from '#query/analyze'

export function object(apiVersion: string, kind: string, key: string, rest: object = {}, labels?: object) {
  const [name, namespace] = key.split('/').reverse()
  return { apiVersion, kind, metadata: { name, ...(namespace && { namespace }), ...(labels && { labels }) }, ...rest }
}

export function pod(key: string, ip: string, spec: object = {}) {
  const containers = [{ name: 'main', image: 'app', ports: [{ name: 'http', containerPort: 8080 }] }]
  return object(
    'v1',
    'Pod',
    key,
    {
      spec: { nodeName: ip.startsWith('10.244.2.') ? 'node-b' : 'node-a', containers, ...spec },
      status: { phase: 'Running', podIP: ip, conditions: [{ type: 'Ready', status: 'True' }] },
    },
    { app: key.split('/')[1] },
  )
}

export const networkPolicy = (key: string, spec: object) =>
  object('networking.k8s.io/v1', 'NetworkPolicy', key, { spec })
export const app = (name: string) => ({ matchLabels: { app: name } })
export const ciliumConfig = object('v1', 'ConfigMap', 'kube-system/cilium-config', {
  data: { 'kube-proxy-replacement': 'true' },
})
export const proxyConfig = (mode: string) =>
  object('v1', 'ConfigMap', 'kube-system/kube-proxy', {
    data: { 'config.conf': `mode: ${mode}\nclusterCIDR: 10.244.0.0/16\n` },
  })

export const podIps = { 'shop/web': '10.244.1.5', 'shop/api': '10.244.2.8', 'ops/probe': '10.244.2.9' }

export const base = [
  ...['node-a', 'node-b'].map((name, at) =>
    object('v1', 'Node', name, {
      spec: { podCIDR: `10.244.${at + 1}.0/24` },
      status: { addresses: [{ type: 'InternalIP', address: `192.168.7.1${at + 1}` }] },
    }),
  ),
  ...['shop', 'ops'].map((name) => object('v1', 'Namespace', name, {}, { team: name })),
  ...Object.entries(podIps).map(([key, ip]) => pod(key, ip)),
  object('v1', 'Service', 'shop/backend', {
    spec: { clusterIP: '10.96.5.5', selector: { app: 'api' }, ports: [{ name: 'http', port: 80, targetPort: 8080 }] },
  }),
]

export function yamlOf(documents: readonly (object | string)[]): string {
  return documents.map((one) => (typeof one === 'string' ? one : dump(one, { noRefs: true }))).join('---\n')
}

export function analyzeDocuments(documents: readonly (object | string)[], inputs: Inputs = {}): Analysis {
  return analyze({ manifests: [{ name: 'cluster.yaml', text: yamlOf(documents) }], ...inputs })
}

export function withBase(extra: readonly (object | string)[], inputs: Inputs = {}): Analysis {
  return analyzeDocuments([...base, ...extra], inputs)
}

export function misindented(value: object): string {
  return `${yamlOf([value])} stray: [1\n`
}

/** One recorded connection to port 8080 of shop/api, from a pod of `base` or from an address. */
export function flowsFrom(source: string) {
  const [namespace, name] = source.split('/')
  const ip = Object.entries(podIps).find(([key]) => key === source)?.[1]
  const row = {
    pod_name: 'api',
    pod_namespace: 'shop',
    pod_ip: podIps['shop/api'],
    pod_port: '8080',
    ip_protocol: 'TCP',
    traffic_type: 'INGRESS',
    traffic_in_out_ip: ip ?? source,
    traffic_in_out_port: '0',
    decision: 'ALLOW',
    time_stamp: '2026-04-01T09:00:00',
    ...(ip && { peer_kind: 'pod', peer_namespace: namespace, peer_name: name }),
  }
  return [{ name: 'flows.jsonl', text: `${JSON.stringify(row)}\n` }]
}
