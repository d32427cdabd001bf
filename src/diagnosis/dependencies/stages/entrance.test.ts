import { expect, test } from 'vitest'
import { addresses, entranceCluster } from '../../../../test/support/entrance-cluster'
import { contextOf } from '../../../../test/support/shop-objects'
import { addressResolutionsOf } from '../address-connections'

test.each([
  ['a node port of n3', 'Cluster', 'ok'],
  ['a node port of n3', 'Local', 'not-forwarded'],
  ['a node port of n2', 'Local', 'ok'],
  ['a load balancer', 'Local', 'ok'],
] as const)('a call to %s with externalTrafficPolicy %s is %s', (kind, externalTrafficPolicy, outcome) => {
  const cluster = { platform: 'Cilium with a tunnel beside kube-proxy', address: addresses[kind] } as const
  const context = contextOf(entranceCluster({ ...cluster, service: { externalTrafficPolicy } }))
  expect(addressResolutionsOf(context).map((one) => one.outcome.kind)).toEqual([outcome])
})
