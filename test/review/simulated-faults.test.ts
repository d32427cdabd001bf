import { renameSync } from 'node:fs'
import { expect, test } from 'vitest'
import { finishReview } from '../simulation/finish-review'
import { proxyConnectionsOf, withMesh } from '../simulation/mesh'
import type { Scenario } from '../simulation/scenario'
import { defaultDenyOf } from '../simulation/session'
import { call, choiceOf, db, everyDay, hosts, reviewed, web } from '../simulation/small-shop'
import { daysBetween, type Host } from '../simulation/world'
import { expandLines } from '../support/stored-lines'

test.each([
  ['world', false],
  ['kube-apiserver', false],
  ['remote-node', true],
])('with a Cilium rule for %s, the call to a managed API server is denied: %s', async (entity, isDenied) => {
  const spec = { endpointSelector: {}, egress: [{ toEntities: [entity] }] }
  const policy = { ...defaultDenyOf('shop'), apiVersion: 'cilium.io/v2', kind: 'CiliumNetworkPolicy', spec }
  const shop = await reviewed({ platform: 'cilium', calls: [call('shop/web', 'api-server', 6443)], policies: [policy] })
  expect(choiceOf(shop, 'shop/web → the API server:6443', 'allow') !== undefined).toBe(isDenied)
})

test.each([
  ['cilium', ['The rule admits private addresses outside the cluster too.']],
  ['calico', []],
] as const)('on %s, the choice for public clients says whether it admits private ones', async (platform, warnings) => {
  const shop = await reviewed({ platform, calls: [call('visitors', 'shop/web', 8080)] })
  expect(choiceOf(shop, 'public clients → shop/web:8080', 'allow')).toMatchObject({ warnings })
})

test.each([
  ['one member', ['shop/web']],
  ['two members', ['shop/web', 'shop/api']],
])('a denial of the public clients of %s holds with and without the group', async (_, servers) => {
  const shop = await reviewed({
    workloads: [web, { ...web, name: 'api', subnet: 3, selector: { app: 'api' } }],
    calls: servers.map((server) => call('visitors', server, 8080)),
  })
  const asked = () => shop.review.items.map(({ title }) => title).filter((title) => title.startsWith('public clients'))
  expect(await shop.decide('--group', 'shop/*')).toBeUndefined()
  expect(asked()).toEqual(['public clients → shop/*:8080'])

  expect(await shop.decide(...choiceOf(shop, 'public clients → shop/*:8080', 'deny').args)).toBeUndefined()
  expect(asked()).toEqual([])
  expect(await shop.decide('--remove', 'shop/*')).toBeUndefined()
  expect(asked()).toEqual([])
})

const handwritten = (name: string, spec: object) => ({
  ...defaultDenyOf('shop'),
  metadata: { namespace: 'shop', name },
  spec,
})

test('the choice for an undecided connection says that its rule is for the whole group', async () => {
  const shop = await reviewed({
    workloads: [web, { ...db, labels: { tier: 'data' } }],
    calls: [call('office', 'shop/web', 8080), { ...call('shop/web', 'shop/db', 5432), days: [12] }],
  })
  await shop.decide('--group', 'shop/tier=data', '--allow', 'shop/* -> shop/*:*')
  await finishReview(shop)
  shop.pass(3)
  await shop.refresh()
  expect(choiceOf(shop, 'shop/web → shop/db:5432', 'allow').risks).toContainEqual({
    kind: 'admits-group',
    groups: ['shop/tier=data'],
  })
})

