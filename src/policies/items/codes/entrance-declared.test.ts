import { expect, test } from 'vitest'
import { copyOfCase } from '../../../../test/support/review-copy'

const inputs = './policies -n certs --flows ./flows.jsonl.gz --from ./cluster.yaml'

test('a webhook and its recorded call are one item, which nothing suggests blocking', async () => {
  const { review } = copyOfCase('webhook')
  const aboutWebhook = ({ items }) => items.filter(({ title }) => title.endsWith('certs/webhook:10250'))
  const [item, second] = aboutWebhook(await review(inputs))
  expect(second).toBeUndefined()
  expect(item).toMatchObject({
    code: 'entrance-declared',
    section: 'question',
    title: 'the API server → certs/webhook:10250',
  })
  expect(item.facts.map(({ kind }) => kind)).toEqual(['entrance-declared', 'traffic', 'declared'])
  expect(item.choices.filter(({ isSuggested }) => isSuggested)).toEqual([])
  expect(aboutWebhook(await review(`${inputs} ${item.choices[0].args.join(' ')}`))).toEqual([])
})
