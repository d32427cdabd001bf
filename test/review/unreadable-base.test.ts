import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const workloads = `${deployment('shop/api')}
${deployment('shop/web').replace('image: x', "image: x, env: [{name: API_URL, value: 'http://api.shop:8080'}]")}---
{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: api}, spec: {selector: {app: api}, ports: [{port: 8080}]}}
`

const admitting = (peer: string) => `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: api}
spec: {podSelector: {matchLabels: {app: api}}, ingress: [{from: [${peer}], ports: [{port: 8080}]}]}
`

test.each(['a.yaml', 'z.yaml'])('deleting the duplicate of a policy in %s is not reported as a cut', async (file) => {
  const { write, copyPolicies, run } = statedCluster({ workloads: [], calls: [] })
  write('policies/workloads.yaml', workloads)
  write('policies/policy.yaml', admitting('{podSelector: {matchLabels: {app: api}}}'))
  copyPolicies('base')
  write(`base/${file}`, admitting('{namespaceSelector: {matchLabels: {team: web}}}'))
  const { code, out } = await run('policy', 'review', './policies', '--base', './base')
  expect(out).not.toContain('Cut off')
  expect(out).toContain('the base is incomplete')
  expect(code).toBe(3)
})