test('a group leaves a pod out if a handwritten rule excludes its label', async () => {
  const notPublic = { matchExpressions: [{ key: 'zone', operator: 'NotIn', values: ['public'] }] }
  const ingress = [{ from: [{ podSelector: notPublic }], ports: [{ port: 5432 }] }]
  const shop = await reviewed({
    workloads: [{ ...web, labels: { tier: 'front' } }, db],
    calls: [call('shop/web', 'shop/db', 5432)],
    policies: [handwritten('db', { podSelector: { matchLabels: db.selector }, ingress })],
  })
  await shop.decide('--group', 'shop/tier=front')
  await finishReview(shop)
  const [attempt] = shop.attempts.filter(({ port }) => port === 5432)
  const admits = (labels) => shop.access()({ ...attempt, client: { ...attempt.client, workload: undefined, labels } })
  expect(admits({ tier: 'front' })).toBe(true)
  expect(admits({ tier: 'front', zone: 'public' })).toBe(false)
})

test('no choice deletes a handwritten rule that another workload needs', async () => {
  const egress = [{ to: [{ ipBlock: { cidr: '10.30.0.5/32' } }], ports: [{ port: 443 }] }]
  const shop = await reviewed({
    calls: [call('shop/web', 'office', 443), call('shop/db', 'office', 443)],
    policies: [handwritten('office', { podSelector: {}, policyTypes: ['Egress'], egress })],
  })
  shop.write('policies/shop/portolan-decisions.txt', 'deny 0000000a shop/db → 10.30.0.5:443\n')
  await shop.refresh()
  const admitted = shop.review.items.find(({ code }) => code === 'connection-admitted')
  expect(admitted).toMatchObject({
    facts: expect.arrayContaining([expect.objectContaining({ needsHandEdit: true })]),
    choices: [{ verb: 'allow' }],
  })
})

test('a denial of the nodes leaves the health probes of ambient mode on that port', async () => {
  const mesh = { kind: 'ambient', namespaces: ['shop'] } as const
  const workloads = [db, ...withMesh({ namespaces: {}, workloads: [] }, mesh).workloads]
  const shop = await reviewed({
    platform: 'eks-auto',
    mesh,
    namespaces: { 'kube-system': {}, 'istio-system': {}, shop: {} },
    workloads,
    calls: [call('nodes', 'shop/db', 5432)],
  })
  expect(await shop.decide(...choiceOf(shop, 'the nodes → shop/db:5432', 'deny').args)).toBeUndefined()
  await shop.decide('--allow', 'usual')
  expect(proxyConnectionsOf(shop.world, shop.day).map(shop.closedAccess())).toEqual([true])
})

test('a new backend of a Service makes no new traffic with the call of its group', async () => {
  const stable = { ...web, selector: { app: 'web' }, labels: { track: 'stable' } }
  const canary = { ...web, name: 'canary', subnet: 3, selector: { app: 'web', track: 'canary' }, firstDay: 11 }
  const daily = (client, server, port, from = 0) => ({ ...call(client, server, port), days: daysBetween(from, 20) })
  const shop = await reviewed({
    workloads: [stable, canary, db, { ...web, name: 'front', subnet: 4, selector: { app: 'front' } }],
    calls: [
      daily('shop/front', 'shop/web', 8080),
      daily('shop/web', 'shop/db', 5432),
      daily('shop/canary', 'shop/db', 5432, 11),
    ],
  })
  await shop.decide('--group', 'shop/app=web')
  await finishReview(shop)
  shop.pass(2)
  await shop.refresh()
  expect(shop.review.items.filter(({ code }) => code === 'connection-undecided')).toEqual([])
})

test('the ports of an allowed range are no new traffic of a group once they recur', async () => {
  const ports = [33_977, 46_001, 37_841, 50_051, 41_234, 58_111]
  const pools = ['a', 'b'].map((pool, at) => ({
    ...web,
    name: `pool-${pool}`,
    subnet: 20 + at,
    selector: { app: 'pool', pool },
  }))
  const shop = await reviewed({
    platform: 'cilium',
    days: 9,
    workloads: [db, ...pools],
    calls: pools.map(({ name }) => ({ ...call('shop/db', `shop/${name}`, 0), ports, days: daysBetween(0, 70) })),
  })
  await shop.decide('--group', 'shop/app=pool')
  await finishReview(shop)
  expect(shop.read('policies/shop/portolan-access.txt')).toContain(':32768-60999')
  shop.pass(3)
  await shop.refresh()
  expect(shop.review.items.filter(({ code }) => code === 'connection-undecided')).toEqual([])
})

