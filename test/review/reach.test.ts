import { expect, test } from 'vitest'
import { runWords } from '../support/run-words'

const app = (id: string, labels = `app: ${id.split('/')[1]}`): string => `
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: ${id.split('/')[0]}, name: ${id.split('/')[1]}}
spec:
  selector: {matchLabels: {${labels}}}
  template: {metadata: {labels: {${labels}}}, spec: {containers: [{name: c, image: x}]}}`

const policy = (namespace: string, name: string, spec: string): string => `
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: ${namespace}, name: ${name}}, spec: {${spec}}}`

const pods = (name: string): string => `podSelector: {matchLabels: {app: ${name}}}`
const dns =
  '{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {matchLabels: {k8s-app: kube-dns}}}'

const manifests = [
  ...['shop/web', 'shop/api', 'shop/db', 'ops/open'].map((id) => app(id)),
  app('kube-system/coredns', 'k8s-app: kube-dns'),
  '\n---\n{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: backend}, spec: {selector: {app: api}, ports: [{port: 80, targetPort: 8080}]}}',
  policy(
    'shop',
    'deny',
    `podSelector: {}, policyTypes: [Ingress, Egress], egress: [{to: [${dns}], ports: [{port: 53, protocol: UDP}]}]`,
  ),
  policy(
    'shop',
    'web',
    `${pods('web')}, ingress: [{from: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}], ports: [{port: 443}]}], egress: [{to: [{${pods('api')}}]}]`,
  ),
  policy(
    'shop',
    'api',
    `${pods('api')}, ingress: [{from: [{${pods('web')}}], ports: [{port: 8080}]}], egress: [{to: [{${pods('db')}}]}]`,
  ),
  policy(
    'shop',
    'db',
    `${pods('db')}, ingress: [{from: [{${pods('api')}}, {namespaceSelector: {}, podSelector: {matchLabels: {role: backup}}}], ports: [{port: 5432}]}]`,
  ),
].join('')

function run(objects: string, ...words: string[]) {
  const stdin = (async function* () {
    yield new TextEncoder().encode(objects)
  })()
  return runWords(['policy', 'reach', ...words, '--from', '-'], { stdin })
}

const reach = (pattern: string, ...more: string[]) => reachIn(manifests, pattern, ...more)

async function reachIn(objects: string, pattern: string, ...more: string[]) {
  const { code, out, err } = await run(objects, pattern, '-o', 'json', ...more)
  const result = JSON.parse(out || '{}')
  const stops = (path) => [path[0].from, ...path.map(({ to }) => to)].join(' ')
  return { code, err, ...result, stops: result.paths?.map(stops), beside: result.outsidePaths?.map(stops) }
}

test('a workload alone gets its ingress and its egress, with the peers that are not pods', async () => {
  const { code, out } = await run(manifests, 'shop/web')
  expect(code).toBe(0)
  expect(out).toMatch(
    /^Ingress: who can call shop\/web\nCLIENT +PORTS\n.*^ops\/open +unknown TCP 443\n.*^internet +TCP 443\n/ms,
  )
  expect(out).toMatch(/\nEgress: what shop\/web can call.*\nSERVER +PORTS\nshop\/api +TCP 8080\n$/)
  expect(await reach('shop/deploy/api')).toMatchObject({
    ingress: { paths: [[{ from: 'shop/web' }]] },
    egress: { paths: [[{ to: 'shop/db' }]] },
  })
})

test('a workload alone also gets the peers of its rules that have no pod yet', async () => {
  const reports = '{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: reports}}}'
  const objects =
    manifests + policy('shop', 'reports', `${pods('db')}, ingress: [{from: [${reports}], ports: [{port: 5432}]}]`)
  const { code, out } = await run(objects, 'shop/db')
  expect(code).toBe(0)
  expect(out).toMatch(
    /^shop\/api +TCP 5432\n.*no pod in the input.*^reports\/\* +TCP 5432 .*NetworkPolicy shop\/reports$/ms,
  )
  const { absentPeers } = await reachIn(objects, 'shop/db')
  expect(absentPeers.ingress.map(({ peer }) => peer)).toEqual(['*/role=backup', 'reports/*'])
  expect(absentPeers.egress).toEqual([])
})

test('a workload without any peer has status 1, and a misspelled one has status 2', async () => {
  const alone = manifests + app('shop/alone')
  expect(await run(alone, 'shop/alone')).toMatchObject({ code: 1, out: expect.stringMatching(/nothing.*nothing/s) })
  expect(await run(manifests, 'shop/bd')).toMatchObject({ code: 2, err: expect.stringContaining('shop/bd') })
})

