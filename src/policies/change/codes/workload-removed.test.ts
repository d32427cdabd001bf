import { expect, test } from 'vitest'
import { deployment, repositoryWith } from '../../../../test/support/handwritten-mill'

/** Returns the review of a change that puts this manifest in place of mill/grinder. */
async function replacingGrinder(manifest: string) {
  const mill = repositoryWith({
    'apps.yaml': deployment('mill/hopper'),
    'grinder.yaml': deployment('mill/grinder'),
    'portolan-access.txt': 'namespace mill\nallow mill/grinder -> 198.51.100.0/24:443\n',
  })
  await mill.run('policy', 'compile', '.')
  mill.merge()
  mill.write('grinder.yaml', manifest)
  const review = async (...words: string[]) =>
    JSON.parse((await mill.run('policy', 'review', '.', '-A', '--base', '../base', '-o', 'json', ...words)).out)
  return { ...(await review()), review }
}

test('a deleted workload fails the change with its lines, until the user accepts that', async () => {
  const { status, items, review } = await replacingGrinder('')
  expect(status).toBe('not-ready')
  expect(items.map(({ facts }) => facts[0])).toEqual([
    {
      kind: 'workload-removed',
      workload: 'mill/grinder',
      connections: ['mill/grinder -> 198.51.100.0/24:443'],
      candidates: [],
    },
  ])
  expect((await review('--allow', items[0].id, '--reason', 'another repository has it')).status).toBe('ready')
})

test('a new workload in its namespace may be its new name', async () => {
  const { items } = await replacingGrinder(deployment('mill/crusher'))
  expect(items.map(({ facts }) => facts[0].candidates)).toEqual([['mill/crusher']])
})

test('a workload that keeps the labels under a new name is only named', async () => {
  const { status, renamed } = await replacingGrinder(deployment('mill/crusher', { labels: 'app: grinder' }))
  expect({ status, renamed }).toEqual({
    status: 'ready',
    renamed: [{ former: 'mill/grinder', successor: 'mill/crusher', hasLines: false }],
  })
})