test('a wait can be answered if its decision is at the top, and its stored access in a directory', async () => {
  const shop = await reviewed({ calls: [{ ...call('shop/web', 'shop/db', 5432), days: [8] }] })
  const [, id] = choiceOf(shop, 'shop/web → shop/db:5432', 'allow').args
  await shop.decide('--ask', id)
  renameSync(shop.path('policies/shop/portolan-decisions.txt'), shop.path('policies/portolan-decisions.txt'))
  expect(await shop.decide('--allow', id)).toBeUndefined()
  expect(expandLines(shop.read('policies/shop/portolan-access.txt'))).toContain(`allow ${id}`)
})

test('--remove keeps a rule that also admits the pods of future namespaces, and closes the other end', async () => {
  const from = [{ namespaceSelector: {}, podSelector: { matchLabels: web.selector } }]
  const spec = { podSelector: { matchLabels: db.selector }, ingress: [{ from, ports: [{ port: 5432 }] }] }
  const shop = await reviewed({
    calls: [call('shop/web', 'shop/db', 5432)],
    policies: [{ ...defaultDenyOf('shop'), spec }],
  })
  await shop.decide('--allow', 'usual')
  expect(await shop.decide('--remove', 'shop/web -> shop/db:5432')).toBeUndefined()
  const clients = shop.probes
    .filter(shop.access())
    .filter(({ server }) => server.id === 'shop/db')
    .map(({ client }) => client.id)
  expect(new Set(clients)).toEqual(new Set(['later/stranger']))
})

test('on GKE, the rule for clients on the internet admits no private address through ::/0', async () => {
  const shop = await reviewed({ platform: 'gke', calls: [call('shop/web', 'shop/db', 5432)] })
  await shop.decide('--allow', 'usual', '--allow', 'internet -> shop/web:8080')
  const from = ['--from', './objects.json', '--from', './policies']
  const statusOf = async (client: string) =>
    (await shop.run('policy', 'eval', client, 'shop/deployment/web:8080', ...from)).code
  expect([await statusOf('81.2.69.1'), await statusOf('10.30.0.5')]).toEqual([0, 1])
})

test('a move whose repair states a pattern is not among the usual connections, because --allow usual leaves it', async () => {
  const orders: Host = {
    id: 'orders',
    kind: 'outside',
    name: 'orders.example.com',
    addresses: ['10.20.1.15', '10.20.2.15'],
    daysPerAddress: 14,
  }
  const shop = await reviewed({
    hosts: [orders],
    workloads: [{ ...web, labels: { role: 'primary' } }],
    calls: [{ ...call('shop/web', 'orders', 5432), days: daysBetween(0, 14) }],
  })
  await shop.decide('--allow', 'shop/role=primary -> 10.20.1.0/24:*')
  shop.pass(5)
  await shop.decide('--allow', 'usual')
  expect(shop.review.items.find(({ code }) => code === 'server-moved')).toMatchObject({ section: 'question' })
})

test('a range of ports is one item, also if the namespace of its client allows one of them', async () => {
  const spec = { podSelector: {}, egress: [{ ports: [{ port: 33977 }] }] }
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [web, { ...db, namespace: 'data' }],
    calls: [
      { client: 'shop/web', server: 'data/db', ports: [33977, 46001, 37841, 50051, 41234, 58111], days: everyDay },
    ],
    policies: [{ ...defaultDenyOf('shop'), spec }],
  })
  await shop.decide(...choiceOf(shop, 'shop/web → data/db:32768-60999', 'allow').args)
  expect(shop.attempts.every(shop.access())).toBe(true)
})

