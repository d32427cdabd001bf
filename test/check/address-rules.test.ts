/** `explain`, `path`, `policy eval`, `check` and the review agree on each row of the table of address rules. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { metadataProxies, metadataServer, serviceProxies } from '#objects/model/address-rules'
import { statusesOf } from '../support/call-statuses'
import { podNameOf, stock, till } from '../support/cilium-shop'
import {
  addresses,
  daemonSet,
  entranceCluster,
  networkPolicy,
  outsideClient,
  podsOf,
} from '../support/entrance-cluster'
import { runWords } from '../support/run-words'

const ingress = (...rules: readonly object[]): object =>
  networkPolicy(stock, { policyTypes: ['Ingress'], ingress: rules })
const egress = (...rules: readonly object[]): object => networkPolicy(till, { policyTypes: ['Egress'], egress: rules })
const toBlock = (cidr: string, port: number): object => ({ to: [{ ipBlock: { cidr } }], ports: [{ port }] })
const replaced = (objects: readonly object[], from: string, to: string): readonly object[] =>
  JSON.parse(JSON.stringify(objects).replaceAll(from, to))

/** Reviews a policy for a recorded call of `store/till`, which also has the address in a setting. */
async function passesReview(objects: readonly object[], policy: object, address: string): Promise<boolean> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-addresses-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [policies, cluster, flows] = ['policies', 'cluster.json', 'flows.jsonl'].map((name) => join(root, name))
  const [ip, port] = address.split(':')
  const flow = {
    time: '2026-12-01T10:00:00Z',
    verdict: 'FORWARDED',
    IP: { source: '10.42.1.9', destination: ip },
    l4: { TCP: { source_port: 40_001, destination_port: Number(port), flags: { SYN: true } } },
    source: { identity: 4008, namespace: 'store', labels: ['k8s:app=till'], pod_name: podNameOf(till) },
    destination: { identity: 2, labels: ['reserved:world'] },
    Type: 'L3_L4',
    node_name: 'n1',
    traffic_direction: 'EGRESS',
    is_reply: false,
  }
  mkdirSync(policies)
  writeFileSync(join(policies, 'policy.json'), JSON.stringify(policy))
  writeFileSync(cluster, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }))
  writeFileSync(flows, `${JSON.stringify({ flow })}\n`)
  const words = ['policy', 'review', policies, '-n', 'store', '--direction', 'egress', '-o', 'json']
  const { items } = JSON.parse((await runWords([...words, '--from', cluster, '--flows', flows])).out)
  const kinds = items.filter(({ title }) => title.startsWith('store/till →')).map(({ kind }) => kind)
  return !kinds.includes('denied') && !kinds.includes('unseen')
}

/** The review asks for a rule also where the others cannot tell whether the call fails without one. */
async function expectEverywhere(objects: readonly object[], policy: object, address: string, status: string) {
  const statuses = statusesOf([...objects, policy], 'store/till', address)
  expect(statuses).toEqual({ path: status, eval: status, explain: status, check: status })
  expect(await passesReview(objects, policy, address)).toBe(status === 'ok')
}

describe.each(metadataProxies)('the metadata address behind $name', ({ name, address: listener, port }) => {
  const address = `${metadataServer.address}:${metadataServer.port}`
  const toMetadata = toBlock(`${metadataServer.address}/32`, metadataServer.port)
  const toProxy = toBlock(listener === undefined ? '172.20.0.0/24' : `${listener}/32`, port)
  test.each([
    ['Calico with iptables', 'only the address', [toMetadata], 'unknown'],
    ['Calico with iptables', 'only the proxy', [toProxy], 'unknown'],
    ['Calico with iptables', 'both', [toMetadata, toProxy], 'ok'],
    ['Calico with iptables', 'neither', [], 'failed'],
    ['Cilium with a tunnel', 'only the address', [toMetadata], 'ok'],
  ] as const)('under %s, with a rule for %s', async (platform, _what, rules, status) => {
    const objects = [...entranceCluster({ platform, address }), ...daemonSet(name, [{ name, image: 'proxy:1' }])]
    await expectEverywhere(objects, egress(...rules), address, status)
  })
})

