import { expect, test } from 'vitest'
import { access, closed, shop } from '../support/stated-cases'

test.each([
  ['shop/api -> 10.20.0.0/22:5432', []],
  ['shop/api -> 10.20.0.0/22:5432', ['--semantics', 'cilium']],
  ['shop/app=api -> 10.20.0.0/22:5432', []],
])('a denied address is not a cut of %s %j', async (pattern, options) => {
  const { review, evaluate, record, read, write } = await closed(shop, ...options)
  record({ ...shop, calls: [...shop.calls, ['shop/api', '10.20.1.9', 5432, [8]]] })
  const { items } = await review('--allow', pattern)
  const { id } = items.find(({ title }) => title === 'shop/api → 10.20.1.9:5432')
  expect(await review('--deny', id)).toMatchObject({ code: 0, err: '', items: [] })
  expect([await evaluate('shop/api', '10.20.1.9:5432'), await evaluate('shop/api', '10.20.1.8:5432')]).toEqual([1, 0])

  write(access, read(access).replace(/^deny .*10\.20\.1\.9.*\n/m, ''))
  expect((await review()).codes).toContain('pattern-denied')
})
