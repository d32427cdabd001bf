import { expect, test } from 'vitest'
import { access } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const oneMinute = { workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080, [1]]] } as const

test('a record of less than a day proposes no wait, and does not speak of days', async () => {
  const { review, print } = statedCluster(oneMinute)
  const { items } = await review('-n', 'shop')
  expect(items.find(({ code }) => code === 'connection-denied').choices.map(({ verb }) => verb)).toEqual([
    'allow',
    'deny',
  ])
  expect((await print('-n', 'shop')).out).not.toMatch(/\bdays?\b/)
})

test('a connection of a record of one day is proposed to wait for its owner', async () => {
  const { review, read } = statedCluster({ ...oneMinute, calls: [['shop/web', 'shop/api', 8080, [1, 2]]] })
  const { items } = await review('-n', 'shop')
  const asking = items.find(({ code }) => code === 'connection-denied').choices.at(-1)
  expect(asking).toMatchObject({ verb: 'ask', isSuggested: true })
  await review('-n', 'shop', ...asking.args)
  expect(read(access)).toMatch(/^wait shop\/web -> shop\/api:8080/m)
})

test('without a usual connection, the last question is about the default deny', async () => {
  const { questions } = await statedCluster(oneMinute).review('-n', 'shop')
  expect(questions.at(-1)).toMatchObject({ topic: 'usual', title: '1 namespace has no default deny yet.' })
})