test('on GKE, a pattern for the nodes is refused before it is stored', async () => {
  const shop = await reviewed({ platform: 'gke', calls: [call('shop/web', 'shop/db', 5432)] })
  expect(await shop.decide('--allow', 'nodes -> shop/web:8080')).toContain('no rule can name the nodes')
})

test('the DNS proxy is not offered against a guarantee', async () => {
  const shop = await reviewed({ platform: 'cilium', calls: [call('shop/web', 'kube-system/kube-dns', 53)] })
  const codes = () => shop.review.items.map(({ code }) => code)
  expect(codes()).toContain('dns-proxy-offered')
  await shop.decide('--never', 'shop/web -> kube-system/*:53/UDP')
  expect(codes()).not.toContain('dns-proxy-offered')
})

test('a pattern for the internet keeps the rule for a declared name, whose address can be private', async () => {
  const shop = await reviewed({
    platform: 'eks-auto',
    hosts: [{ id: 'orders', kind: 'outside', name: 'orders.db.example.com', addresses: ['10.20.1.15'] }],
    calls: [call('shop/web', 'shop/db', 5432), { ...call('shop/web', 'orders', 5432), days: [], setting: 'DB_URL' }],
  })
  await shop.decide(...choiceOf(shop, 'shop/web → orders.db.example.com:5432', 'allow').args)
  expect(await shop.decide('--allow', 'shop/* -> internet:5432')).toBeUndefined()
  expect(JSON.stringify(shop.policies())).toContain('orders.db.example.com')
})

test('a guarantee about a label that its client lacks leaves a connection usual, as policy allow stores it', async () => {
  const primary = { ...db, name: 'primary', subnet: 3, selector: { role: 'primary' } }
  const shop = await reviewed({ workloads: [web, db, primary], calls: [call('shop/web', 'shop/db', 5432)] })
  await shop.decide('--never', 'shop/role=primary -> shop/db:5432')
  expect(await shop.decide('--allow', 'usual')).toBeUndefined()
  expect(shop.review.items.map(({ title }) => title)).not.toContain('shop/web → shop/db:5432')
  expect(shop.review.summary.patterns.guarantees).toMatchObject([{ status: 'holds' }])
})

test('a guarantee about another value of the label that a rule tests leaves its connection usual', async () => {
  const shop = await reviewed({ calls: [call('shop/web', 'shop/db', 5432)] })
  await shop.decide('--never', 'shop/app=db -> shop/*')
  expect(choiceOf(shop, 'shop/web → shop/db:5432', 'allow')).toBeDefined()
})

test('a pattern for the internet is not READY once its rule has lost a block', async () => {
  const shop = await reviewed({ platform: 'eks', calls: [call('shop/web', 'shop/db', 5432)] })
  const codes = () => shop.review.items.map(({ code }) => code)
  await shop.decide('--allow', 'usual', '--allow', 'shop/web -> internet:443')
  expect(codes()).not.toContain('pattern-denied')
  for (const { name, text } of shop.files()) shop.write(`policies/${name}`, text.replace(/.*32\.0\.0\.0\/3.*\n/, ''))
  await shop.refresh()
  expect(codes()).toContain('pattern-denied')
})

test('a rule for the internet can leave out the reserved ranges', async () => {
  const shop = await reviewed({ calls: [call('shop/web', 'shop/db', 5432)] })
  await shop.decide('--allow', 'usual', '--allow', 'shop/web -> internet:443')
  const reserved = '0.0.0.0/8, 127.0.0.0/8, 192.0.2.0/24, 198.18.0.0/15, 224.0.0.0/4, 240.0.0.0/4'
  for (const { name, text } of shop.files())
    shop.write(`policies/${name}`, text.replace('10.0.0.0/8', `$&, ${reserved}`))
  await shop.refresh()
  expect(JSON.stringify(shop.policies())).toContain('198.18.0.0/15')
  expect(shop.review.items.map(({ code }) => code)).not.toContain('pattern-denied')
})

