import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { type Call, deployment } from '../../../../test/support/cluster-sketch'
import { statedCluster } from '../../../../test/support/stated-cluster'

const others = ['shop/web', 'shop/db', 'shop/mail', 'store/till']
const early = [1, 2, 3, 4, 5, 6, 7]
const calls: Call[] = [
  ['store/till', 'shop/web', 8080],
  ['shop/mail', 'shop/db', 5432],
  ['shop/web', 'shop/api', 8080, early],
  ['shop/api', 'shop/db', 5432, early],
  ['shop/api', '10.30.0.5', 8200, early],
  ['shop/api', 'shop/mail', 25, [6]],
  ['shop/api', '10.30.0.9', 22, [6]],
]

/** shop/api has three allowed connections, one that waits, one that is denied, and a guarantee. */
async function closedShop() {
  const cluster = statedCluster({ workloads: [...others, 'shop/api'], calls })
  const { items } = await cluster.review('--start', 'all')
  const idOf = (server: string): string => items.find(({ title }) => title.endsWith(server)).id
  await cluster.close('--ask', idOf('mail:25'), '--deny', idOf('0.9:22'), '--allow', 'all')
  await cluster.review('--never', 'shop/api -> internet')
  return cluster
}

async function afterRename(name: string) {
  const cluster = await closedShop()
  const later: Call[] = [
    ['shop/web', name, 8080, [8, 9]],
    [name, 'shop/db', 5432, [8, 9]],
  ]
  cluster.record({ workloads: [...others, name], ended: ['shop/api'], calls: [...calls, ...later] })
  const listed = await cluster.review()
  return { ...cluster, listed, item: listed.items.find(({ code }) => code === 'workload-replaced') }
}

test('a successor without flows is one question too, if the Service of the former workload selects it', async () => {
  const { record, review } = await closedShop()
  const objects =
    '---\n{apiVersion: v1, kind: Service, metadata: {namespace: shop, name: api}, spec: {selector: {app: sales}, ports: [{port: 8080}]}}\n'
  record({ workloads: [...others, 'shop/sales'], ended: ['shop/api'], calls, objects })
  expect((await review()).items).toContainEqual(
    expect.objectContaining({
      code: 'workload-replaced',
      title: 'Deployment shop/sales may replace Deployment shop/api',
    }),
  )
})

test.each(['shop/sales', 'store/api'])('%s is one question, whose proposal passes on every decision', async (name) => {
  const { review, evaluate, listed, item } = await afterRename(name)
  expect(listed.codes).not.toContain('connection-denied')
  expect(item.facts[0]).toMatchObject({
    allowed: ['shop/api → 10.30.0.5:8200', 'shop/api → shop/db:5432', 'shop/web → shop/api:8080'],
    denied: ['shop/api → 10.30.0.9:22'],
    waiting: ['shop/api → shop/mail:25'],
    guarantees: ['shop/api -> internet'],
  })
  const result = await review(...item.choices.find(({ isSuggested }) => isSuggested).args)
  expect([result.err, result.items.filter(({ kind }) => kind === 'denied')]).toEqual(['', []])
  expect(result.summary.patterns.guarantees).toMatchObject([{ pattern: `${name} -> internet`, status: 'holds' }])
  expect(result.summary.denials.map(({ title }) => title)).toContain(`${name} → 10.30.0.9:22`)
  const client = name.replace('/', '/deploy/')
  expect(await evaluate(client, '10.30.0.5:8200')).toBe(0)
  expect(await evaluate(client, '10.30.0.9:22')).toBe(1)
  expect(await evaluate(client, 'shop/deploy/mail:25')).toBe(0)
  await review('--deny', result.waiting[0].id)
  expect(await evaluate(client, 'shop/deploy/mail:25')).toBe(1)
})

test('declining it denies nothing, and asks about each connection', async () => {
  const { review, item, listed, read } = await afterRename('shop/sales')
  const result = await review('--deny', item.id)
  expect(result.codes.filter((code) => code === 'connection-denied')).toHaveLength(2)
  expect(result.summary.denials).toEqual(listed.summary.denials)
  expect(read('policies/shop/portolan-decisions.txt')).toContain(`decline ${item.id} `)
})

test('a change that renames a workload lists all that it loses, with the id that repairs it', async () => {
  const { review, write, copyPolicies, path } = await closedShop()
  write('policies/shop/api.yaml', deployment('shop/api'))
  copyPolicies('base')
  rmSync(path('policies/shop/api.yaml'))
  write('policies/shop/sales.yaml', deployment('shop/sales'))
  const [{ lost, replacements }] = (await review('--base', './base')).items.find(
    ({ code }) => code === 'client-replaced',
  ).facts
  expect(lost).toEqual(expect.arrayContaining(['shop/api → 10.30.0.5:8200', 'shop/web → shop/api:8080']))
  expect((await review('--allow', replacements[0].id)).err).toBe('')
  expect((await review('--base', './base')).codes).toEqual([])
})

test('the successor also gets the calls that have left the record, and a wait stays a wait', async () => {
  const { record, review, evaluate, read, item } = await afterRename('shop/sales')
  const kept = calls.filter(([, , port]) => port !== 8200 && port !== 25)
  record({
    workloads: [...others, 'shop/sales'],
    ended: ['shop/api'],
    calls: [...kept, ['shop/sales', 'shop/db', 5432, [8, 9]]],
  })
  expect((await review('--allow', item.id)).err).toBe('')
  expect(await evaluate('shop/deploy/sales', '10.30.0.5:8200')).toBe(0)
  expect(await evaluate('shop/deploy/sales', 'shop/deploy/mail:25')).toBe(0)
  expect(read('policies/shop/portolan-access.txt').match(/^\w+(?= shop.sales -> shop.mail)/gm)).toEqual(['wait'])
})

test('an inherited rule is not unused while the former workload has used it lately', async () => {
  const { review, item } = await afterRename('shop/sales')
  const { items } = await review('--allow', item.id)
  const unused = items.filter(({ code }) => code === 'rule-unused').map(({ title }) => title)
  expect(unused.filter((title) => title.includes('sales'))).toEqual([])
})

test('a rename and a move at the same time are two questions, although both workloads call one server', async () => {
  const before = ['front/web', 'core/report']
  const after = ['front/store', 'front/report']
  const callsOf = (clients: string[], days: number[]) => clients.map((one): Call => [one, 'core/api', 8080, days])
  const { close, record, review } = statedCluster({ workloads: ['core/api', ...before], calls: callsOf(before, early) })
  await close('--allow', 'all')
  record({
    workloads: ['core/api', ...after],
    ended: before,
    calls: [...callsOf(before, early), ...callsOf(after, [8, 9])],
  })
  const replaced = (await review()).items.filter(({ code }) => code === 'workload-replaced')
  expect(replaced.map(({ title }) => title).sort()).toEqual([
    'Deployment front/report may replace Deployment core/report',
    'Deployment front/store may replace Deployment front/web',
  ])
})
