/** GKE and EKS Auto Mode have their own kinds of policy for DNS names, which the review evaluates and writes. */
import { existsSync, readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Call } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const node = (name: string, labels: string, version: string) => `---
{apiVersion: v1, kind: Node, metadata: {name: ${name}, labels: {${labels}}}, status: {nodeInfo: {kubeletVersion: ${version}}, addresses: [{type: InternalIP, address: 192.168.7.1}]}}
`
const gke = (setting: string) => `${node('a', '', 'v1.33.5-gke.1200')}---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: anetd, namespace: kube-system, uid: anetd}
spec:
  selector: {matchLabels: {k8s-app: anetd}}
  template:
    metadata: {labels: {k8s-app: anetd}}
    spec: {hostNetwork: true, containers: [{name: cilium-agent, image: 'cilium/cilium:v1.17.8'}]}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: cilium-config, namespace: kube-system}, data: {${setting}}}
`
const eks = `${node('a', 'eks.amazonaws.com/compute-type: auto', 'v1.33.5-eks-113cf36')}---
{apiVersion: v1, kind: ConfigMap, metadata: {name: amazon-vpc-cni, namespace: kube-system}, data: {enable-network-policy-controller: 'true'}}
`

const platforms = [
  {
    kind: 'FQDNNetworkPolicy',
    apiVersion: 'networking.gke.io/v1alpha1',
    objects: gke("enable-fqdn-network-policy: 'true'"),
    rule: { matches: [{ name: 'pay.example.net' }] },
    deniedUnderWildcard: ['a.b.example.org', 'example.org'],
  },
  {
    kind: 'ApplicationNetworkPolicy',
    apiVersion: 'networking.k8s.aws/v1alpha1',
    objects: eks,
    rule: { to: [{ domainNames: ['pay.example.net'] }] },
    deniedUnderWildcard: ['example.org'],
  },
]

const pay: Call = ['shop/api', '151.101.1.10 pay.example.net', 443]
const sketchOf = (objects: string, ...calls: Call[]) => ({
  workloads: ['shop/api', 'shop/web'],
  calls: [['shop/web', 'shop/api', 8080] as const, ...calls],
  objects,
})
const deniedTitles = ({ items }) => items.filter(({ kind }) => kind === 'denied').map(({ title }) => title)

describe.each(platforms)('$kind', ({ kind, apiVersion, objects, rule, deniedUnderWildcard }) => {
  const file = `policies/shop/shop.api-deployment-names.${kind.toLowerCase()}.yaml`

  test('is written for a name, and allows its next address and no other name', async () => {
    const shop = statedCluster(sketchOf(objects, pay))
    expect(await shop.close()).toMatchObject({ status: 'ready', items: [] })
    expect(parse(shop.read(file))).toMatchObject({
      apiVersion,
      kind,
      spec: {
        podSelector: { matchLabels: { app: 'api' } },
        egress: [{ ...rule, ports: [{ port: 443, protocol: 'TCP' }] }],
      },
    })
    const moved: Call = ['shop/api', '151.101.65.7 pay.example.net', 443, [9]]
    shop.record(sketchOf(objects, pay, moved, ['shop/api', '151.101.1.10 other.example.net', 443]))
    expect(deniedTitles(await shop.review())).toEqual(['shop/api → other.example.net:443'])
  })

  test('takes a second name, and loses each name that is denied', async () => {
    const shop = statedCluster(sketchOf(objects, pay))
    const ids = deniedIds(await shop.review('--start', 'all'), 'pay.example.net')
    await shop.close()
    shop.record(sketchOf(objects, pay, ['shop/api', '10.20.1.15 db.example.net', 5432]))
    const [second] = deniedIds(await shop.review(), 'db.example.net')
    expect((await shop.review('--allow', second)).status).toBe('ready')
    expect(parse(shop.read(file)).spec.egress).toHaveLength(2)
    expect(await shop.review('--deny', ids[0])).toMatchObject({ status: 'ready' })
    expect(parse(shop.read(file)).spec.egress).toHaveLength(1)
    expect(await shop.review('--deny', second)).toMatchObject({ status: 'ready' })
    expect(existsSync(shop.path(file))).toBe(false)
  })

  test.each(['shop/api', 'shop/app=api', 'shop/*'])('has the wildcard of a pattern for %s', async (client) => {
    const names = ['a.example.org', 'a.b.example.org', 'example.org']
    const calls = names.map((name): Call => ['shop/api', `151.101.1.10 ${name}`, 443])
    const shop = statedCluster(sketchOf(objects))
    await shop.close()
    shop.record(sketchOf(objects, ...calls))
    const pattern = `${client} -> *.example.org:443`
    const result = await shop.review('--allow', pattern)
    expect(deniedTitles(result), result.err).toEqual(deniedUnderWildcard.map((name) => `shop/api → ${name}:443`))
    expect(deniedTitles(await shop.review('--remove', pattern))).toHaveLength(3)
  })
})

