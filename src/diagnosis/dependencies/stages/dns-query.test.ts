import { expect, test } from 'vitest'
import { resolveAddress } from '../../../../test/support/resolve-address'
import { clusterDns, egress, policy, service, toApp, toDns, workload } from '../../../../test/support/shop-objects'

const api = [workload('api'), service('api')]
const toApi = toApp('api')
const toServers = (label: string) => ({
  to: [{ namespaceSelector: {}, podSelector: { matchLabels: { 'k8s-app': label } } }],
})
const toBlock = (cidr: string) => ({ to: [{ ipBlock: { cidr } }] })

test.each<[string, unknown[], string | undefined, object?]>([
  ['no policy', [], undefined],
  ['a policy for other pods', [egress('api', toApi)], undefined],
  ['a rule for port 53', [egress('web', toApi, toDns)], undefined],
  ['a rule for TCP only', [egress('web', toApi, { ports: [{ port: 53 }] })], 'egress web-out omitted'],
  ['no rule for DNS', [egress('web', toApi)], 'egress web-out omitted'],
  ['no rule at all', [egress('web')], 'egress web-out closed'],
  ['a rule for the DNS pods', [clusterDns(), egress('web', toApi, toServers('kube-dns'))], undefined],
  ['a rule for other pods', [clusterDns(), egress('web', toApi, toServers('metrics'))], 'egress web-out omitted'],
  [
    'the DNS pods admit nobody',
    [clusterDns(), policy('kube-system/closed', { podSelector: {} })],
    'ingress closed closed',
  ],
  [
    'a client with its own nameserver',
    [egress('web', toApi, toBlock('10.0.0.2/32'))],
    undefined,
    { pod: { dnsConfig: { nameservers: ['10.0.0.2'] } } },
  ],
  [
    'a client whose own nameserver is blocked too',
    [egress('web', toApi)],
    'egress web-out omitted',
    { pod: { dnsConfig: { nameservers: ['10.0.0.2'] } } },
  ],
  [
    'a client on the host network',
    [egress('web', toApi)],
    undefined,
    { pod: { hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' } },
  ],
])('%s', (_title, objects, expected, client) => {
  for (const url of ['http://api:80', 'https://pay.example.com']) {
    const { blockedQuery: one } = resolveAddress(url, [api, objects], client)
    expect(one && `${one.direction} ${one.policy.name} ${one.isOnlyOmitted ? 'omitted' : 'closed'}`).toBe(expected)
  }
})

test('a public nameserver stands in for a blocked private one only for an external name', () => {
  const objects = [api, egress('web', toApi, toBlock('8.8.8.8/32'))]
  const client = { pod: { dnsPolicy: 'None', dnsConfig: { nameservers: ['10.96.0.10', '8.8.8.8'] } } }
  expect(resolveAddress('http://api.shop.svc.cluster.local', objects, client).blockedQuery?.reason).toMatch(
    /its nameserver 10.96.0.10$/,
  )
  expect(resolveAddress('https://pay.example.com', objects, client).blockedQuery).toBeUndefined()
})

test.each<[string, unknown[], string | undefined]>([
  ['the node’s resolver without a rule for port 53', [egress('web', { ports: [{ port: 443 }] })], 'web-out'],
  ['the node’s resolver with a rule for the DNS pods', [clusterDns(), egress('web', toServers('kube-dns'))], 'web-out'],
  ['the node’s resolver with a rule for addresses', [egress('web', toBlock('10.0.0.0/8'))], undefined],
  ['the node’s resolver with a policy for other pods', [egress('api', toApi)], undefined],
])('%s', (_title, objects, expected) => {
  const client = { pod: { dnsPolicy: 'Default' } }
  expect(resolveAddress('https://pay.example.com', [api, objects], client).blockedQuery?.policy.name).toBe(expected)
  expect(resolveAddress('http://api:80', [api, objects], client).outcome.kind).toBe('no-cluster-dns')
})

test.each([
  ['10.20.0.5/32', true],
  ['0.0.0.0/0', false],
])('a rule for %s leaves the node’s resolver in doubt: %s', (cidr, isUnsure) => {
  const objects = [egress('web', { ports: [{ port: 443 }] }, toBlock(cidr))]
  const { policyDoubt } = resolveAddress('https://pay.example.com', objects, { pod: { dnsPolicy: 'Default' } })
  expect(policyDoubt !== undefined).toBe(isUnsure)
})
