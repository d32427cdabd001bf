import { expect, test } from 'vitest'
import { decisions, shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

test('a rule for every pod is applied before the rules that it replaces are removed', async () => {
  const cluster = statedCluster({
    ...shop,
    calls: [...shop.calls, ['shop/web', 'payments/gateway', 8080]],
  })
  cluster.write(decisions, '# Decisions\n')
  cluster.write('policies/kustomization.yaml', 'resources: []\n')
  await cluster.close()
  cluster.copyPolicies('applied')
  // Only shop gets a rule for every pod, and payments comes first by its name.
  const { code, out } = await cluster.print('--from', './applied', '--allow', 'shop/* -> payments/gateway:8080')
  expect([code, /portolan policy apply .*/.exec(out)?.[0]]).toEqual([
    0,
    `portolan policy apply ${cluster.path('policies')}`,
  ])
  const plan = await cluster.run(
    'policy',
    'apply',
    './policies',
    '--dry-run',
    '--adopt',
    '--from',
    './cluster.yaml',
    '--from',
    './applied',
    '-o',
    'json',
  )
  const stepOf = (name: string): number =>
    JSON.parse(plan.out).steps.findIndex(({ writes }) => writes.some(({ policy }) => policy.includes(name)))
  expect(stepOf('shop/zz-default-deny-egress')).toBeLessThan(stepOf('shop/web-deployment'))
})
