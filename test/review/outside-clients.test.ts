/** The clients of a load balancer, which a change to its Service can cut off or give other addresses. */

import { cpSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'
import { manifestsOf, printObjects } from '../simulation/world-objects'
import { expandLines } from '../support/stored-lines'
import { variants } from '../support/variants'

/** Returns a closed shop with one outside client. `verb` decides about the other clients of its load balancer. */
async function closedShop({ platform = 'calico', client, verb = 'deny', policy }) {
  const shop = await reviewed({
    platform,
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [call(client, 'shop/web', 8080), call('shop/db', 'shop/web', 8080)],
  })
  shop.write('objects.json', shop.read('objects.json').replace('"Local"', `"${policy}"`))
  await shop.refresh()
  const entrance = shop.review.items.find(({ code }) => code === 'entrance-declared')
  const forOneClient = entrance.connections.flatMap(({ id, source }) => [
    source === 'any client' ? '--deny' : '--allow',
    id,
  ])
  const flags = verb === 'allow' ? ['--allow', entrance.id] : forOneClient
  expect(await shop.decide(...flags)).toBeUndefined()
  const choices = shop.review.items.flatMap(({ title }) => choiceOf(shop, title, 'allow') ?? [])
  expect(await shop.decide(...choices.flatMap(({ args }) => args))).toBeUndefined()
  expect(shop.attempts.every(shop.access())).toBe(true)
  expect(shop.review.status).toBe('ready')
  const workloads = manifestsOf(shop.world, web, shop.day).filter(({ kind }) => kind !== 'Service')
  shop.write('policies/web.yaml', printObjects(workloads))
  writeService(shop, { externalTrafficPolicy: policy })
  cpSync(shop.path('policies'), shop.path('base'), { recursive: true })
  return shop
}

function writeService(shop, { name = 'web', ...fields }) {
  const spec = { type: 'LoadBalancer', selector: web.selector, ports: [{ port: 8080 }], ...fields }
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { namespace: 'shop', name }, spec }
  shop.write('policies/service.yaml', JSON.stringify(service))
}

function admit(shop, ...cidrs) {
  const ingress = [{ from: cidrs.map((cidr) => ({ ipBlock: { cidr } })), ports: [{ port: 8080 }] }]
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { namespace: 'shop', name: 'next-addresses' },
    spec: { podSelector: { matchLabels: web.selector }, ingress },
  }
  shop.write('policies/shop/next-addresses.yaml', JSON.stringify(policy))
}

async function reviewChange(shop, itemCode = 'connection-unknown', ...flags) {
  const { code, out } = await shop.run(
    'policy',
    'review',
    './policies',
    '--base',
    './base',
    ...shop.inputs,
    ...flags,
    '-o',
    'json',
  )
  const cut = JSON.parse(out).items.filter((item) => item.code === itemCode)
  return { code, cut }
}

