import { expect, test } from 'vitest'
import { statedCluster } from '../../../../test/support/stated-cluster'

const sketch = { workloads: ['shop/web', 'shop/db'], calls: [['shop/web', 'shop/db', 8080]] } as const

/** The ledger judges the next pod, which has another hash than the running one. */
function policiesWith(operator: 'In' | 'NotIn'): string {
  const selector = `{matchLabels: {app: web}, matchExpressions: [{key: pod-template-hash, operator: ${operator}, values: [5d8f6b94c7]}]}`
  const head = 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {namespace: shop, name: db}'
  return `${head}\nspec:\n  podSelector: {matchLabels: {app: db}}\n  ingress: [{from: [{podSelector: ${selector}}], ports: [{port: 8080}]}]\n`
}

async function closedShop() {
  const cluster = statedCluster(sketch, '--direction', 'ingress')
  cluster.write('policies/db.yaml', policiesWith('NotIn').replace('5d8f6b94c7', 'older'))
  expect((await cluster.close()).code).toBe(0)
  return cluster
}

const refutedIn = ({ items }) => items.find(({ code }) => code === 'claim-refuted')

test('a rule that admits the next pod, and not the running one, is not READY until that is accepted', async () => {
  const { write, review, print } = await closedShop()
  write('policies/db.yaml', policiesWith('NotIn'))
  const [all, one] = [await review(), await review('-n', 'shop')]
  expect([all.code, one.code]).toEqual([1, 1])
  expect(refutedIn(all)).toMatchObject({ kind: 'denied', title: 'shop/web → shop/db:8080', id: refutedIn(one).id })
  expect(all.summary.stopping.undecided).toMatchObject([{ client: 'shop/web' }])
  expect((await print('-o', 'md')).out).not.toContain('Who may reach whom')
  expect((await review('--allow', refutedIn(all).id)).code).toBe(0)
})

test('a change fails for the disagreement that it adds, and not for that of its base', async () => {
  const { write, run, copyPolicies } = await closedShop()
  const input = ['--from', './cluster.yaml', '--flows', './flows.jsonl', '-o', 'json']
  const compare = () => run('policy', 'review', './policies', '--base', './base', ...input)
  copyPolicies('base')
  write('policies/db.yaml', policiesWith('NotIn'))
  expect(refutedIn(JSON.parse((await compare()).out))).toMatchObject({ title: 'shop/web → shop/db:8080' })
  copyPolicies('base')
  write('policies/db.yaml', policiesWith('NotIn').replace('{port: 8080}', '{port: 8080}, {port: 8081}'))
  expect((await compare()).code).toBe(0)
})

test('a denied connection that a rule for the running pod admits is not called blocked', async () => {
  const { write, review, close } = statedCluster(sketch, '--direction', 'ingress')
  const { items } = await review('--start', 'all')
  await close('--deny', items.find(({ kind }) => kind === 'denied').id)
  write('policies/db.yaml', policiesWith('In'))
  const result = await review()
  expect(result.code).toBe(1)
  expect(refutedIn(result)).toMatchObject({ kind: 'open' })
  expect(result.summary).toMatchObject({ denials: [{ result: 'passes' }], stopping: { decided: [] } })
})
