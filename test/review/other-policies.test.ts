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

test.each([
  ['allow', 'AdminNetworkPolicy all', admin('Deny')],
  ['allow', 'CiliumNetworkPolicy shop/all', ciliumDenial],
  ['block', 'AdminNetworkPolicy all', admin('Allow')],
] as const)('the check of the directory agrees with policy %s beside %s', async (verb, name, text) => {
  const shop = await closedSource()
  await shop[verb]('shop/mail', 'shop/api:8080')
  shop.write('policies/pay/other.yaml', text)
  const { code, out } = await shop.compile('--check')
  expect([code, out.replaceAll(/\s+/g, ' ').split(`${name} can decide`).length]).toEqual([3, 2])
  expect((await shop.compile('--check', ...objects)).code).toBe(1)
})

test.each([
  ['AdminNetworkPolicy all', admin('Deny')],
  ['CiliumNetworkPolicy shop/all', ciliumDenial],
])('the check names %s as the cause of a cut line, and does not advise allowing it again', async (name, text) => {
  const shop = await closedSource()
  await shop.allow('shop/mail', 'shop/api:8080')
  shop.write('policies/pay/other.yaml', text)
  const { out } = await shop.compile('--check', ...objects)
  expect(out.replaceAll(/\s+/g, ' ')).toContain(`denies shop/mail → shop/api:8080 by a deny rule of ${name}`)
  expect(out).not.toContain('policy allow shop/mail')
})

const clusterWide = (apiVersion: string, kind: string, spec: string): string =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: default}\nspec: {${spec}}\n`

const usualPolicies = [
  clusterWide(
    'policy.networking.k8s.io/v1alpha1',
    'BaselineAdminNetworkPolicy',
    'subject: {namespaces: {}}, ingress: [{action: Deny, from: [{namespaces: {}}]}]',
  ),
  clusterWide(
    'cilium.io/v2',
    'CiliumClusterwideNetworkPolicy',
    `endpointSelector: {}, ingress: [{}], egressDeny: [{toCIDR: [169.254.169.254/32]}],
  egress: [{toEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: kube-system}}]}]`,
  ),
  clusterWide(
    'projectcalico.org/v3',
    'GlobalNetworkPolicy',
    'types: [Ingress, Egress], egress: [{action: Allow, protocol: UDP, destination: {ports: [53]}}]',
  ),
  admin('Deny').replaceAll(
    /(from|to): \[\{namespaces: \{\}/g,
    '$1: [{namespaces: {matchLabels: {kubernetes.io/metadata.name: lab}}',
  ),
]

test('cluster-wide default denies, and denials of other peers, raise no doubt', async () => {
  const shop = await closedSource()
  shop.write('policies/pay/other.yaml', usualPolicies.join('---\n'))
  expect(await shop.block('shop/mail', 'shop/api:8080')).toMatchObject({ code: 0 })
  expect(await shop.allow('shop/web', 'shop/db:5432')).toMatchObject({ code: 0 })
  expect(await shop.compile('--check')).toMatchObject({ code: 0 })
})

test('policy block names the cluster-wide policy that admits the call', async () => {
  const shop = await closedSource()
  shop.write('policies/pay/other.yaml', admin('Allow'))
  const { out } = await shop.block('shop/mail', 'shop/api:8080', ...objects)
  expect(out.replaceAll(/\s+/g, ' ')).toContain('AdminNetworkPolicy all admits shop/mail → shop/api:8080.')
})

test('such a policy of a third namespace raises no doubt', async () => {
  const shop = await closedSource()
  shop.write('policies/pay/other.yaml', ciliumDenial.replace('namespace: shop', 'namespace: pay'))
  expect((await shop.allow('shop/mail', 'shop/api:8080')).code).toBe(0)
})
