import { expect, test } from 'vitest'
import { decisions } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const oneMinute = { workloads: ['shop/web', 'shop/api'], calls: [['shop/web', 'shop/api', 8080, [1]]] } as const

test('a connection of a short record is proposed to wait for its owner', async () => {
  const { review, read } = statedCluster(oneMinute)
  const { items } = await review('-n', 'shop')
  const asking = items.find(({ code }) => code === 'connection-denied').choices.at(-1)
  expect(asking).toMatchObject({ verb: 'ask', isSuggested: true })
  await review('-n', 'shop', ...asking.args)
  expect(read(decisions)).toMatch(/^wait \w+ shop\/web → shop\/api:8080/m)
})

test('without a usual connection, the last question is about the default deny', async () => {
  const { questions } = await statedCluster(oneMinute).review('-n', 'shop')
  expect(questions.at(-1)).toMatchObject({ topic: 'usual', title: '1 namespace has no default deny yet.' })
})