test.each(
  variants(2, [
    ['calico', 'office', 'Local', undefined, '10.30.0.5'],
    ['cilium', 'nodes', 'Cluster', 'Local', 'the nodes'],
    ['calico', 'office', 'Local', 'Cluster', '10.30.0.5'],
    ['cilium', 'office', 'Local', 'Cluster', '10.30.0.5'],
    ['calico', 'nodes', 'Cluster', 'Local', 'the nodes'],
  ]),
)('on %s, a rule for the %s does not survive a change from %s to %s', async (platform, client, policy, next, name) => {
  const shop = await closedShop({ platform, client, policy })
  writeService(shop, { externalTrafficPolicy: next })
  const { code, cut } = await reviewChange(shop)
  expect([code, cut.map(({ title }) => title)]).toEqual([1, [`${name} → shop/web:8080`]])

  expect(await shop.decide('--allow', cut[0].id)).toBeUndefined()
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test.each(
  variants(2, [
    ['cilium', 'office', 'Local', 'Cluster'],
    ['calico', 'nodes', 'Cluster', 'Local'],
    ['calico', 'office', 'Local', 'Cluster'],
    ['cilium', 'nodes', 'Cluster', 'Local'],
  ]),
)('on %s, a rule for any client admits the %s after a change from %s to %s', async (platform, client, policy, next) => {
  const shop = await closedShop({ platform, client, policy, verb: 'allow' })
  writeService(shop, { externalTrafficPolicy: next })
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test('another edit of the Service cuts no client', async () => {
  const shop = await closedShop({ client: 'office', policy: 'Local' })
  writeService(shop, { externalTrafficPolicy: 'Local', sessionAffinity: 'ClientIP' })
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test('a rule for the nodes must have the addresses of their tunnels, as that of the pattern does', async () => {
  const shop = await closedShop({ client: 'office', policy: 'Local' })
  const objects = JSON.parse(shop.read('objects.json'))
  const node = objects.items.find(({ kind }) => kind === 'Node')
  node.metadata.annotations = { 'projectcalico.org/IPv4VXLANTunnelAddr': '10.244.200.64' }
  shop.write('objects.json', JSON.stringify(objects))
  writeService(shop, { externalTrafficPolicy: 'Cluster' })
  admit(shop, '192.168.10.0/24')
  expect((await reviewChange(shop)).cut).toHaveLength(1)

  rmSync(shop.path('policies/shop/next-addresses.yaml'))
  expect(await shop.decide('--allow', 'nodes -> shop/web:8080')).toBeUndefined()
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test('a rule for the source ranges admits the clients that came through the nodes', async () => {
  const shop = await closedShop({ client: 'nodes', policy: 'Cluster' })
  writeService(shop, { externalTrafficPolicy: 'Local', loadBalancerSourceRanges: ['10.30.0.0/16'] })
  admit(shop, '10.30.0.0/24')
  expect((await reviewChange(shop)).cut).toHaveLength(1)
  admit(shop, '10.30.0.0/16')
  expect((await reviewChange(shop)).cut).toEqual([])
})

const ofVisitors = ['public clients → shop/web:8080']

test.each([
  ['visitors', { type: 'ClusterIP', externalTrafficPolicy: undefined }, { failing: ofVisitors }],
  ['visitors', { type: 'NodePort' }, { unproven: ofVisitors }],
  ['visitors', { name: 'web-lb' }, { unproven: ofVisitors }],
  ['visitors', { ports: [{ port: 80, targetPort: 8080 }] }, { unproven: ofVisitors }],
  ['visitors', { loadBalancerSourceRanges: ['10.0.0.0/8'] }, { failing: ofVisitors }],
  ['office', { loadBalancerSourceRanges: ['10.31.0.0/16'] }, { unproven: ['10.30.0.5 → shop/web:8080'] }],
])('the %s lose their entrance with %j', async (client, fields, callers) => {
  const shop = await closedShop({ client, policy: 'Local', verb: 'allow' })
  writeService(shop, { externalTrafficPolicy: 'Local', ...fields })
  const { code, cut } = await reviewChange(shop, 'service-port-lost')
  expect(code).not.toBe(0)
  expect(cut.at(-1).facts[0]).toMatchObject({ failing: [], unproven: [], ...callers })
  const accepting = cut.flatMap(({ id }) => ['--allow', id])
  expect(await reviewChange(shop, 'service-port-lost', ...accepting)).toEqual({ code: 0, cut: [] })
})

test('narrowed source ranges cut the recorded clients that they leave out, and the first line names the Service', async () => {
  const shop = await closedShop({ client: 'visitors', policy: 'Local', verb: 'allow' })
  const narrow = (...loadBalancerSourceRanges) =>
    writeService(shop, { externalTrafficPolicy: 'Local', loadBalancerSourceRanges })
  narrow('0.0.0.0/1', '128.0.0.0/1')
  cpSync(shop.path('policies'), shop.path('base'), { recursive: true })
  narrow('10.0.0.0/8')
  const { code, out } = await shop.run('policy', 'review', './policies', '--base', './base', ...shop.inputs)
  expect(code).toBe(1)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(
    /^NOT READY .*Service shop\/web \(loadBalancerSourceRanges\).*public clients/,
  )
})

test('the acceptance of one lost entrance does not cover the next edit', async () => {
  const shop = await closedShop({ client: 'office', policy: 'Local', verb: 'allow' })
  writeService(shop, { type: 'NodePort', externalTrafficPolicy: 'Local' })
  const { cut } = await reviewChange(shop, 'service-port-lost')
  expect((await reviewChange(shop, 'service-port-lost', '--allow', cut[0].id)).code).toBe(0)
  cpSync(shop.path('policies'), shop.path('base'), { recursive: true })
  writeService(shop, { type: 'ClusterIP' })
  expect((await reviewChange(shop, 'service-port-lost')).cut).toHaveLength(1)
})

test.each([
  ['office', { loadBalancerSourceRanges: ['10.30.0.0/16'] }],
  ['visitors', { loadBalancerSourceRanges: ['0.0.0.0/0'] }],
  ['visitors', { ports: [{ name: 'http', port: 8080, nodePort: 30080 }] }],
  // Under Local, the call of a node is its own.
  ['nodes', { type: 'ClusterIP', externalTrafficPolicy: undefined }],
])('the %s keep their access with %j', async (client, fields) => {
  const shop = await closedShop({ client, policy: 'Local', verb: 'allow' })
  writeService(shop, { externalTrafficPolicy: 'Local', ...fields })
  expect(await reviewChange(shop, 'service-port-lost')).toEqual({ code: 0, cut: [] })
})

test.each(['office', 'visitors'])('blocking any client keeps the allowed access of the %s', async (client) => {
  const shop = await closedShop({ client, policy: 'Local', verb: 'allow' })
  const [, id] = /^allow (\w+) everyone/m.exec(expandLines(shop.read('policies/shop/portolan-access.txt')))
  expect(await shop.decide('--deny', id)).toBeUndefined()
  const results = shop.attempts.filter((attempt) => attempt.client.id === client).map(shop.access())
  expect([...new Set(results)]).toEqual([true])
})

test.each([
  ['Cluster', 'internet -> shop/*', [], 'refuted'],
  ['Cluster', '203.0.113.0/24 -> shop/web', [], 'refuted'],
  ['Cluster', 'internet -> shop/*', ['--except', 'internet -> shop/web:8080'], 'enforced'],
  ['Cluster', 'internet -> shop/db', [], 'enforced'],
  ['Local', 'internet -> shop/*', [], 'enforced'],
])('with admitted nodes and %s, never %s %j is %s', async (policy, pattern, flags, state) => {
  const shop = await closedShop({ client: 'nodes', policy })
  const objects = JSON.parse(shop.read('objects.json'))
  objects.items.push(...shop.policies())
  shop.write('objects.json', JSON.stringify(objects))
  expect(await shop.decide('--never', pattern, ...flags)).toBeUndefined()
  const [guarantee] = shop.review.summary.patterns.guarantees
  expect([guarantee.state, guarantee.status]).toEqual([state, state === 'refuted' ? 'violated' : 'holds'])
})
