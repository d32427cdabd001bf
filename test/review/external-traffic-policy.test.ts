/** A pull request that changes the `externalTrafficPolicy` of a Service, and so the addresses of its clients. */
import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'

const anyClient = 'any client → shop/web:8080'

/** Returns a closed shop with one outside client. `verb` decides about the other clients of its load balancer. */
async function closedShop({ platform = 'calico', client, verb = 'deny', policy }) {
  const shop = await reviewed({
    platform,
    workloads: [{ ...web, entrance: 'load-balancer' }, db],
    calls: [call(client, 'shop/web', 8080), call('shop/db', 'shop/web', 8080)],
  })
  shop.write('objects.json', shop.read('objects.json').replace('"Local"', `"${policy}"`))
  await shop.refresh()
  const { connections } = shop.review.items.find(({ title }) => title === anyClient)
  const flags = connections.flatMap(({ id, source }) => [source === 'any client' ? `--${verb}` : '--allow', id])
  expect(await shop.decide(...flags)).toBeUndefined()
  const choices = shop.review.items.flatMap(({ title }) => choiceOf(shop, title, 'allow') ?? [])
  expect(await shop.decide(...choices.flatMap(({ args }) => args))).toBeUndefined()
  expect(shop.attempts.every(shop.access())).toBe(true)
  expect(shop.review.status).toBe('ready')
  writeService(shop, { externalTrafficPolicy: policy })
  cpSync(shop.path('policies'), shop.path('base'), { recursive: true })
  return shop
}

function writeService(shop, fields) {
  const spec = { type: 'LoadBalancer', selector: web.selector, ports: [{ port: 8080 }], ...fields }
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { namespace: 'shop', name: 'web' }, spec }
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

async function reviewChange(shop) {
  const { code, out } = await shop.run(
    'policy',
    'review',
    './policies',
    '--base',
    './base',
    ...shop.inputs,
    '-o',
    'json',
  )
  const cut = JSON.parse(out).items.filter((item) => item.code === 'connection-unknown')
  return { code, cut }
}

test.each([
  ['calico', 'office', 'Local', 'Cluster', '10.30.0.5'],
  ['cilium', 'office', 'Local', 'Cluster', '10.30.0.5'],
  ['calico', 'office', 'Local', undefined, '10.30.0.5'],
  ['calico', 'nodes', 'Cluster', 'Local', 'the nodes'],
  ['cilium', 'nodes', 'Cluster', 'Local', 'the nodes'],
])('on %s, a rule for the %s does not survive a change from %s to %s', async (platform, client, policy, next, name) => {
  const shop = await closedShop({ platform, client, policy })
  writeService(shop, { externalTrafficPolicy: next })
  const { code, cut } = await reviewChange(shop)
  expect([code, cut.map(({ title }) => title)]).toEqual([1, [`${name} → shop/web:8080`]])

  expect(await shop.decide('--allow', cut[0].id)).toBeUndefined()
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test.each([
  ['calico', 'office', 'Local', 'Cluster'],
  ['cilium', 'office', 'Local', 'Cluster'],
  ['calico', 'nodes', 'Cluster', 'Local'],
  ['cilium', 'nodes', 'Cluster', 'Local'],
])(
  'on %s, a rule for any client admits the %s after a change from %s to %s',
  async (platform, client, policy, next) => {
    const shop = await closedShop({ platform, client, policy, verb: 'allow' })
    writeService(shop, { externalTrafficPolicy: next })
    expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
  },
)

test('another edit of the Service cuts no client', async () => {
  const shop = await closedShop({ client: 'office', policy: 'Local' })
  writeService(shop, { externalTrafficPolicy: 'Local', sessionAffinity: 'ClientIP' })
  expect(await reviewChange(shop)).toEqual({ code: 0, cut: [] })
})

test('a rule for the nodes must also have the addresses of their tunnels', async () => {
  const shop = await closedShop({ client: 'office', policy: 'Local' })
  writeService(shop, { externalTrafficPolicy: 'Cluster' })
  admit(shop, '192.168.10.0/24')
  expect((await reviewChange(shop)).cut).toHaveLength(1)
  admit(shop, '192.168.10.0/24', '10.244.0.0/14')
  expect((await reviewChange(shop)).cut).toEqual([])
})

test('a rule for the source ranges admits the clients that came through the nodes', async () => {
  const shop = await closedShop({ client: 'nodes', policy: 'Cluster' })
  writeService(shop, { externalTrafficPolicy: 'Local', loadBalancerSourceRanges: ['10.30.0.0/16'] })
  admit(shop, '10.30.0.0/24')
  expect((await reviewChange(shop)).cut).toHaveLength(1)
  admit(shop, '10.30.0.0/16')
  expect((await reviewChange(shop)).cut).toEqual([])
})
