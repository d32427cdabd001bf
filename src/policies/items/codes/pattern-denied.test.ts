import { cpSync } from 'node:fs'
import { expect, test } from 'vitest'
import { call, closed } from '../../../../test/support/stated-cases'

test('a change that cuts an allowed pattern fails, and the choice of its item writes the rules again', async () => {
  const cluster = await closed()
  cluster.copyPolicies('without')
  await cluster.review('--allow', call)
  cluster.copyPolicies('base')
  cpSync(cluster.path('without'), cluster.path('policies'), {
    recursive: true,
    filter: (file) => !file.endsWith('.txt'),
  })
  expect(await cluster.review('--base', './base')).toMatchObject({
    code: 1,
    codes: expect.arrayContaining(['pattern-denied']),
  })
  const { code, items } = await cluster.review()
  const codes = items.map((item) => item.code)
  expect([code, codes.toSorted()]).toEqual([1, ['files-conflict', 'files-conflict', 'pattern-denied']])
  const { choices } = items[codes.indexOf('pattern-denied')]
  expect(await cluster.review(...choices[0].args)).toMatchObject({ code: 0, items: [] })
})