test("denying one member's call leaves the other members of its group their own rule", async () => {
  const shop = await reviewed({ calls: [call('shop/web', 'office', 443), call('shop/db', 'office', 443)] })
  const [, id] = choiceOf(shop, 'shop/db → 10.30.0.5:443', 'allow').args
  await shop.decide('--allow', 'usual', '--ask', id)
  await shop.decide('--group', 'shop/*')
  expect(await shop.decide('--deny', id)).toBeUndefined()
  const working = shop.attempts.filter(({ port }) => port === 443).filter(shop.access())
  expect(new Set(working.map(({ client }) => client.id))).toEqual(new Set(['shop/web']))
})

test('the id of blocked DNS lookups restores them in a namespace that has only its egress closed', async () => {
  const policies = [{ ...defaultDenyOf('shop'), spec: { podSelector: {}, policyTypes: ['Egress'] } }]
  const lookups = { ...call('shop/web', 'kube-system/kube-dns', 53), days: daysBetween(0, 20) }
  const shop = await reviewed({ workloads: [web], calls: [lookups], policies })
  shop.applied = policies
  shop.pass(2)
  await shop.refresh()
  expect(await shop.decide(...choiceOf(shop, 'shop/web → cluster DNS:53/UDP and TCP', 'allow').args)).toBeUndefined()
  for (const protocol of ['TCP', 'UDP'] as const) expect(shop.access()({ ...shop.attempts[0], protocol })).toBe(true)
})

test('a declared call against a guarantee is not part of the item of its unseen server', async () => {
  const declared = { ...call('shop/web', 'shop/db', 5432), days: [], setting: 'DB_URL' }
  const shop = await reviewed({ calls: [call('shop/web', 'office', 443), declared] })
  await shop.decide('--never', 'shop/web -> shop/db')
  expect(await shop.decide(...choiceOf(shop, 'Deployment shop/db', 'allow').args)).toBeUndefined()
  expect(shop.review.summary.patterns.guarantees).toMatchObject([{ status: 'holds' }])
  expect(choiceOf(shop, 'shop/web → shop/db:5432', 'deny')).toBeDefined()
})

test.each(['eks-auto', 'cilium'] as const)('on %s, closing an address keeps the rule for a name', async (platform) => {
  const shop = await reviewed({
    platform,
    hosts: [
      ...hosts,
      { id: 'stats', kind: 'outside', name: 'stats.example.com', addresses: ['151.101.9.75'] },
      { id: 'shell', kind: 'outside', addresses: ['45.33.32.156'] },
    ],
    calls: [call('shop/web', 'stats', 443), call('shop/web', 'shell', 443)],
  })
  const [, id] = choiceOf(shop, 'shop/web → 45.33.32.156:443', 'allow').args
  const working = () => new Set(shop.attempts.filter(shop.access()).map(({ server }) => server.id))
  await shop.decide('--allow', id, ...choiceOf(shop, 'shop/web → stats.example.com:443', 'allow').args)
  expect(working()).toEqual(new Set(['stats', 'shell']))
  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect(working()).toEqual(new Set(['stats']))

  const egress = [{ to: [{ ipBlock: { cidr: '45.33.32.156/32' } }], ports: [{ port: 443 }] }]
  const spec = { podSelector: { matchLabels: web.selector }, policyTypes: ['Egress'], egress }
  shop.writePolicies('policies', [{ ...defaultDenyOf('shop'), metadata: { namespace: 'shop', name: 'old' }, spec }])
  await shop.refresh()
  expect(await shop.decide(...choiceOf(shop, 'shop/web → 45.33.32.156:443', 'remove').args)).toBeUndefined()
  expect(working()).toEqual(new Set(['stats']))
})

