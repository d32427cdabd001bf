/** `explain`, `path`, `policy eval`, `check` and the review agree on each row of the table of address rules. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  metadataNames,
  metadataProxies,
  metadataServer,
  nodeAgentAddresses,
  serviceProxies,
} from '#objects/model/address-rules'
import { statusesOf } from '../support/call-statuses'
import { object, podNameOf, stock, till } from '../support/cilium-shop'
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

const toDns = { to: [{ namespaceSelector: {} }], ports: ['UDP', 'TCP'].map((protocol) => ({ port: 53, protocol })) }
const ciliumEgress = (...rules: readonly object[]): object =>
  object('cilium.io/v2', 'CiliumNetworkPolicy', 'store/till', {
    spec: { endpointSelector: { matchLabels: till.labels }, egress: rules },
  })
const diagnosed = (status: string) => ({ path: status, eval: status, explain: status })
const everywhere = (status: string) => ({ ...diagnosed(status), check: status })

function eksWith(variables: Record<string, string>, address: string): readonly object[] {
  const env = JSON.stringify(Object.entries(variables).map(([name, value]) => ({ name, value })))
  const image = '"image":"amazon-k8s-cni:v1.20.0"'
  return replaced(entranceCluster({ platform: 'the AWS VPC CNI', address }), image, `${image},"env":${env}`)
}

/** Returns the output of a command on one line. */
async function answerOf(objects: readonly object[], words: readonly string[]): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), 'portolan-addresses-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const cluster = join(root, 'cluster.json')
  writeFileSync(cluster, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }))
  const { out, err } = await runWords([...words, '--from', cluster])
  return (out + err).replaceAll(/\s+/g, ' ')
}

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
  test.each([
    ['is not filtered', { ENABLE_IPv6: 'true' }, [], 'unknown'],
    ['works with a rule', { ENABLE_IPv6: 'true' }, [toBlock('198.51.100.20/32', 443)], 'ok'],
    ['is denied without the second interface', { ENABLE_IPv6: 'true', ENABLE_V4_EGRESS: 'false' }, [], 'failed'],
  ])('%s', (_what, variables, rules, status) =>
    expectEverywhere(eksWith(variables, address), egress(...rules), address, status),
  )
})

describe.each(metadataNames)('the name %s', (name) => {
  const objects = [
    ...entranceCluster({ platform: 'Calico with iptables', address: `${name}:80` }),
    ...daemonSet('gke-metadata-server', [{ name: 'server', image: 'proxy:1' }]),
  ]
  const [toAnywhere, toProxy] = [toBlock('0.0.0.0/0', 80), toBlock('169.254.169.252/32', 988)]
  test.each([
    ['only the address', [toAnywhere], 'unknown'],
    ['only the proxy', [toProxy], 'unknown'],
    ['both', [toAnywhere, toProxy], 'ok'],
    ['neither', [], 'failed'],
  ])('is the metadata address, with a rule for %s', (_what, rules, status) => {
    const statuses = statusesOf([...objects, egress(toDns, ...rules)], 'store/till', `${name}:80`)
    expect(statuses).toEqual(everywhere(status))
  })

  test('has the proxy in the first fix', async () => {
    const out = await answerOf([...objects, egress(toDns)], ['explain', 'store/till', `${name}:80`])
    expect(out).toContain('Also allow port 988 of 169.254.169.252')
  })
})

describe.each(nodeAgentAddresses)('under Cilium, the address of $title', ({ addresses: [ip] }) => {
  const address = `${ip}:80`
  const toHost = ciliumEgress({ toEntities: ['host'] })
  const toAddress = egress(toBlock(`${ip}/32`, 80))
  test.each([
    ['only the address', [toAddress], 'unknown'],
    ['only the host', [toHost], 'unknown'],
    ['both', [toAddress, toHost], 'ok'],
    ['neither', [egress()], 'failed'],
  ])('with a rule for %s', (_what, policies, status) => {
    const objects = [...entranceCluster({ platform: 'Cilium with a tunnel', address }), ...policies]
    expect(statusesOf(objects, 'store/till', address)).toEqual(everywhere(status))
  })
})

