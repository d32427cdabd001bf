/** A port range that the user has allowed by its id, beside groups and denials. */

import { expect, test } from 'vitest'
import { decisionsOf, makeDecisions } from '../simulation/check-choices'
import { finishReview } from '../simulation/finish-review'
import { call, choiceOf, db, reviewed, web } from '../simulation/small-shop'
import { daysBetween } from '../simulation/world'
import { expandLines } from '../support/stored-lines'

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

test.each([
  ['another port', 50051],
  ['that port', 33977],
])('the range of a group leaves out a port that one member is denied, if another calls %s', async (_, wanted) => {
  const member = (name, subnet) => ({ ...web, name, subnet, selector: { app: 'pool', pool: name } })
  const shop = await reviewed({
    workloads: [member('first', 3), member('second', 4), db],
    calls: [
      { ...call('shop/first', 'shop/db', 0), ports: [wanted, 46001, 37841, 41234] },
      call('shop/second', 'shop/db', 5432),
      { ...call('shop/second', 'shop/db', 33977), days: [8] },
    ],
  })
  const denial = shop.review.items
    .filter(({ title }) => title.startsWith('shop/second → shop/db:3'))
    .flatMap(({ choices }) => choices)
    .find(({ verb }) => verb === 'deny')
  expect(await makeDecisions(shop, decisionsOf(shop.review, denial.args))).toBeUndefined()
  expect(await shop.decide('--group', 'shop/app=pool')).toBeUndefined()
  const { choices } = shop.review.items.find((item) => item.title.endsWith(':32768-60999'))
  const range = choices.find(({ effect }) => effect.kind === 'allow-range')
  expect(await shop.decide(...range.args)).toBeUndefined()
  await finishReview(shop, 'items')

  const inRange = (client) => shop.attempts.filter((one) => one.client.id === client && one.port >= 32768)
  expect(new Set(inRange('shop/first').map(shop.access()))).toEqual(new Set([true]))
  expect(inRange('shop/second').map(shop.access())).toEqual([false])
})

test('removing a group does not write a range that the user has blocked beside its recorded port', async () => {
  const shop = await reviewed({
    namespaces: { 'kube-system': {}, shop: {}, data: {} },
    workloads: [web, { ...db, namespace: 'data' }],
    calls: [call('shop/web', 'data/db', 50051)],
  })
  const choiceWith = (kind) =>
    shop.review.items
      .filter(({ title }) => title.endsWith(':32768-60999'))
      .flatMap(({ choices }) => choices)
      .find(({ effect }) => effect.kind === kind).args
  await shop.decide('--group', 'shop/*')
  await shop.decide(...choiceWith('allow-ports'))
  await shop.decide('--group', 'data/app=db')
  await shop.decide(...choiceWith('block-connections'))

  expect(await shop.decide('--remove', 'shop/*')).toBeUndefined()
  const recorded = shop.attempts.find(({ port }) => port === 50051)
  expect([recorded, { ...recorded, port: 50050 }].map(shop.closedAccess())).toEqual([true, false])
})

const kernelCall = (client: string, days = daysBetween(0, 20)) => ({
  ...call(client, 'shop/db', 0),
  ports: [33977, 46001, 37841, 50051, 41234, 58111, 35012, 39870, 44410, 52208],
  days,
})

function rangeChoice({ review }, title: string, kind: string) {
  return review.items.find((item) => item.title === title).choices.find(({ effect }) => effect.kind === kind).args
}

test.each(['--ask', '--allow'])('denying a grown range after %s keeps the range that was allowed', async (flag) => {
  const shop = await reviewed({
    calls: [kernelCall('shop/web'), { ...call('shop/web', 'shop/db', 62000), days: [11] }],
  })
  await shop.decide(...rangeChoice(shop, 'shop/web → shop/db:32768-60999', 'allow-range'))
  await finishReview(shop)
  shop.pass(2)
  await shop.refresh()
  const [, id] = rangeChoice(shop, 'shop/web → shop/db:1024-65535', 'allow-range')
  expect(await shop.decide(flag, id)).toBeUndefined()
  expect(await shop.decide('--deny', id)).toBeUndefined()

  const recorded = shop.attempts.find(({ port }) => port === 33977)
  const passes = (port) => shop.closedAccess()({ ...recorded, port })
  expect([33977, 40000, 62000, 62001].map(passes)).toEqual([true, true, false, false])
})

test.each([
  ['deny', 'allow', 'group'],
  ['deny', 'group', 'allow'],
  ['allow', 'deny', 'group'],
])('a group gives a member no port of its denied range: %s, %s, %s', async (...steps) => {
  const member = (name, subnet) => ({ ...web, name, subnet, selector: { app: name }, labels: { tier: 'front' } })
  const shop = await reviewed({
    workloads: [member('first', 3), member('second', 4), db],
    calls: [kernelCall('shop/first'), kernelCall('shop/second')],
  })
  const choose = (client, kind) =>
    makeDecisions(shop, decisionsOf(shop.review, rangeChoice(shop, `${client} → shop/db:32768-60999`, kind)))
  const take = {
    deny: () => choose('shop/first', 'block-connections'),
    allow: () => choose('shop/second', 'allow-range'),
    group: () => shop.decide('--group', 'shop/tier=front'),
  }
  for (const step of steps) expect(await take[step]()).toBeUndefined()
  await finishReview(shop, 'items')

  const passes = (client) =>
    shop.closedAccess()({ ...shop.attempts.find((one) => one.client.id === client && one.port === 33977), port: 40000 })
  expect(['shop/first', 'shop/second'].map(passes)).toEqual([false, true])
})

async function groupWithRange(calls) {
  const member = (name, subnet) => ({ ...web, name, subnet, selector: { app: name }, labels: { tier: 'front' } })
  const shop = await reviewed({ workloads: [member('first', 3), member('second', 4), db], calls })
  for (const { title } of shop.review.items.filter((item) => item.title.endsWith(':32768-60999')))
    await shop.decide(...rangeChoice(shop, title, 'allow-range'))
  await shop.decide('--group', 'shop/tier=front')
  await finishReview(shop)
  const passes = (client, port) =>
    shop.closedAccess()({ ...shop.attempts.find((one) => one.client.id === client && one.port > 1024), port })
  return { shop, passes }
}

test.each([
  ['first', 'second'],
  ['second', 'first'],
])('denying the stored range of the member %s closes all of it, and leaves that of %s', async (denied, other) => {
  const { shop, passes } = await groupWithRange([kernelCall('shop/first'), kernelCall('shop/second')])
  const [, id] = expandLines(shop.read('policies/shop/portolan-access.txt')).match(
    `allow (\\w+) shop/app=${denied} .* on 32768-60999`,
  )
  expect(await shop.decide('--deny', id)).toBeUndefined()
  expect([passes(`shop/${denied}`, 40000), passes(`shop/${other}`, 40000)]).toEqual([false, true])
})

test("the choice to deny a member's new call inside the range of its group blocks it", async () => {
  const { shop, passes } = await groupWithRange([
    kernelCall('shop/first'),
    { ...call('shop/second', 'shop/db', 5432), days: daysBetween(0, 20) },
    { ...call('shop/second', 'shop/db', 40000), days: [11] },
  ])
  shop.pass(2)
  await shop.refresh()
  const denial = choiceOf(shop, 'shop/second → shop/db:40000', 'deny')
  expect(denial.effect.kind).toBe('block-connections')
  expect(await shop.decide(...denial.args)).toBeUndefined()
  expect([passes('shop/second', 40000), passes('shop/first', 40000)]).toEqual([false, true])
})
