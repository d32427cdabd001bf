import { expect, test } from 'vitest'
import { changedQueue } from '../../../../test/support/changed-queue'

const balancer = (fields: string, annotations = ''): string =>
  `---\n{apiVersion: v1, kind: Service, metadata: {name: outside, namespace: shop, annotations: {${annotations}}}, spec: {type: LoadBalancer, selector: {app: queue}, ports: [{port: 443}], ${fields}}}`
const ingress = (name: string): string =>
  `\n---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: ${name}, namespace: shop}, spec: {rules: [{host: shop.example.org, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: outside, port: {number: 443}}}}]}}]}}`
const fixed = balancer('loadBalancerIP: 192.0.2.1')

test.each([
  [
    'a new loadBalancerIP',
    fixed,
    balancer('loadBalancerIP: 192.0.2.2'),
    'Service shop/outside gets another outside address',
  ],
  ['a deleted Ingress', fixed + ingress('shop'), fixed, 'Ingress shop/shop no longer serves shop.example.org'],
])('%s is unknown', async (_, base, head, title) => {
  expect(await changedQueue(base, head)).toMatchObject({ code: 3, items: [{ code: 'entrance-changed', title }] })
})

test.each([
  ['an address that moves to an annotation', fixed, balancer('', 'metallb.io/loadBalancerIPs: 192.0.2.1')],
  [
    'another host of an Ingress',
    fixed + ingress('shop'),
    fixed + ingress('shop').replace('shop.example', 'store.example'),
  ],
  ['a renamed Ingress', fixed + ingress('shop'), fixed + ingress('store')],
  [
    'a new source range',
    balancer('loadBalancerSourceRanges: [192.0.2.0/24]'),
    balancer('loadBalancerSourceRanges: [192.0.2.0/24, 198.51.100.0/24]'),
  ],
])('%s passes, and is named', async (_, base, head) => {
  expect(await changedQueue(base, head)).toMatchObject({
    code: 0,
    entrances: [{ object: expect.stringContaining('shop/') }],
  })
})
