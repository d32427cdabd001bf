/** On EKS, the client's policies see the ClusterIP, so a rule can admit a Service whose pods it denies. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const service = `---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: web, uid: web}, spec: {clusterIP: 172.20.0.80, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}`
const agent = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: kube-system, name: aws-node}
spec:
  selector: {matchLabels: {k8s-app: aws-node}}
  template:
    metadata: {labels: {k8s-app: aws-node}}
    spec:
      hostNetwork: true
      containers:
        - {name: aws-node, image: 'amazon-k8s-cni:v1.20.4'}
        - {name: aws-eks-nodeagent, image: 'aws-network-policy-agent:v1.2.7', args: [--enable-network-policy=true]}
---
{apiVersion: v1, kind: ConfigMap, metadata: {namespace: kube-system, name: amazon-vpc-cni}, data: {enable-network-policy-controller: 'true'}}
`

async function blockBeside(egress: string, objects: string) {
  const cluster = statedCluster({
    workloads: ['shop/web', 'shop/job', 'shop/api'],
    calls: [['shop/api', 'shop/web', 8080]],
    objects,
  })
  await cluster.close()
  const policy = (name: string, spec: string) =>
    `apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {namespace: shop, name: ${name}}\nspec: ${spec}\n`
  cluster.write(
    'policies/shop/in.yaml',
    policy('in', '{podSelector: {matchLabels: {app: web}}, ingress: [{ports: [{port: 8080}]}]}'),
  )
  cluster.write(
    'policies/shop/out.yaml',
    policy('out', `{podSelector: {matchLabels: {app: job}}, policyTypes: [Egress], egress: [${egress}]}`),
  )
  return cluster.run('policy', 'block', 'shop/job', 'shop/web:8080', './policies', '--from', './cluster.yaml')
}

test.each([
  ['the range of the Services', '{to: [{ipBlock: {cidr: 172.20.0.0/16}}]}'],
  ['the port of the Service at any address', '{ports: [{port: 80}]}'],
  [
    'the pods without a label that its selector lacks',
    '{to: [{podSelector: {matchExpressions: [{key: pod-template-hash, operator: DoesNotExist}]}}]}',
  ],
])('policy block fails on EKS while a rule for %s admits the ClusterIP', async (_, egress) => {
  const { code, out } = await blockBeside(egress, `${service}\n---${agent}`)
  expect({ code, out }).toMatchObject({ code: 1, out: expect.stringContaining('still works') })
})

test('a plugin that sees the backend blocks the call', async () => {
  expect(await blockBeside('{ports: [{port: 80}]}', service)).toMatchObject({ code: 0 })
})
