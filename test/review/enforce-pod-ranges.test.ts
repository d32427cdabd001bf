/** `--enforce` of an address range that has pods in it. */
import { expect, test } from 'vitest'
import { call, db, reviewed, web } from '../simulation/small-shop'

const rangeOfDb = '10.244.2.0/24'

async function shopOn(platform) {
  const shop = await reviewed({ platform, workloads: [web, db], calls: [call('shop/db', 'shop/web', 8080)] })
  shop.hasDenyRules = true
  shop.pass(0)
  return shop
}

test.each(['calico', 'eks'])('on %s, the range must not cut an allowed pattern between pods', async (platform) => {
  const shop = await shopOn(platform)
  expect(await shop.decide('--allow', 'shop/* -> shop/*:*')).toBeUndefined()
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:443`)).toContain('a part of the allowed pattern')
  expect(await shop.decide('--enforce', 'shop/web -> 10.20.0.0/16:443')).toBeUndefined()
})

test('an allowed pattern for another port is no obstacle', async () => {
  const shop = await shopOn('calico')
  expect(await shop.decide('--allow', 'shop/* -> shop/*:8080')).toBeUndefined()
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:443`)).toBeUndefined()
})

test.each(['eks', 'eks-auto'])('on %s, the range cannot deny a port that a Service leads to', async (platform) => {
  const shop = await shopOn(platform)
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:5432`)).toContain('through Service shop/db')
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:22`)).toBeUndefined()
})

test('a plugin that sees the backend can deny that port', async () => {
  const shop = await shopOn('calico')
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:5432`)).toBeUndefined()
})
