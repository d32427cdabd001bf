/** In a direction without a default deny, a pod stays isolated when its handwritten policy loses a rule. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const file = 'policies/shop/web.yaml'

/** Denies the only call of shop/web, and closes only ingress. */
async function denyLastRule(policy: string) {
  const shop = statedCluster({ workloads: ['shop/web'], calls: [['shop/web', '151.101.1.10 pay.example.net', 443]] })
  const { id } = (await shop.review('--start', 'all')).items.find(({ title }) => title.includes('pay.example.net'))
  shop.write(file, policy)
  return { ...shop, ...(await shop.review('--start', 'all', '--direction', 'ingress', '--deny', id)) }
}

test.each(['', '  policyTypes: [Egress]\n'])('a NetworkPolicy with %j still restricts egress', async (policyTypes) => {
  const { err, read, evaluate } = await denyLastRule(`apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: web}
spec:
  podSelector: {matchLabels: {app: web}}
${policyTypes}  egress:
  - to: [{ipBlock: {cidr: 151.101.1.10/32}}]
    ports: [{port: 443}]
`)
  expect(err).toBe('')
  expect(read(file)).not.toContain('151.101.1.10')
  expect(read(file).includes('Ingress')).toBe(policyTypes === '')
  expect(await evaluate('shop/web', '10.30.0.6:80')).toBe(1)
})