test('a pattern that leaves out a denied address is not blamed for another rule that admits it', async () => {
  const shop = await reviewed({
    hosts: [...hosts, { id: 'shell', kind: 'outside', addresses: ['45.33.32.156'] }],
    calls: [call('shop/web', 'shell', 443)],
  })
  await shop.decide(...choiceOf(shop, 'shop/web → 45.33.32.156:443', 'deny').args)
  await shop.decide('--allow', 'shop/web -> internet:443')
  const egress = [{ to: [{ ipBlock: { cidr: '45.33.32.156/32' } }], ports: [{ port: 443 }] }]
  const spec = { podSelector: { matchLabels: web.selector }, policyTypes: ['Egress'], egress }
  shop.writePolicies('policies', [{ ...defaultDenyOf('shop'), metadata: { namespace: 'shop', name: 'old' }, spec }])
  await shop.refresh()
  expect(await shop.decide(...choiceOf(shop, 'shop/web → 45.33.32.156:443', 'remove').args)).toBeUndefined()
  expect(shop.attempts.filter(shop.access())).toEqual([])
  expect(shop.review.summary.patterns.allowed).toHaveLength(1)
})

/** `shop/web` calls a name and two bare addresses on port 443. */
async function withOutsideCalls(platform: Scenario['platform']) {
  const shop = await reviewed({
    platform,
    hosts: [
      ...hosts,
      { id: 'stats', kind: 'outside', name: 'stats.example.com', addresses: ['151.101.9.75'] },
      { id: 'shell', kind: 'outside', addresses: ['45.33.32.156'] },
    ],
    calls: ['stats', 'shell', 'office'].map((server) => call('shop/web', server, 443)),
  })
  const { id, choices } = shop.review.items.find(({ title }) => title === 'shop/web → 45.33.32.156:443')
  return {
    shop,
    addressId: id,
    allowName: choiceOf(shop, 'shop/web → stats.example.com:443', 'allow').args,
    allowInternet: choices.find(({ effect }) => effect.kind === 'allow-internet').args,
    working: () => [...new Set(shop.attempts.filter(shop.access()).map(({ server }) => server.id))].sort(),
  }
}

test.each(['cilium', 'eks-auto'] as const)(
  'on %s, an address keeps its choices after a rule for a name',
  async (platform) => {
    const { shop, addressId, allowName, allowInternet, working } = await withOutsideCalls(platform)
    await shop.decide(...allowName)
    for (const args of [['--allow', addressId], ['--ask', addressId], allowInternet])
      await shop.undoAfter(async () => {
        expect(await shop.decide(...args)).toBeUndefined()
        expect(working()).toEqual(['shell', 'stats'])
      })
  },
)

test('the item of uncertain addresses has one choice that accepts them, and one that writes their rules', async () => {
  const { shop, allowName, working } = await withOutsideCalls('cilium')
  await shop.decide(...allowName)
  const unknown = () => shop.review.items.find(({ code }) => code === 'connection-unknown')
  const [accepting, writing] = unknown().choices
  await shop.undoAfter(async () => {
    await shop.decide(...accepting.args)
    expect([unknown(), working()]).toEqual([undefined, ['stats']])
  })
  await shop.decide(...writing.args)
  expect([unknown(), working()]).toEqual([undefined, ['office', 'shell', 'stats']])
})

test.each(['calico', 'cilium'] as const)('on %s, a denied address is left out of the internet', async (platform) => {
  const { shop, addressId, allowInternet, working } = await withOutsideCalls(platform)
  await shop.undoAfter(async () => {
    expect(await shop.decide('--deny', addressId, '--allow', 'shop/web -> internet:443')).toBeUndefined()
    expect(working()).toEqual(['stats'])
  })
  await shop.decide(...allowInternet)
  expect(await shop.decide('--deny', addressId)).toBeUndefined()
  expect(working()).toEqual(['stats'])
  expect(shop.review.summary).toMatchObject({ wide: [{ peer: 'the internet' }] })
  expect(shop.review.items.map(({ code }) => code)).not.toContain('rule-open')
})

