/** `--enforce` of an address range that has pods in it. */
import { expect, test } from 'vitest'
import { call, db, reviewed, web } from '../simulation/small-shop'

const rangeOfDb = '10.244.2.0/24'

async function shopOn(platform, workloads = [web, db]) {
  const shop = await reviewed({ platform, workloads, calls: [call('shop/db', 'shop/web', 8080)] })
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

test("the range of a CronJob's terminated pods must not cut an allowed pattern", async () => {
  const shop = await shopOn('eks-auto', [web, { ...db, kind: 'CronJob', port: undefined }])
  expect(await shop.decide('--allow', 'shop/web -> */app=*:8080')).toBeUndefined()
  expect(await shop.decide('--enforce', `shop/web -> ${rangeOfDb}:*`)).toContain('a part of the allowed pattern')
})

test("an unused part of a node's pod CIDR must not cut an allowed pattern", async () => {
  const shop = await shopOn('calico')
  expect(await shop.decide('--allow', 'shop/web -> */app=*:8080')).toBeUndefined()
  expect(await shop.decide('--enforce', 'shop/web -> 10.244.9.0/24:*')).toContain('a part of the allowed pattern')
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
