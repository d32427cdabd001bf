import { expect, test } from 'vitest'
import { type ClusterSketch, deployment } from '../../../../test/support/cluster-sketch'
import { statedCluster } from '../../../../test/support/stated-cluster'

const shop: ClusterSketch = { workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080]] }

test('a repository keeps its status until --start all is repeated, which stores only that', async () => {
  const cluster = statedCluster(shop)
  await cluster.review('--start', 'shop', '--allow', 'usual')
  const later = { ...shop, workloads: [...shop.workloads, 'ml/notebook'] }
  cluster.record(later)
  expect((await cluster.review()).codes).not.toContain('namespace-open')
  cluster.record(shop)
  const { namespaces } = await cluster.review('--start', 'all')
  expect(namespaces.flatMap(({ written }) => written)).toEqual([
    expect.stringMatching(/portolan-decisions.txt$/),
    expect.stringContaining('default-deny-ingress'),
  ])
  cluster.record(later)
  expect((await cluster.review()).codes).toContain('namespace-open')
})

test('a later namespace is one item, until it is closed or accepted', async () => {
  for (const way of ['close', 'accept']) {
    const cluster = statedCluster(shop)
    await cluster.close()
    cluster.record({
      workloads: [...shop.workloads, 'ml/notebook', 'ml/db', 'kube-system/dns'],
      calls: [...shop.calls, ['ml/notebook', 'ml/db', 5432]],
    })
    const { code, items } = await cluster.review()
    expect([code, items.map(({ title }) => title)]).toEqual([1, ['namespace ml is open']])
    await (way === 'close' ? cluster.close() : cluster.review(...items[0].choices[0].args))
    expect(await cluster.review()).toMatchObject({ code: 0, items: [] })
    expect(await cluster.evaluate('ml/db', 'ml/notebook:8080')).toBe(way === 'close' ? 1 : 0)
  }
})

test('a change that adds an open namespace fails, and its acceptance also settles the daily job', async () => {
  const cluster = statedCluster(shop)
  await cluster.close()
  cluster.copyPolicies('base')
  cluster.write('policies/newteam/web.yaml', deployment('newteam/web'))
  const { code, items } = await cluster.review('--base', './base')
  expect([code, items.map((item) => item.code)]).toEqual([1, ['namespace-open']])
  expect((await cluster.review('--base', './base', '--allow', items[0].id)).code).toBe(0)
  cluster.record({ ...shop, workloads: [...shop.workloads, 'newteam/web'] })
  expect(await cluster.review()).toMatchObject({ code: 0, items: [{ code: 'decisions-uncopied' }] })
})

test('previews that replace each other are one item and one decision', async () => {
  const cluster = statedCluster(shop)
  await cluster.close()
  const previews = (...numbers: number[]): ClusterSketch => ({
    workloads: [...shop.workloads, ...numbers.map((number) => `pr-${number}/web`)],
    ended: ['pr-11/web'],
    calls: [...shop.calls, ['pr-11/web', '203.0.114.7', 443, [1, 2]]],
  })
  cluster.record(previews(12, 13))
  const { items } = await cluster.review()
  expect(items).toMatchObject([{ facts: [{ kind: 'namespace-open', namespaces: ['pr-12', 'pr-13'], isSeries: true }] }])
  await cluster.review('--allow', items[0].id)
  cluster.record(previews(14))
  expect(await cluster.review()).toMatchObject({ code: 0, items: [] })
})
