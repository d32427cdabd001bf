/** A wait inside a wider line is deleted with that line, and its id must still block the connection. */
import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'

test.each([
  ['a pattern', 'shop/* -> shop/db:5432', ['shop/*', 'shop/db:5432']],
  ['an end that no pattern has', '* -> shop/db:5432', ['everyone', 'shop/db:5432']],
])('after the removal of %s, the id blocks it without its flows', async (_, wide, removed) => {
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {} },
    workloads: [web, db],
    calls: [call('shop/db', 'shop/web', 8080), { ...call('shop/web', 'shop/db', 5432), days: [7] }],
  })
  const { args } = choiceOf(shop, 'shop/web → shop/db:5432', 'ask')
  await shop.decide(...args, '--allow', 'usual')
  await shop.decide('--allow', wide)
  await shop.run('policy', 'remove', ...removed, './policies')
  expect(shop.read('policies/shop/portolan-access.txt')).not.toContain('shop/db:5432')

  shop.attempts = shop.attempts.filter(({ port }) => port !== 5432)
  shop.pass(0)
  expect(await shop.decide('--deny', args[1])).toBeUndefined()
  expect(shop.read('policies/shop/portolan-access.txt')).toContain('deny shop/web -> shop/db:5432')
})
