import { expect, test } from 'vitest'
import type { ObservedFlow } from '#flows/observed-flow'
import { internetIdOf } from '../../../../test/support/item-choices'
import { outside } from '../../../../test/support/review'
import { closedReviewer, daily, day, withCode } from '../../../../test/support/routine-review'
import { statedCluster } from '../../../../test/support/stated-cluster'

function callOf(words: object, bytes: number | undefined, address = '52.10.4.9'): ObservedFlow {
  return { ...outside('web', 'EGRESS', address, { ...words, detail: { dnsName: 'files.example.com' } }), bytes }
}

/** A call on each day from the 10th to the 23rd. */
const callsOf = (bytesOn: (day: number) => number | undefined) =>
  daily((words, number) => callOf(words, bytesOn(number)))

const largeOn = (...days: number[]) => callsOf((number) => (days.includes(number) ? 3e9 : 2e6))

/** One row for the 100 days before the daily ones, as in the long memory of a broker. */
function remembered(bytes: number): ObservedFlow {
  return { ...callOf(day(9), bytes), hits: 1000, firstSeen: Date.parse('2026-09-01') * 1000 }
}

function withInternet(flows) {
  const review = closedReviewer(flows)
  const denied = review.run().items.find(({ kind }) => kind === 'denied')
  review.run({ allow: [internetIdOf(denied) ?? denied.id] })
  expect(review.text()).toContain('0.0.0.0/0')
  return review
}

test.each([
  ['a nightly backup', callsOf((number) => number * 1e9)],
  ['a weekly backup', largeOn(15, 22)],
  ['a weekly backup whose first run was just before the record', largeOn(17)],
  ['a monthly backup in the long memory', [remembered(9e9), ...largeOn(22)]],
  ['a day with five times the usual bytes', callsOf((number) => (number === 22 ? 5e9 : 1e9))],
  ['a busy day of a small connection', callsOf((number) => (number === 22 ? 5e8 : 1e3))],
  ['the first day whose bytes were counted', callsOf((number) => (number < 22 ? undefined : 3e9))],
  ['the total of several days', [...largeOn(), { ...callOf(day(23), 3e9), firstSeen: callOf(day(19), 0).firstSeen }]],
])('%s is not listed', (_, flows) => {
  expect(withCode(withInternet(flows).run(), 'transfer-large')).toEqual([])
})

test('a transfer that a rule for its address allows is not listed', () => {
  const review = closedReviewer(largeOn(22))
  expect(withCode(review.run({ allow: [review.run().items[0].id] }), 'transfer-large')).toEqual([])
})

test.each([
  ['on one day', largeOn(22)],
  ['that goes on for a second day', largeOn(22, 23)],
  ['after quiet months', [remembered(2e8), ...largeOn(22)]],
  [
    'whose addresses keep changing',
    daily((words, number) =>
      [1, 2, 3, 4].map((host) => callOf(words, number === 22 ? 7.5e8 : 5e5, `52.${number}.4.${host}`)),
    ),
  ],
])('a large transfer to a usual name %s is one item, which fails the review', (_, flows) => {
  const { status, items } = withInternet(flows).run()
  expect([status, items]).toMatchObject(['not-ready', [{ title: 'pay/web → files.example.com:443' }]])
  expect(items[0].facts[0]).toEqual({ kind: 'transfer-large', day: '2026-12-22', bytes: 3e9, earlierBytes: 2e6 })
})

test('accepting it changes no rule, and covers only its day', () => {
  const review = withInternet(largeOn(20))
  const policies = (): unknown =>
    [...review.files].flatMap(([name, text]) => (name.endsWith('.yaml') ? text.slice(text.indexOf('\nspec:')) : []))
  const before = policies()
  expect(review.list({ allow: [review.run().items[0].id] })).toEqual([])
  expect(policies()).toEqual(before)
  review.setting.flows.push(callOf(day(23), 5e10))
  expect(review.run().items.map(({ facts }) => facts[0].day)).toEqual(['2026-12-23'])
})

test('it is no longer listed after two weeks', () => {
  const review = withInternet([...largeOn(20), callOf({ time: '2027-01-05T06:00:00' }, 2e6)])
  expect(withCode(review.run(), 'transfer-large')).toEqual([])
})

test('a flow file shows it, and the review fails', async () => {
  const cluster = statedCluster({ workloads: ['shop/api'], calls: [['shop/api', '52.10.4.9 files.example.com', 443]] })
  const rows = cluster.read('flows.jsonl').trim().split('\n')
  const counted = rows.map((row) => JSON.stringify({ ...JSON.parse(row), bytes: row === rows.at(-1) ? 3e9 : 2e6 }))
  cluster.write('flows.jsonl', counted.join('\n'))
  const internetId = internetIdOf((await cluster.close()).items[0])
  expect(await cluster.review('--allow', internetId)).toMatchObject({ code: 1, codes: ['transfer-large'] })
})