test('lists the shortest path to each server, with the ports of each step', async () => {
  expect(await reach('internet -> shop/db', '--hops', '3')).toMatchObject({
    code: 0,
    paths: [
      [
        { from: 'internet', to: 'shop/web', ports: 'TCP 443' },
        { from: 'shop/web', to: 'shop/api', ports: 'TCP 8080' },
        { from: 'shop/api', to: 'shop/db', ports: 'TCP 5432' },
      ],
    ],
  })
  expect(await reach('internet -> shop/db', '--hops', '2')).toMatchObject({ code: 1, paths: [] })
})

test('the ports of the pattern limit only the last step', async () => {
  expect((await reach('shop/web -> *:5432', '--hops', '2')).stops).toEqual(['shop/web shop/api shop/db'])
})

test('cluster DNS is no stepping stone, and is a server only if the pattern names it', async () => {
  expect(await reach('shop/db -> *', '--hops', '3')).toMatchObject({ code: 1, stops: [] })
  expect((await reach('shop/db -> kube-system/coredns')).stops).toEqual(['shop/db kube-system/coredns'])
})

test('who can reach a server includes the internet beside the pods', async () => {
  expect(await reach('* -> shop/api', '--hops', '2')).toMatchObject({
    stops: ['shop/web shop/api'],
    beside: expect.arrayContaining(['internet shop/web shop/api']),
  })
})

test('a pod that can take the labels of a rule is the answer if no present one can connect', async () => {
  expect(await reach('ops/* -> shop/db')).toMatchObject({
    code: 0,
    isOnlyPossible: true,
    stops: ['a new pod in ops with role=backup shop/db'],
  })
  expect(await reach('ops/open -> shop/db')).toMatchObject({ code: 1 })
})

test('an end without addresses in the input is unknown', async () => {
  expect(await reach('shop/web -> api-server')).toMatchObject({ code: 3, doubt: 'no-addresses' })
})

test.each([
  ['shpo/* -> *', 'did you mean shop?'],
  ['shop/wbe -> *', 'did you mean shop/web?'],
  ['ops/web -> *', 'did you mean shop/deployment/web?'],
  ['shop/app=wbe -> *', 'did you mean app=web?'],
  ['* -> shop/backend', 'is a Service, and policies select pods; write shop/api'],
  ['* -> shop/api:80', 'write 8080'],
])('%s is refused with the name or port that was meant', async (pattern, hint) => {
  expect(await reach(pattern)).toMatchObject({ code: 2, err: expect.stringContaining(hint) })
})

const admitting = (...blocks: string[]): string =>
  manifests +
  policy(
    'shop',
    'admins',
    `${pods('db')}, ingress: [{from: [${blocks.map((one) => `{ipBlock: {${one}}}`)}], ports: [{port: 5432}]}]`,
  )

test('every range that a rule admits is listed beside the pods, with its length and its exceptions', async () => {
  const objects = admitting(
    'cidr: 10.50.0.0/24',
    'cidr: 172.20.0.0/16, except: [172.20.5.0/24]',
    'cidr: 203.0.114.0/24',
    'cidr: "fd00:1::/64"',
  )
  expect((await reachIn(objects, '* -> shop/db:5432')).beside).toEqual([
    '10.50.0.0/24 shop/db',
    '172.20.0.0/16 except 172.20.5.0/24 shop/db',
    '203.0.114.0/24 shop/db',
    'fd00:1::/64 shop/db',
  ])
  expect((await reachIn(objects, '10.0.0.0/8 -> shop/db')).stops).toEqual(['10.50.0.0/24 shop/db'])
  expect((await reachIn(objects, '10.50.0.7 -> shop/db')).stops).toEqual(['10.50.0.7 shop/db'])
})

test('a pod without a policy has one row for the private addresses, and the nodes if the input has them', async () => {
  expect((await reach('ops/open -> *')).beside).toEqual(['ops/open internet', 'ops/open private addresses'])
  const node =
    '{apiVersion: v1, kind: Node, metadata: {name: a}, status: {addresses: [{type: InternalIP, address: 10.50.0.4}]}}'
  const { beside } = await reachIn(`${admitting('cidr: 10.50.0.0/24')}\n---\n${node}`, '* -> shop/db')
  expect(beside).toContain('node a shop/db')
})

test('an unknown row has its reason and its rule', async () => {
  const objects = admitting('cidr: 10.50.0.0/24')
  const { unknownPaths } = await reachIn(objects, 'ops/open -> shop/db')
  expect(unknownPaths[0][0].undecidedRules).toEqual([
    { cause: 'pod-address', policy: 'NetworkPolicy shop/admins', path: 'spec.ingress[0]' },
  ])
  const { out } = await run(objects, '* -> shop/db')
  expect(out).toMatch(
    /Why .*ops\/open → shop\/db.*pod's\s+address.*Rule +spec.ingress\[0\] of NetworkPolicy shop\/admins/s,
  )
})