describe('an ApplicationNetworkPolicy that stays without a rule has no null list', () => {
  const file = 'policies/shop/shop.api-deployment-names.applicationnetworkpolicy.yaml'
  const emptied = { podSelector: { matchLabels: { app: 'api' } }, policyTypes: ['Egress'] }

  test('after a review denies the name of an applied one', async () => {
    const shop = statedCluster(sketchOf(eks, pay))
    const [id] = deniedIds(await shop.review('--start', 'all'), 'pay.example.net')
    await shop.close()
    shop.record(sketchOf(`${eks}---\n${shop.read(file)}`, pay))
    expect(await shop.review('--deny', id)).toMatchObject({ status: 'ready' })
    expect(parse(shop.read(file)).spec).toEqual(emptied)
  })

  test('after policy block, and takes the name again', async () => {
    const shop = statedCluster(sketchOf(eks, pay))
    await shop.close()
    const words = ['shop/api', 'pay.example.net:443', './policies', '--from', './cluster.yaml']
    expect(await shop.run('policy', 'block', ...words)).toMatchObject({ code: 0 })
    expect(parse(shop.read(file)).spec).toEqual(emptied)
    expect(await shop.run('policy', 'allow', ...words)).toMatchObject({ code: 0 })
    expect(parse(shop.read(file)).spec.egress).toHaveLength(1)
  })
})

function deniedIds({ items }, name: string): string[] {
  return items.filter(({ title }) => title.includes(name)).map(({ id }) => id)
}

const handWritten = (spec: string, version = 'v1alpha1') => `---
apiVersion: networking.gke.io/${version}
kind: FQDNNetworkPolicy
metadata: {name: api-pay, namespace: shop}
spec: {podSelector: {matchLabels: {app: api}}, ${spec}}
`
const allowsPay = handWritten('egress: [{matches: [{name: Pay.example.net.}], ports: [{port: 443}]}]')

test('an FQDNNetworkPolicy among the files allows its call', async () => {
  const shop = statedCluster(sketchOf(gke(''), pay))
  shop.write('policies/shop/names.yaml', allowsPay)
  expect(deniedTitles(await shop.review('--start', 'all'))).toEqual(['shop/web → shop/api:8080'])
})

test('an applied FQDNNetworkPolicy shows that the cluster serves the kind', async () => {
  const applied = allowsPay.replace(
    'name: api-pay',
    'name: api-pay, uid: u, ownerReferences: [{apiVersion: v1, kind: App, name: a}]',
  )
  const shop = statedCluster(sketchOf(gke('') + applied, pay, ['shop/web', '151.101.1.11 cdn.example.net', 443]))
  expect((await shop.close()).status).toBe('ready')
  expect(readdirSync(shop.path('policies/shop')).filter((name) => name.includes('fqdn'))).toEqual([
    'shop.web-deployment-names.fqdnnetworkpolicy.yaml',
  ])
})

