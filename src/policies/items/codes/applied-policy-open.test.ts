import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { open } from '../../../../test/support/review-cases'
import { withCode } from '../../../../test/support/routine-review'
import { statedCluster } from '../../../../test/support/stated-cluster'

test('an applied policy that the files lack, and that opens the namespace, names the connections that need it', async () => {
  const { review } = open('code/wide-rule')
  const result = await review()
  const [item] = withCode(result, 'applied-policy-open')
  expect([result.status, item.facts[0].neededBy]).toEqual(['not-ready', ['tools/shell → shop/db:5432']])
  expect((await review('--allow', item.id)).status).toBe('ready')
})

test.each([
  ['cut a connection', 'db'],
  ['leave a pod without a policy', 'web'],
])('the files are applied before a deletion that would %s', async (_, isolated) => {
  const policy = (name: string, spec: string): string =>
    `---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: ${name}}, spec: ${spec}}\n`
  const objects =
    policy('old', '{podSelector: {matchLabels: {app: db}}, ingress: [{}]}') +
    policy('deny', `{podSelector: {matchLabels: {app: ${isolated}}}, policyTypes: [Ingress]}`)
  const sketch = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 5432]], objects } as const
  const { close, print, record, read, path } = statedCluster(sketch)
  await close()
  const before = await print()
  expect([before.code, before.out.includes('policy apply')]).toEqual([1, true])
  expect(before.out).not.toMatch(/kubectl delete networkpolicy -n shop old|Do not apply/)
  const files = readdirSync(path('policies/shop')).filter((name) => name.endsWith('.yaml'))
  record({ ...sketch, objects: objects + files.map((name) => `---\n${read(`policies/shop/${name}`)}`).join('') })
  expect((await print()).out).toContain('kubectl delete networkpolicy -n shop old')
})

test('the command is not printed until a connection that needs the policy is decided', async () => {
  const spec = '{podSelector: {matchLabels: {app: db}}, ingress: [{}]}'
  const old = `---\n{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: shop, name: old}, spec: ${spec}}\n`
  const sketch = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 5432]] } as const
  const { close, review, print, record, read, path } = statedCluster(sketch)
  await close()
  const files = readdirSync(path('policies/shop')).filter((name) => name.endsWith('.yaml'))
  const applied = files
    .filter((name) => !/egress|web/.test(name))
    .map((name) => `---\n${read(`policies/shop/${name}`)}`)
  record({ ...sketch, calls: [...sketch.calls, ['shop/web', 'shop/db', 9000, [9]]], objects: old + applied.join('') })
  expect((await print()).out).not.toContain('kubectl delete networkpolicy -n shop old')
  const { id } = (await review()).items.find(({ title }) => title === 'shop/web → shop/db:9000')
  expect((await print('--deny', id)).out).toContain('kubectl delete networkpolicy -n shop old')
})
