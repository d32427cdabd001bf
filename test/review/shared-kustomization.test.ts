import { expect, test } from 'vitest'
import { defaultDenyLabel } from '#policies/reconcile/own-policies'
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
  const [commands = ''] = /portolan policy print .*/.exec(out) ?? []
  expect([
    code,
    commands.replaceAll(`portolan policy print ${cluster.path('policies')}`, 'print').split(' && '),
  ]).toEqual([
    0,
    [
      'print | kubectl apply --dry-run=server -f -',
      `print -n shop | kubectl apply -l ${defaultDenyLabel} -f -`,
      'print -n payments --first | kubectl apply -f -',
      'print | kubectl apply -f -',
    ],
  ])
})
