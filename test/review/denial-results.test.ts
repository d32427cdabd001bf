/** A report says what the files do to a denied connection, and not what the user meant. */
import { expect, test } from 'vitest'
import { flowsOf } from '../support/cluster-sketch'
import { statedCluster } from '../support/stated-cluster'

const stats = ['shop/api', '52.1.1.2 stats.example.net', 443] as const
const sketch = { workloads: ['shop/api'], calls: [['shop/api', '52.1.1.1 cards.example.org', 443], stats] } as const
const title = 'shop/api → stats.example.net:443'

/** The user denies one server, and allows the other with `pattern`. */
async function decided(pattern: string) {
  const cluster = statedCluster(sketch)
  cluster.copyPolicies('base')
  const { items } = await cluster.review('--start', 'all')
  const { id } = items.flatMap(({ connections }) => connections).find((one) => one.destination === 'stats.example.net')
  await cluster.close('--deny', id, '--reason', 'intrusion')
  await cluster.review('--allow', pattern)
  return cluster
}

test('a denied connection that a wider rule admits is not listed as blocked, also in the review of the change', async () => {
  const { write, review, print } = await decided('shop/api -> 52.1.1.1:443')
  expect((await print('-o', 'md')).out).toMatch(/Blocked on purpose[^#]*stats.*Fails/)
  write(
    'policies/shop/vendor.yaml',
    `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: vendor}
spec: {podSelector: {matchLabels: {app: api}}, policyTypes: [Egress], egress: [{to: [{ipBlock: {cidr: 52.1.1.0/24}}], ports: [{port: 443}]}]}
`,
  )
  const { items } = await review()
  const { summary } = await review('--allow', items.find(({ code }) => code === 'connection-admitted').id)
  expect(summary.denials).toMatchObject([{ title, reason: 'intrusion', result: 'passes' }])
  const { out } = await print('-o', 'md')
  expect(out).toMatch(/stats.*Gets through/)
  expect(out).not.toContain('Blocked on purpose')
  const change = await print('--base', './base')
  expect(change.out).toContain(`${title} gets through`)
  expect(change.out).not.toMatch(/^Blocked/m)
})

test('a denied connection that keeps trying is one line in every format, and the review stays READY', async () => {
  const { write, review, print } = await decided('shop/api -> 52.1.1.1:443')
  const recordFailures = (days: readonly number[]): void => {
    const failed = flowsOf({ ...sketch, calls: [[...stats, days]] }).replaceAll('ALLOW', 'DROP')
    write('flows.jsonl', flowsOf({ ...sketch, calls: [sketch.calls[0], [...stats, [1]]] }) + failed)
  }
  recordFailures([8, 9])
  const { code, summary } = await review()
  expect([code, summary.denials[0].stillTrying]).toEqual([
    0,
    { attempts: 80, lastAttempt: expect.stringContaining('2026-11-09') },
  ])
  for (const format of ['text', 'wide', 'md'])
    expect((await print('-o', format)).out).toContain('is still trying: 80 failed attempts')
  recordFailures([2, 3])
  expect((await print()).out).not.toContain('still trying')
})

test('explain does not advise allowing a blocked connection that may explain an error text', async () => {
  const cluster = statedCluster({ workloads: ['shop/api', 'shop/db'], calls: [['shop/api', 'shop/db', 8080]] })
  await cluster.close()
  await cluster.run('policy', 'block', 'shop/api', 'shop/db:8080', './policies')
  cluster.write(
    'service.yaml',
    'apiVersion: v1\nkind: Service\nmetadata: {namespace: shop, name: db}\nspec: {selector: {app: db}, ports: [{port: 5432, targetPort: 8080}]}\n',
  )
  const input = ['./cluster.yaml', './service.yaml', './policies'].flatMap((path) => ['--from', path])
  const { out } = await cluster.run(
    'explain',
    'shop/api',
    'dial tcp db.shop:5432: connect: connection refused',
    ...input,
  )
  expect(out).toContain('no cause is proven')
  expect(out).toMatch(/is\s+blocked\s+on\s+purpose/)
  expect(out).not.toMatch(/allow\s+egress/)
})