test('--ask names the denial that it conflicts with', async () => {
  const { shop, addressId } = await withOutsideCalls('calico')
  await shop.decide('--deny', addressId)
  expect(await shop.decide('--ask', addressId)).toMatch(
    new RegExp(`--ask ${addressId} conflicts with "deny \\S+ -> \\S+:\\d+"`),
  )
})

test('answering a wait with the internet does not repeat an existing rule for the internet', async () => {
  const { shop, addressId, allowInternet } = await withOutsideCalls('calico')
  await shop.decide(...allowInternet)
  expect(await shop.decide('--ask', addressId)).toBeUndefined()
  const specs = () => shop.policies().map(({ spec }) => spec)
  const before = specs()
  expect(await shop.decide(...allowInternet)).toBeUndefined()
  expect([specs(), shop.review.waiting]).toEqual([before, []])
})

/** A repair has edited `data`, which protects only its database, and the cluster does not have that edit yet. */
async function withUnappliedRepair() {
  const ingress = [{ from: [{ podSelector: { matchLabels: { app: 'admin' } } }] }]
  const policies = [{ ...defaultDenyOf('data'), spec: { podSelector: { matchLabels: db.selector }, ingress } }]
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [web, { ...db, namespace: 'data' }],
    calls: [{ ...call('shop/web', 'data/db', 5432), days: daysBetween(0, 20) }],
    policies,
  })
  const [, id] = choiceOf(shop, 'shop/web → data/db:5432', 'allow').args
  shop.writePolicies('policies', [defaultDenyOf('shop')])
  shop.applied = shop.policies()
  shop.pass(2)
  const review = async (...args: string[]) =>
    (await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, ...args)).out
  await review('--allow', id)
  return { shop, id, review }
}

/** A command for the whole directory has no -n. */
const appliesData = /policy apply \S+(?:\n|[^\n]*-n data)/

test('a later review still prints the command that applies a repair in a partly closed namespace', async () => {
  const { review } = await withUnappliedRepair()
  expect(await review()).toMatch(appliesData)
})

test('a repair that is undone leaves nothing to apply or to hold back', async () => {
  const { review, id } = await withUnappliedRepair()
  const out = await review('--deny', id)
  expect(out).toContain('Wrote')
  expect(out).not.toContain('files of data')
  expect(out).not.toMatch(appliesData)
})

test('a repair beside a change that takes access away asks for a review of its namespace', async () => {
  const { shop, review } = await withUnappliedRepair()
  shop.write(
    'policies/data/closed.yaml',
    JSON.stringify({
      ...defaultDenyOf('data'),
      metadata: { namespace: 'data', name: 'no-egress' },
      spec: { podSelector: { matchLabels: db.selector }, policyTypes: ['Egress'] },
    }),
  )
  const out = await review()
  expect(out).toMatch(/Review\s+them\s+with\s+-n\s+data/)
  expect(out).not.toMatch(appliesData)
})

test('the --since of the hint makes a namespace READY whose flows are all old', async () => {
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [
      { ...web, kind: 'CronJob', port: undefined },
      { ...db, namespace: 'data' },
    ],
    calls: [
      { ...call('shop/web', 'data/db', 5432), days: [4] },
      { ...call('data/db', 'kube-system/kube-dns', 53), days: daysBetween(0, 19) },
    ],
    days: 20,
  })
  await finishReview(shop, 'items')
  expect([shop.review.status, shop.since]).toEqual(['ready', expect.any(String)])
})

