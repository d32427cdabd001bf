import { expect, test } from 'vitest'
import { printDecisionFlags } from '#query/review/given-decisions'
import { type ClusterSketch, deployment } from '../support/cluster-sketch'
import { call, closed, decisions, policyText, shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'
import { combinations } from '../support/variants'

test('a call that staging has learned takes one command in production, and the daily job stays quiet', async () => {
  const learned: ClusterSketch = { ...shop, calls: [...shop.calls, ['shop/web', 'payments/gateway', 8080, [9]]] }
  const staging = await closed(learned)
  const [item] = (await staging.review()).items
  const { out } = await staging.print('--allow', item.id)
  expect(out).toContain(`--allow '${call}'`)

  const production = await closed()
  expect(await production.review('--allow', call)).toMatchObject({ code: 0, items: [] })
  expect(await production.evaluate('shop/web', 'payments/gateway:8080')).toBe(0)
  production.copyPolicies('applied')
  const daily = ['--from', './applied', '--fail-on', 'unused']
  expect(await production.review(...daily)).toMatchObject({ code: 0, items: [] })
  production.record(learned)
  expect(await production.review(...daily)).toMatchObject({ code: 0, items: [] })
})

test('a review of one namespace writes both ends too', async () => {
  const { review, evaluate } = await closed()
  expect((await review('-n', 'shop', '--allow', call)).code).toBe(0)
  expect(await evaluate('shop/web', 'payments/gateway:8080')).toBe(0)
})

test('it replaces the rules that it covers, and a suspicious connection that it admits stays an item', async () => {
  const cluster = await closed({ ...shop, calls: [...shop.calls, ['shop/web', 'shop/stock', 22, [8]]] })
  const { code, items } = await cluster.review('--allow', 'shop/* -> shop/*:*')
  expect([code, items.map((one) => `${one.code} ${one.title}`)]).toEqual([
    1,
    ['connection-undecided shop/web → shop/stock:22'],
  ])
  expect(policyText(cluster)).not.toContain('shop/web → shop/api')
  const undone = await cluster.review('--remove', (await cluster.review()).summary.patterns.allowed[0].id)
  expect(undone.items.map((one) => `${one.code} ${one.title}`)).toEqual(['connection-denied shop/web → shop/stock:22'])
  expect([
    await cluster.evaluate('shop/web', 'shop/api:8080'),
    await cluster.evaluate('shop/stock', 'shop/web:8080'),
  ]).toEqual([0, 1])
  expect(cluster.read(decisions)).not.toMatch(/every port|^allow /m)
})

test('it isolates no pod of an open namespace, and gets its rules when that is closed', async () => {
  const cluster = statedCluster(shop)
  await cluster.review('--start', 'all', '--allow', call)
  expect(policyText(cluster)).toBe('')
  expect(await cluster.close()).toMatchObject({ code: 0, items: [] })
  expect(await cluster.evaluate('shop/web', 'payments/gateway:8080')).toBe(0)
})

const patterns = [
  ['shop/app=web -> 10.20.0.0/22:5432', 'shop/web', '10.20.3.9:5432', '10.20.4.1:5432'],
  ['shop/web -> internet:443', 'shop/web', '203.0.114.9:443', '10.20.4.1:443'],
  ['shop/* -> nodes:10250', 'shop/api', '192.168.7.1:10250', '192.168.7.2:10250'],
  ['* -> payments/db:6000-7000', 'shop/stock', 'payments/db:6500', 'payments/db:7001'],
]

test.each(
  combinations(patterns, [[], ['--semantics', 'cilium']]).map(([row, options]) => [row[0], options, ...row.slice(1)]),
)('%s opens its servers, adds no item, and is undone, with %j', async (pattern, options, client, inside, outside) => {
  const { review, evaluate } = await closed(shop, ...options)
  expect(await review('--allow', pattern, '--fail-on', 'unused')).toMatchObject({ code: 0, items: [] })
  expect([await evaluate(client, inside), await evaluate(client, outside)]).toEqual([0, 1])
  expect(await review('--remove', pattern)).toMatchObject({ code: 0, items: [] })
  if (!pattern.includes('nodes')) expect(await evaluate(client, inside)).toBe(1)
})

test('under Cilium, a wildcard name gets a rule with its lookup, and can be an exception to a guarantee', async () => {
  const cluster = await closed(shop, '--semantics', 'cilium')
  const result = await cluster.review(
    '--never',
    'shop/* -> internet',
    ...['--except', 'shop/* -> *.example.org:443', '--except', 'shop/web -> pay.example.net:*/UDP'],
    '--allow',
    'shop/* -> *.example.org:443',
    '--allow',
    'shop/web -> pay.example.net:*/UDP',
  )
  expect(result).toMatchObject({ code: 0, items: [] })
  expect(policyText(cluster)).toContain("toFQDNs: [{matchPattern: '*.example.org'}]")
})

test.each([
  ['shop/web -> payments/gateway', 'needs its ports'],
  ['*-dev/* -> payments/gateway:8080', 'no rule can name *-dev/*'],
  ['shop/web -> api.example.org:443', 'no rules for names'],
  ['shop/web -> paymnets/gateway:8080', 'did you mean payments?'],
  ['shop/web to payments/gateway:8080', 'column 34'],
])('%s is refused, and no file changes', async (pattern, problem) => {
  const cluster = await closed()
  const before = policyText(cluster) + cluster.read(decisions)
  expect(await cluster.review('--allow', pattern)).toMatchObject({ code: 2, err: expect.stringContaining(problem) })
  expect(policyText(cluster) + cluster.read(decisions)).toBe(before)
})

test('a printed command quotes its pattern for the shell', () => {
  expect(
    printDecisionFlags([
      { verb: 'deny', id: 'dev/* -> payments/*' },
      { verb: 'allow', id: 'usual' },
    ]),
  ).toBe(" --never 'dev/* -> payments/*' --allow usual")
})

const teams = ['a', 'b', 'c', 'd']
const monitored: ClusterSketch = {
  workloads: [...teams.map((name) => `${name}/app`), 'coord/etcd', 'ops/prometheus'],
  calls: [
    ['a/app', 'coord/etcd', 2379],
    ['b/app', 'coord/etcd', 2379],
    ['coord/etcd', 'coord/etcd', 2379],
    ['ops/prometheus', 'coord/etcd', 2379],
    ...teams.map((name, at) => ['ops/prometheus', `${name}/app`, 9100 + at] as const),
  ],
}

test("a server's replicas and scrapers do not make it a baseline", async () => {
  expect((await statedCluster(monitored).review('--start', 'all')).codes).not.toContain('baseline-offered')
})

test('a baseline is offered with its pattern, which does the same', async () => {
  const cluster = statedCluster({
    ...monitored,
    calls: [...monitored.calls, ['c/app', 'coord/etcd', 2379], ['d/app', 'coord/etcd', 2379]],
  })
  const offer = (await cluster.review('--start', 'all')).items.find(({ code }) => code === 'baseline-offered')
  expect(offer.facts[1]).toEqual({ kind: 'offered-pattern', pattern: '* -> coord/etcd:2379' })
  expect(await cluster.close('--allow', offer.facts[1].pattern)).toMatchObject({ code: 0, items: [] })
})

test('a port that the server does not declare is a warning of the run that states it', async () => {
  const { review, print } = await closed()
  const warning = /has no port that payments\/gateway declares\s+\(8080\)/
  const { code, out } = await print('--allow', 'internet -> payments/gateway:443')
  expect([code, out]).toEqual([0, expect.stringMatching(warning)])
  expect((await print()).out).not.toMatch(warning)
  const warns = async (pattern: string) =>
    (await review('-n', 'shop', '--allow', `shop/web -> ${pattern}`)).findings.some(
      (one) => one.code === 'review.port-undeclared',
    )
  expect(await warns('payments/app=db:81')).toBe(true)
  expect(await print('--allow', 'shop/web -> payments/gateway:8080/UDP')).toMatchObject({
    code: 2,
    err: expect.stringContaining('would open nothing; write payments/gateway:8080'),
  })
  for (const server of ['payments/gateway:443,8080', 'payments/gateway:6000-7000', 'payments/db:*', '*:9100'])
    expect(await warns(server), server).toBe(false)
})

test('a workload of every namespace is refused with the pattern of its label, if that selects no other', async () => {
  const sketch = { ...shop, workloads: [...shop.workloads, 'shop/db'] }
  const { review, record } = await closed(sketch)
  const [refused, ready] = ['10.50.0.0/24 -> */db:8080', '10.50.0.0/24 -> */app=db:8080']
  expect(await review('--allow', refused)).toMatchObject({
    code: 2,
    err: expect.stringContaining(`so allow '${ready}'`),
  })
  expect((await review('--allow', ready)).summary.patterns.allowed).toMatchObject([{ pattern: ready, reason: null }])
  record({ ...sketch, objects: deployment('shop/replica').replaceAll('app: replica', 'app: db') })
  expect(await review('--allow', refused)).toMatchObject({ code: 2, err: expect.stringContaining('*/KEY=VALUE') })
})