test.each([
  ['GKE without the setting', gke('')],
  ['EKS with a node outside Auto Mode', eks + node('b', '', 'v1.33.5-eks-113cf36')],
])('%s is offered the addresses or the internet', async (_, objects) => {
  const { items } = await statedCluster(sketchOf(objects, pay)).review('--start', 'all')
  const { facts, choices } = items.find(({ title }) => title.includes('pay.example.net'))
  expect(facts).toContainEqual({ kind: 'no-name-rules' })
  expect(choices.map(({ effect }) => effect.kind)).toEqual(['allow-addresses', 'allow-internet', 'block-connections'])
})

test('a range of ports for a name is refused on GKE', async () => {
  const shop = statedCluster(sketchOf(platforms[0].objects))
  const { code, err } = await shop.review('--start', 'all', '--allow', 'shop/api -> pay.example.net:8000-9000')
  expect([code, err]).toEqual([2, expect.stringContaining('only single TCP or UDP ports')])
})

test.each(['8000-9000', '3868/SCTP'])('policy allow refuses a name with the ports %s on GKE', async (ports) => {
  const shop = statedCluster(sketchOf(platforms[0].objects))
  await shop.close()
  const { code, err } = await shop.run('policy', 'allow', 'shop/api', `pay.example.net:${ports}`, './policies')
  expect([code, err]).toEqual([2, expect.stringContaining('only single TCP or UDP ports')])
})

test.each([
  ['egress: []', 'it has no egress rule'],
  ['egress: [{ports: [{port: 443}]}]', 'a rule has no matches'],
  ["egress: [{matches: [{name: '*.example.net'}]}]", 'is not a valid name'],
  ['egress: [{matches: [{name: a.example, pattern: b.example}]}]', 'either a name or a pattern'],
  ['egress: [{matches: [{name: a.example}], ports: [{port: https}]}]', 'is not a valid port'],
  ['egress: [{matches: [{name: a.example}], ports: [{protocol: SCTP}]}]', 'is not a valid protocol'],
])('an FQDNNetworkPolicy with %s is an error', async (spec, problem) => {
  const shop = statedCluster(sketchOf(gke('')))
  shop.write('policies/shop/names.yaml', handWritten(spec))
  expect(await shop.review('--start', 'all')).toMatchObject({ code: 2, err: expect.stringContaining(problem) })
})

test.each([
  ['isolates its pods', allowsPay, [], 1],
  ['is unknown in another version', handWritten('egress: [{to: [{fqdns: [a.example]}]}]', 'v1alpha3'), [], 3],
  ['is unknown if it is invalid', handWritten('egress: []'), [], 3],
  ['is unknown under Calico', allowsPay, ['--semantics', 'calico'], 3],
])('an FQDNNetworkPolicy %s', async (_, policy, flags, status) => {
  const shop = statedCluster(sketchOf(gke('') + policy))
  const words = ['shop/deployment/api', 'shop/deployment/web:8080', '--from', './cluster.yaml', ...flags]
  expect((await shop.run('policy', 'eval', ...words)).code).toBe(status)
})

test('a handwritten FQDNNetworkPolicy keeps its last rule if nothing else restricts the egress of its pods', async () => {
  const shop = statedCluster(sketchOf(platforms[0].objects, pay))
  const { id } = (await shop.review('--start', 'all')).items.find(({ title }) => title.includes('pay.example.net'))
  const policy = `apiVersion: networking.gke.io/v1alpha1
kind: FQDNNetworkPolicy
metadata: {namespace: shop, name: pay}
spec:
  podSelector: {matchLabels: {app: api}}
  egress:
  - matches: [{name: pay.example.net}]
    ports: [{protocol: TCP, port: 443}]
`
  shop.write('policies/shop/pay.yaml', policy)
  expect(await shop.review('--start', 'all', '--direction', 'ingress', '--deny', id)).toMatchObject({
    code: 2,
    err: expect.stringContaining('would no longer restrict egress'),
  })
  expect(shop.read('policies/shop/pay.yaml')).toBe(policy)
})
