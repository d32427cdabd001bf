/** `explain`, `check`, `policy eval` and `path` agree on every call to an address that a node translates. */
import { describe, expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { checkCluster } from '#diagnosis/checks/check-cluster'
import { queryPath } from '#diagnosis/path/path'
import { parseInputs } from '#query/analyze'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { queryEvaluate } from '#query/policy/evaluate'
import { stock, till } from '../support/cilium-shop'
import {
  addresses,
  daemonSet,
  entranceCluster,
  networkPolicy,
  outsideClient,
  platforms,
  podsOf,
} from '../support/entrance-cluster'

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

function statusesOf(objects: readonly object[], source: string, to: string): Readonly<Record<string, string>> {
  const text = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects })
  const context = parseInputs({ manifests: [{ name: 'cluster.json', text }] })
  const { status } = answerQuestion(context, parseQuestion(context, { source, to })).answer
  const statuses = {
    path: queryPath(context, { source, to }).status,
    eval: queryEvaluate(context, { source, to }).status,
    explain: status === 'warning' ? 'ok' : status,
  }
  if (source !== 'store/till') return statuses
  // `check` also reports the faults of other clients, so only what it says about the setting counts.
  const { findings, notChecked = [] } = runWithProgress(checkCluster(context))
  const isFailed = findings
    .flatMap((problem) => [problem, ...problem.related])
    .some(({ path, severity }) => path === 'STOCK_URL' && severity === 'error')
  const isOpen = notChecked.some((line) => line.startsWith('whether policies let Deployment store/till'))
  return { ...statuses, check: isFailed ? 'failed' : isOpen ? 'unknown' : 'ok' }
}

describe.each(Object.keys(platforms) as (keyof typeof platforms)[])('%s', (platform) => {
  test.each(Object.entries(addresses))('%s', { timeout: 120_000 }, (_kind, address) => {
    const disagreements: string[] = []
    const seen = new Set<string>()
    for (const externalTrafficPolicy of ['Cluster', 'Local'])
      for (const { source, clientNode } of clients)
        for (const [rule, policies] of Object.entries(rules)) {
          const objects = entranceCluster({ platform, address, clientNode, service: { externalTrafficPolicy } })
          const statuses = statusesOf([...objects, ...policies], source, address)
          const distinct = new Set(Object.values(statuses))
          if (distinct.size > 1)
            disagreements.push(
              `${externalTrafficPolicy}, ${source} (n${clientNode}), ${rule}: ${JSON.stringify(statuses)}`,
            )
          for (const status of distinct) seen.add(status)
        }
    expect(disagreements).toEqual([])
    expect([...seen]).toContain('failed')
  })
})

const everywhere = (status: string) => ({ path: status, eval: status, explain: status })
const toBlock = (cidr: string, port: number): object => ({ to: [{ ipBlock: { cidr } }], ports: [{ port }] })

describe.each([
  ['kiam-agent', toBlock('172.20.0.0/24', 8181)],
  ['kube2iam', toBlock('172.20.0.0/24', 8181)],
  ['aad-pod-identity-nmi', toBlock('127.0.0.1/32', 2579)],
  ['gke-metadata-server', toBlock('169.254.169.252/32', 988)],
])('the metadata address behind %s', (name, toProxy) => {
  const toMetadata = toBlock('169.254.169.254/32', 80)
  test.each([
    ['Calico with iptables', 'only the address', [toMetadata], 'unknown'],
    ['Calico with iptables', 'only the proxy', [toProxy], 'unknown'],
    ['Calico with iptables', 'both', [toMetadata, toProxy], 'ok'],
    ['Calico with iptables', 'neither', [], 'failed'],
    ['Cilium with a tunnel', 'only the address', [toMetadata], 'ok'],
  ] as const)('under %s, with a rule for %s', (platform, _what, own, status) => {
    const proxy = daemonSet(name, [{ name, image: 'proxy:1' }])
    const objects = [...entranceCluster({ platform, address: '169.254.169.254' }), ...proxy, egress(...own)]
    expect(statusesOf(objects, 'store/till', '169.254.169.254:80')).toMatchObject(everywhere(status))
  })
})

test.each([
  ['the client', '198.51.100.0/24', 'failed'],
  ['the nodes', '172.20.0.0/24', 'ok'],
])('kube-proxy masquerades an external call to a ClusterIP, under a rule for %s', (_whom, cidr, status) => {
  const objects = [...entranceCluster({ platform: 'the AWS VPC CNI' }), ingress({ from: [{ ipBlock: { cidr } }] })]
  expect(statusesOf(objects, outsideClient, '10.43.2.5:7000')).toEqual(everywhere(status))
})

test.each([
  ['1.18.4', 'ok'],
  ['1.19.4', 'failed'],
])('beside kube-proxy, a rule for the address of a load balancer under Cilium %s', (version, status) => {
  const objects = entranceCluster({ platform: 'Cilium with a tunnel beside kube-proxy' })
  const ofVersion = JSON.parse(JSON.stringify(objects).replaceAll('1.19.4', version))
  const statuses = statusesOf(
    [...ofVersion, egress(toBlock('203.0.113.200/32', 7000))],
    'store/till',
    '203.0.113.200:7000',
  )
  expect(statuses).toMatchObject(everywhere(status))
})
