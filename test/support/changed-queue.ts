/** A change to the policies of shop/queue, which has a Service with two ports and no declared client. */
import { deployment } from './cluster-sketch'
import { statedCluster } from './stated-cluster'

const workloads = `${deployment('shop/web')}---
{apiVersion: apps/v1, kind: Deployment, metadata: {namespace: shop, name: queue}, spec: {selector: {matchLabels: {app: queue}}, template: {metadata: {labels: {app: queue}}, spec: {containers: [{name: c, image: x, ports: [{containerPort: 8080}, {name: metrics, containerPort: 9090}]}]}}}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: queue}, spec: {selector: {app: queue}, ports: [{name: a, port: 80, targetPort: 8080}, {name: b, port: 90, targetPort: 9090}]}}
`

export const queuePolicy = (spec: string): string => `---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: queue}, spec: {podSelector: {matchLabels: {app: queue}}, ${spec}}}
`

/** Reviews the change without a record. `edit` changes the workloads of the head. */
export async function changedQueue(base: string, head: string, edit = (text: string) => text) {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  write('base/all.yaml', workloads + base)
  write('head/all.yaml', edit(workloads) + head)
  const { code, out } = await run('policy', 'review', './head', '--base', './base', '-o', 'json')
  return { ...JSON.parse(out), code }
}
