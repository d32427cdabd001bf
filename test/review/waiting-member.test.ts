/** A waiting connection whose rule is that of a group. */
import { expect, test } from 'vitest'
import { renameWorkloads } from '../simulation/check-lasting'
import { finishReview } from '../simulation/finish-review'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'

test.each([
  ['shop/tier=front', 'before'],
  ['shop/tier=front', 'after'],
  ['shop/*', 'before'],
  ['shop/*', 'after'],
])('a wait follows a renamed member of the group %s, stated %s the wait', async (group, order) => {
  const member = { ...web, labels: { tier: 'front' } }
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [member, { ...member, name: 'api', subnet: 3, selector: { app: 'api' } }, { ...db, namespace: 'data' }],
    calls: [call('shop/api', 'data/db', 5432), { ...call('shop/web', 'data/db', 5432), days: [7] }],
  })
  const { args } = choiceOf(shop, 'shop/web → data/db:5432', 'ask')
  const commands = [
    ['--group', group],
    [...args, '--allow', 'usual'],
  ]
  for (const flags of order === 'before' ? commands : commands.toReversed())
    expect(await shop.decide(...flags)).toBeUndefined()
  expect(shop.review.waiting).toHaveLength(1)
  await expect(renameWorkloads(shop)).resolves.toBeUndefined()
})

test("the review of the client's namespace keeps the rule of one member, although it lacks the flows of the others", async () => {
  const member = { ...web, labels: { tier: 'front' } }
  const pastMember = { ...member, name: 'debug', kind: 'Pod', subnet: 3, selector: { app: 'debug' }, port: undefined }
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [member, { ...pastMember, firstDay: 7, lastDay: 7 }, { ...db, namespace: 'data' }],
    calls: [
      { ...call('data/db', 'shop/web', 8080), days: [5] },
      ...['shop/web', 'shop/debug', 'data/db'].map((client) => call(client, 'kube-system/kube-dns', 53)),
    ],
  })
  await shop.decide('--group', 'shop/tier=front')
  await finishReview(shop, 'items')
  expect(shop.read('policies/data/portolan-decisions.txt')).toContain('only this member: data/db → shop/web:8080')
  const input = ['--flows', './flows.jsonl', '--from', './objects.json']
  expect(await shop.run('policy', 'review', './policies', '-n', 'data', ...input)).toMatchObject({ code: 0 })
})

test('a wait inside a later guarantee lists no answer that allows it', async () => {
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {} },
    workloads: [web, db],
    calls: [call('shop/db', 'shop/web', 8080), { ...call('shop/web', 'shop/db', 5432), days: [7] }],
  })
  const { args } = choiceOf(shop, 'shop/web → shop/db:5432', 'ask')
  await shop.decide(...args, '--allow', 'usual')
  await shop.decide('--never', 'shop/web -> shop/db')
  const { out } = await shop.run('policy', 'review', './policies', '-A', ...shop.inputs, '--owner', 'shop')
  expect(out).toContain(`--deny ${args[1]}`)
  expect(out).not.toContain(`--allow ${args[1]}`)
  expect(await shop.decide('--allow', args[1])).toContain("the guarantee 'shop/web -> shop/db' forbids")
})