describe.each([
  [{ hostname: 'stock-1.elb.example.net' }, 'stock-1.elb.example.net:7000'],
  [{ ip: '203.0.113.200', ipMode: 'Proxy' }, '203.0.113.200:7000'],
])('a load balancer that no node translates, %j', (entry, address) => {
  const cluster = entranceCluster({ platform: 'Calico with iptables', address })
  const objects = replaced(cluster, '{"ip":"203.0.113.200"}', JSON.stringify(entry))
  test.each([
    ['no policy', [], 'unknown'],
    ['a closed backend', [ingress()], 'unknown'],
    ['a closed client', [egress(toDns)], 'failed'],
  ])('with %s', (_what, policies, status) => {
    expect(statusesOf([...objects, ...policies], 'store/till', address)).toMatchObject(diagnosed(status))
  })

  test.each([[['store/till']], [['internet']], [[]]])('is named by its Service for the client %j', async (client) => {
    expect(await answerOf(objects, ['explain', ...client, address])).toMatch(/^UNKNOWN.*of Service store\/stock/)
  })
})

test.each(['Calico with iptables', 'Cilium with a tunnel'])(
  'under %s, no policy denies a pod its own loopback',
  async (platform) => {
    const address = '127.0.0.1:5432'
    const objects = [...entranceCluster({ platform, address }), egress()]
    for (const target of [address, 'localhost:5432'])
      expect(statusesOf(objects, 'store/till', target), target).toEqual(everywhere('ok'))
    expect(await answerOf(objects, ['explain', 'store/till', 'http://localhost:5432'])).toMatch(/^OK/)
  },
)

describe('a pod of EKS that has only IPv6', () => {
  const address = '198.51.100.20:443'
  const clusterWith = (variables: Record<string, string>): readonly object[] =>
    replaced(eksWith({ ENABLE_IPv6: 'true', ...variables }, address), '"10.42.1.9"', '"2001:db8:1::9"')

  test('reaches an IPv4 address through its second interface, which path does not model', async () => {
    const run = (...words: string[]) => answerOf(clusterWith({}), [...words, 'store/till', address])
    expect(await run('explain')).toMatch(/^OK/)
    expect(await run('policy', 'eval')).toMatch(/^ALLOWED/)
    expect(await run('path')).toContain('the path is unknown')
  })

  test('reaches no IPv4 address without that interface', async () => {
    const objects = clusterWith({ ENABLE_V4_EGRESS: 'false' })
    expect(await answerOf(objects, ['explain', 'store/till', address])).toMatch(/^FAIL.*no IPv4 egress/)
    expect(await answerOf(objects, ['policy', 'eval', 'store/till', address])).toMatch(/^DENIED/)
    expect(await answerOf(objects, ['check'])).toContain('turns its IPv4 egress off')
  })

  test.each([
    ['true', 'unknown'],
    ['false', 'failed'],
  ])('can reach a denied name over IPv4 if ENABLE_V4_EGRESS is %s', (value, status) => {
    const objects = [...clusterWith({ ENABLE_V4_EGRESS: value }), egress({ ports: toDns.ports })]
    expect(statusesOf(objects, 'store/till', 'api.example.net:443')).toMatchObject(diagnosed(status))
  })
})

test.each([
  ['api.example.net', /^ALLOWED/],
  ['api.exmaple.net', /^DENIED.*closest rule.*api\.exmaple\.net/],
])('policy eval compares a name with the rule for %s', async (matchName, expected) => {
  const lookups = { toPorts: [{ ports: [{ port: '53', protocol: 'ANY' }], rules: { dns: [{ matchPattern: '*' }] } }] }
  const policy = ciliumEgress({ toEntities: ['cluster'], ...lookups }, { toFQDNs: [{ matchName }] })
  const objects = [...entranceCluster({ platform: 'Cilium with a tunnel' }), policy]
  const out = await answerOf(objects, ['policy', 'eval', 'store/till', 'api.example.net:443'])
  expect(out).toMatch(expected)
  expect(out).not.toContain('8.8.8.8')
})

test.each([
  ['from a declared port is a reply', 7000, /^UNKNOWN store\/till → store\/stock:7000: reply packet dropped/],
  ['from any other port is a request', 20_000, /^FAIL store\/stock cannot reach store\/till\S*:42188/],
])('a denied packet to an ephemeral port %s', async (_what, port, expected) => {
  const closed = networkPolicy(till, { policyTypes: ['Ingress'] })
  const line = `Src IP: ${stock.ip} Src Port: ${port} Dest IP: 10.42.1.9 Dest Port: 42188 Proto: TCP Verdict: DENY`
  const objects = [...entranceCluster({ platform: 'the AWS VPC CNI' }), closed]
  expect(await answerOf(objects, ['explain', line])).toMatch(expected)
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
