import { expect, test } from 'vitest'
import { guarded, market, reporting } from '../../../../test/support/stated-cases'
import { statedCluster } from '../../../../test/support/stated-cluster'

test('a change that opens the database to dev fails, names the rules and an example, and no id accepts it', async () => {
  const { review, write } = await guarded()
  write('policies/reporting.yaml', reporting())
  for (const scope of [[], ['--base', './base'], ['-n', 'dev']]) {
    const { code, items } = await review(...scope)
    const item = items.find((one) => one.code === 'guarantee-violated')
    expect([code, item.choices, item.rules.map(({ policy }) => policy).sort()]).toEqual([
      1,
      [],
      ['NetworkPolicy dev/reporting', 'NetworkPolicy payments/reporting'],
    ])
    expect(item.facts[0].example).toMatchObject({
      client: expect.stringMatching(/^dev\//),
      server: 'payments/db',
      ports: 'TCP 5432',
    })
    expect((await review(...scope, '--allow', item.id)).code).toBe(2)
  }
})

test('a pod that only can take the labels of a rule violates it', async () => {
  const { review, write } = await guarded()
  write('policies/reporting.yaml', reporting('{matchLabels: {role: report}}'))
  const { items } = await review()
  expect(items.find(({ code }) => code === 'guarantee-violated').facts[0].example.client).toBe(
    'a new pod in dev with role=report',
  )
})

test('the example for an end outside the cluster names a present workload', async () => {
  const { review } = await guarded()
  await review('--allow', 'shop/* -> 203.0.114.0/24:443')
  const { items } = await review('--never', 'shop/app=web -> internet')
  expect(items.map(({ facts }) => facts[0].example)).toEqual([
    { client: 'shop/web', server: '203.0.114.0/24', ports: 'TCP 443' },
  ])
})

test('the fix names the open namespace of the example, and closing that keeps the guarantee', async () => {
  const { review, print } = statedCluster(market)
  await review('--start', 'shop', '--start', 'payments', '--allow', 'usual')
  const { items } = await review('--never', '* -> internet:22')
  expect(items.find(({ code }) => code === 'guarantee-violated').facts[0].openNamespaces).toEqual(['dev'])
  expect((await print()).out).toContain('dev is open, so close it with -A --start dev')
  expect((await review('--start', 'dev', '--allow', 'usual')).codes).not.toContain('guarantee-violated')
})
