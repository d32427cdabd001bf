/** A block of addresses that the user has allowed, and that the record later outgrows. */
import { expect, test } from 'vitest'
import { finishReview } from '../simulation/finish-review'
import { call, hosts, reviewed } from '../simulation/small-shop'
import { daysBetween } from '../simulation/world'

const addressesIn = (block: number) => daysBetween(0, 9).map((at) => `10.50.${block}.${10 + at * 23}`)
const ring = { id: 'ring', kind: 'outside', addresses: addressesIn(1), moves: [{ day: 10, addresses: addressesIn(2) }] }

test.each([[['--deny']], [['--ask', '--deny']]])('%j of the grown block keeps the allowed one', async (flags) => {
  const shop = await reviewed({
    hosts: [...hosts, ring],
    calls: [{ ...call('shop/web', 'ring', 9042), days: daysBetween(0, 20) }],
  })
  const idOf = (block: string): string => shop.review.items.find(({ title }) => title === `shop/web → ${block}:9042`).id
  expect(await shop.decide('--allow', idOf('10.50.1.0/24'))).toBeUndefined()
  await finishReview(shop)
  shop.pass(6)
  await shop.refresh()
  const id = idOf('10.50.0.0/22')
  for (const flag of flags) expect(await shop.decide(flag, id)).toBeUndefined()

  const recorded = shop.attempts.find(({ port }) => port === 9042)
  const passes = (address: string) => shop.closedAccess()({ ...recorded, server: { ...recorded.server, address } })
  expect(['10.50.1.10', '10.50.1.11', '10.50.2.10', '10.50.2.11'].map(passes)).toEqual([true, true, false, false])
  expect(shop.review.items.filter(({ kind }) => kind === 'denied')).toEqual([])
})
