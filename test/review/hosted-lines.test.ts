/** A line with `in=` has its rule in a handwritten policy, where an earlier release has put it. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

test('a line whose handwritten policy lacks its rule is not compiled, and then gets a rule of its own', async () => {
  const workloads = ['shop/web', 'shop/api', 'shop/db']
  const { close, read, write, run, evaluate } = statedCluster({
    workloads,
    calls: [
      ['shop/web', 'shop/api', 8080],
      ['shop/api', 'shop/db', 5432],
    ],
  })
  await close()
  const path = 'policies/shop/portolan-access.txt'
  write(path, `${read(path)}allow shop/web -> shop/db:5432 | by=id in=NetworkPolicy/gone\n`)
  expect((await run('policy', 'compile', './policies', '--check')).code).toBe(1)
  expect((await run('policy', 'compile', './policies')).code).toBe(0)
  expect(await evaluate('shop/web', 'shop/db:5432')).toBe(0)
  expect((await run('policy', 'compile', './policies', '--check')).code).toBe(0)
})
