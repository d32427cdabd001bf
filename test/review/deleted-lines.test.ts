/** A pull request that edits only the stored access withdraws nothing. */
import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { call, reviewed } from '../simulation/small-shop'

test('a line that is deleted without its rule gets a warning', async () => {
  const shop = await reviewed({ calls: [call('shop/web', 'shop/db', 5432)] })
  await shop.decide('--allow', 'usual')
  cpSync(shop.path('policies'), shop.path('base'), { recursive: true })
  const file = 'policies/shop/portolan-access.txt'
  shop.write(file, shop.read(file).replace(/^allow .* on 5432 .*\n/gm, ''))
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
  expect([code, JSON.parse(out).findings]).toMatchObject([
    0,
    [{ code: 'review.rule-stays', message: expect.stringContaining('shop/web → shop/db:5432') }],
  ])
})
