import { readdirSync, rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { call, closed, decisions } from '../support/stated-cases'

test('a change that removes the workload of a pattern is advised to remove the pattern', async () => {
  const { review, run, write, read, path, copyPolicies } = await closed()
  await review('--allow', call)
  write('policies/web.yaml', deployment('shop/web'))
  write('policies/api.yaml', deployment('shop/api'))
  copyPolicies('base')
  const files = readdirSync(path('policies'), { recursive: true, encoding: 'utf8' })
  for (const file of files) if (file.includes('shop.web-')) rmSync(path(`policies/${file}`))
  const itemOfPattern = async () => (await review('--base', './base')).items.find(({ title }) => title === call)
  expect(await itemOfPattern()).toMatchObject({ code: 'pattern-denied' })

  rmSync(path('policies/web.yaml'))
  const item = await itemOfPattern()
  expect(item).toMatchObject({ code: 'pattern-unmatched', choices: [{ verb: 'remove' }] })
  expect((await review('--remove', item.id)).err).toContain('do not follow its lines')
  for (const file of files) if (file.includes('shop.web-')) write(`policies/${file}`, read(`base/${file}`))
  await review('--remove', item.id)
  expect(read(decisions)).not.toContain(call)
  expect(await review('--base', './base')).toMatchObject({ code: 1, codes: ['workload-removed'] })
  await run('policy', 'remove', '--workload', 'shop/web', './policies')
  expect(await review('--base', './base')).toMatchObject({ code: 0, items: [] })
})
