/** A directory has only policies, and one of them can outrank the rules of the lines. */
import { expect, test } from 'vitest'
import { closedSource } from '../support/closed-source'

const admin = (action: string): string => `apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata: {name: all}
spec:
  priority: 10
  subject: {namespaces: {}}
  ingress: [{action: ${action}, from: [{namespaces: {}}]}]
  egress: [{action: ${action}, to: [{namespaces: {}}]}]
`

const ciliumDenial = `apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: all, namespace: shop}
spec: {endpointSelector: {}, ingressDeny: [{fromEndpoints: [{}]}]}
`

const objects = ['--from', './cluster.yaml']

test.each([
  ['allow', 'AdminNetworkPolicy all', admin('Deny')],
  ['allow', 'CiliumNetworkPolicy shop/all', ciliumDenial],
  ['block', 'AdminNetworkPolicy all', admin('Allow')],
] as const)('policy %s is unknown beside %s, and fails with the objects', async (verb, name, text) => {
  const shop = await closedSource()
  shop.write('policies/pay/other.yaml', text)
  const { code, out } = await shop[verb]('shop/mail', 'shop/api:8080')
  expect([code, out.replaceAll(/\s+/g, ' ')]).toEqual([3, expect.stringContaining(`${name} can decide`)])
  expect((await shop[verb]('shop/mail', 'shop/api:8080', ...objects)).code).toBe(1)
})

test('with the objects, the check finds a denial that a cluster-wide policy admits', async () => {
  const shop = await closedSource()
  await shop.block('shop/mail', 'shop/api:8080')
  shop.write('policies/pay/other.yaml', admin('Allow'))
  expect((await shop.compile('--check', ...objects)).code).toBe(1)
})

test('such a policy of a third namespace raises no doubt', async () => {
  const shop = await closedSource()
  shop.write('policies/pay/other.yaml', ciliumDenial.replace('namespace: shop', 'namespace: pay'))
  expect((await shop.allow('shop/mail', 'shop/api:8080')).code).toBe(0)
})
