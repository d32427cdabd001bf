/** A port range that the user has allowed by its id, and whose rule names a group. */
import { expect, test } from 'vitest'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'
import { daysBetween } from '../simulation/world'

test('a rare port of the range is a question only between other members', async () => {
  const ports = [33977, 46001, 37841, 50051, 41234, 58111]
  const shop = await reviewed({
    // A port that several pods have served no longer looks like a choice of the kernel.
    workloads: [{ ...web, releases: [10, 12] }, db, { ...web, name: 'mail', subnet: 3, selector: { app: 'mail' } }],
    calls: [
      { ...call('shop/db', 'shop/web', 0), ports, days: daysBetween(0, 12) },
      call('shop/mail', 'shop/db', 5432),
      { ...call('shop/mail', 'shop/web', 33977), days: [12] },
    ],
  })
  await shop.decide('--group', 'shop/*')
  const { title } = shop.review.items.find((item) => item.title.endsWith(':32768-60999'))
  await shop.decide(...choiceOf(shop, title, 'allow').args)
  shop.pass(3)
  await shop.refresh()
  const undecided = shop.review.items.filter(({ code }) => code === 'connection-undecided')
  expect(undecided.map((item) => item.title)).toEqual(['shop/mail → shop/web:33977'])
})