describe('IPv4 egress in an IPv6 cluster of EKS', () => {
  const address = '198.51.100.20:443'
  const clusterWith = (variables: Record<string, string>): readonly object[] => {
    const env = JSON.stringify(Object.entries(variables).map(([name, value]) => ({ name, value })))
    const image = '"image":"amazon-k8s-cni:v1.20.0"'
    return replaced(entranceCluster({ platform: 'the AWS VPC CNI', address }), image, `${image},"env":${env}`)
  }
  test.each([
    ['is not filtered', { ENABLE_IPv6: 'true' }, [], 'unknown'],
    ['works with a rule', { ENABLE_IPv6: 'true' }, [toBlock('198.51.100.20/32', 443)], 'ok'],
    ['is denied without the second interface', { ENABLE_IPv6: 'true', ENABLE_V4_EGRESS: 'false' }, [], 'failed'],
  ])('%s', (_what, variables, rules, status) =>
    expectEverywhere(clusterWith(variables), egress(...rules), address, status),
  )
})

describe.each(['a load balancer', 'an external IP'] as const)('the address of %s', (kind) => {
  const address = addresses[kind]
  const [toAddress, toPods] = [toBlock(`${address.split(':')[0]}/32`, stock.port), { to: [podsOf(stock)] }]
  const rules = { address: egress(toAddress), pods: egress(toPods) }
  const since = `${serviceProxies.cilium.precedesKubeProxyFrom}.4`
  test.each([
    ['Calico with iptables', since, 'pods'],
    ['Calico with nftables', since, 'pods'],
    ['Cilium with a tunnel beside kube-proxy', since, 'pods'],
  ] as const)('under %s (%s), the egress policy sees the %s', async (platform, version, seen) => {
    const objects = replaced(entranceCluster({ platform, address }), '1.19.4', version)
    for (const [named, policy] of Object.entries(rules))
      await expectEverywhere(objects, policy, address, named === seen ? 'ok' : 'failed')
  })

  test('beside kube-proxy, Cilium 1.18 sees the address, and the review also asks for the rule that 1.19 needs', async () => {
    const platform = 'Cilium with a tunnel beside kube-proxy'
    const objects = replaced(entranceCluster({ platform, address }), '1.19.4', '1.18.4')
    await expectEverywhere(objects, rules.pods, address, 'failed')
    await expectEverywhere(objects, egress(toAddress, toPods), address, 'ok')
    expect(Object.values(statusesOf([...objects, rules.address], 'store/till', address))).toEqual(Array(4).fill('ok'))
    expect(await passesReview(objects, rules.address, address)).toBe(false)
  })
})

const diagnosed = (status: string) => ({ path: status, eval: status, explain: status })

test.each([
  ['the client', '198.51.100.0/24', 'failed'],
  ['the nodes', '172.20.0.0/24', 'ok'],
])('kube-proxy masquerades an external call to a ClusterIP, under a rule for %s', (_whom, cidr, status) => {
  const objects = [...entranceCluster({ platform: 'the AWS VPC CNI' }), ingress({ from: [{ ipBlock: { cidr } }] })]
  expect(statusesOf(objects, outsideClient, '10.43.2.5:7000')).toEqual(diagnosed(status))
})

describe('a node port on the loopback address of a node', () => {
  const withMode = (mode: string) =>
    replaced(entranceCluster({ platform: 'Calico with iptables' }), 'mode: iptables', `mode: ${mode}`)
  const clusters = {
    iptables: [withMode('iptables'), 'ok'],
    nftables: [withMode('nftables'), 'failed'],
    ipvs: [withMode('ipvs'), 'failed'],
    cilium: [entranceCluster({ platform: 'Cilium with a tunnel' }), 'ok'],
  }
  test.each(Object.keys(serviceProxies))('under %s', (proxy) => {
    const [objects, status] = clusters[proxy]
    expect(statusesOf(objects, 'node/n1', '127.0.0.1:31000')).toEqual(diagnosed(status))
    expect(statusesOf([...objects, ingress()], 'node/n1', '127.0.0.1:31000')).toEqual(diagnosed('failed'))
  })

  test('is not served if a setting turns it off', () => {
    const objects = withMode('iptables\\niptables: {localhostNodePorts: false}')
    expect(statusesOf(objects, 'node/n1', '127.0.0.1:31000')).toEqual(diagnosed('failed'))
  })
})
