/** `explain`, `check`, `policy eval` and `path` agree on every call to an address that a node translates. */
import { expect, test } from 'vitest'
import { statusesOf } from '../support/call-statuses'
import { stock, till } from '../support/cilium-shop'
import {
  addresses,
  entranceCluster,
  networkPolicy,
  outsideClient,
  platforms,
  podsOf,
} from '../support/entrance-cluster'
import { combinations } from '../support/variants'

const ports = [{ port: stock.port }]
const ingress = (...rules: readonly object[]): object =>
  networkPolicy(stock, { policyTypes: ['Ingress'], ingress: rules })
const egress = (...rules: readonly object[]): object => networkPolicy(till, { policyTypes: ['Egress'], egress: rules })

const rules: Readonly<Record<string, readonly object[]>> = {
  'no policy': [],
  'open rules': [ingress({}), egress({})],
  'a narrow ingress rule': [ingress({ from: [podsOf(till), { ipBlock: { cidr: '198.51.100.0/24' } }], ports })],
  'an ingress rule for the nodes': [ingress({ from: [{ ipBlock: { cidr: '172.20.0.0/24' } }], ports })],
  'no ingress rule': [ingress()],
  'a narrow egress rule': [egress({ to: [podsOf(stock)], ports })],
  'no egress rule': [egress()],
}

const clients = [
  { source: 'store/till', clientNode: 1 },
  { source: 'store/till', clientNode: 2 },
  { source: outsideClient, clientNode: 1 },
  { source: 'node/n3', clientNode: 1 },
]

test.each(combinations(Object.keys(platforms), Object.keys(addresses)))('%s: %s', (platform, kind) => {
  const address = addresses[kind]
  const disagreements: string[] = []
  const seen = new Set<string>()
  for (const [externalTrafficPolicy, { source, clientNode }] of combinations(['Local', 'Cluster'], clients))
    for (const [rule, policies] of Object.entries(rules)) {
      const objects = entranceCluster({ platform, address, clientNode, service: { externalTrafficPolicy } })
      const statuses = statusesOf([...objects, ...policies], source, address)
      const distinct = new Set(Object.values(statuses))
      if (distinct.size > 1)
        disagreements.push(`${externalTrafficPolicy}, ${source} (n${clientNode}), ${rule}: ${JSON.stringify(statuses)}`)
      for (const status of distinct) seen.add(status)
    }
  expect(disagreements).toEqual([])
  expect([...seen]).toContain('failed')
})