test('a handwritten wide rule that two workloads share outlasts the denial of one', async () => {
  const stats: Host = { id: 'stats', kind: 'outside', addresses: ['151.101.1.5'], name: 'stats.example.com' }
  const egress = [{ to: [{ ipBlock: { cidr: '0.0.0.0/0' } }], ports: [{ port: 443 }] }]
  const denyAll = defaultDenyOf('shop')
  const shared = { ...denyAll, metadata: { namespace: 'shop', name: 'shared' }, spec: { ...denyAll.spec, egress } }
  const shop = await reviewed({
    hosts: [...hosts, stats],
    calls: [call('shop/web', 'stats', 443), { ...call('shop/db', 'stats', 443), days: [8] }],
    policies: [denyAll, shared],
  })
  const unwanted = 'shop/db → stats.example.com:443'
  const denial = choiceOf(shop, unwanted, 'deny')
  expect(denial).toMatchObject({ effect: { kind: 'mark-unwanted' } })
  expect(await shop.decide(...denial.args)).toBeUndefined()
  expect([choiceOf(shop, unwanted, 'allow'), choiceOf(shop, unwanted, 'remove')]).toEqual([
    expect.anything(),
    undefined,
  ])
  expect(shop.policies()).toContainEqual(shared)
})

test('a wait for the network of a declared name can be blocked after its flows have left the record', async () => {
  const orders: Host = { id: 'orders', kind: 'outside', name: 'orders.db.example.com', addresses: ['10.20.1.15'] }
  const shop = await reviewed({
    hosts: [...hosts, orders],
    calls: [
      { ...call('shop/web', 'orders', 5432), days: [8, 9], setting: 'ORDERS_URL' },
      call('shop/db', 'office', 443),
    ],
  })
  const { choices } = shop.review.items.find(({ title }) => title === 'shop/web → orders.db.example.com:5432')
  const [, id] = choices.find(({ effect }) => effect.kind === 'allow-range').args
  expect(await shop.decide('--ask', id)).toBeUndefined()
  const calls = shop.attempts.filter(({ server }) => server.id === 'orders')
  shop.attempts = shop.attempts.filter((attempt) => !calls.includes(attempt))
  shop.pass(0)
  await shop.refresh()
  expect(shop.review.waiting.map((wait) => wait.id)).toEqual([id])

  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect([calls.length, calls.filter(shop.access())]).toEqual([2, []])
})

test('blocking a name makes a question of a call to an address that its rule may have admitted', async () => {
  const cdn: Host = { id: 'cdn', kind: 'outside', name: 'cdn.example.net', addresses: ['52.10.4.9'] }
  const shop = await reviewed({
    platform: 'eks-auto',
    hosts: [...hosts, cdn],
    calls: [{ ...call('shop/web', 'cdn', 443), days: [2] }, call('shop/web', 'office', 443)],
  })
  const [, id] = choiceOf(shop, 'shop/web → cdn.example.net:443', 'allow').args
  expect(await shop.decide('--ask', id)).toBeUndefined()
  shop.attempts = shop.attempts.filter(({ server }) => server.id !== 'cdn')
  shop.pass(0)

  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect(shop.review.items.find(({ title }) => title === 'shop/web → 10.30.0.5:443').code).toBe('connection-denied')
})

test('a pattern gets its lost rule back, although the rule for a Service of its pods has stayed', async () => {
  const shop = await reviewed({
    platform: 'eks-auto',
    workloads: [{ ...web, labels: { tier: 'public' } }, db],
    calls: [call('shop/db', 'shop/web', 8080)],
  })
  const pattern = 'shop/app=db -> */tier=*:8080'
  expect(await shop.decide('--allow', pattern, '--allow', 'all')).toBeUndefined()
  const wide = shop.review.items.find(({ code, title }) => code === 'rule-wide' && title.startsWith('shop/db'))
  expect(await shop.decide('--remove', wide.id)).toBeUndefined()
  expect(await shop.decide(...choiceOf(shop, pattern, 'allow').args)).toBeUndefined()
  expect(shop.review.items.map(({ code }) => code)).not.toContain('pattern-denied')
})
