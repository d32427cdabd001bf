import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { denyCluster } from '../../../../test/support/deny-cluster'

const guarantee = 'dev/* -> payments/*'

/** A closed cluster, in which the guarantee also holds without its deny policy. */
async function enforced() {
  const cluster = denyCluster()
  await cluster.close()
  await cluster.review('--enforce', guarantee)
  cluster.copyPolicies('base')
  const reviewChange = (...words: string[]) => cluster.review('--base', './base', ...words)
  return { ...cluster, reviewChange, file: `policies/${cluster.denyFiles()[0]}` }
}

test('deleting the deny policy of a guarantee fails until it is accepted', async () => {
  const { reviewChange, path, file } = await enforced()
  rmSync(path(file))
  const { code, items } = await reviewChange()
  expect({ code, items }).toMatchObject({ code: 1, items: [{ code: 'deny-policy-removed' }] })
  expect((await reviewChange('--allow', items[0].id)).code).toBe(0)
})

test('an edit that makes it deny less fails', async () => {
  const { reviewChange, read, write, file } = await enforced()
  write(file, `${read(file)}      protocols: [{tcp: {destinationPort: {number: 22}}}]\n`)
  expect(await reviewChange()).toMatchObject({ code: 1, codes: ['deny-policy-removed'] })
})

test('the rewrite for an exception passes', async () => {
  const { reviewChange, review } = await enforced()
  await review('--deny', guarantee, '--except', 'dev/tests -> payments/api:8080')
  expect(await reviewChange()).toMatchObject({ code: 0, summary: { patterns: { narrowed: [{ guarantee }] } } })
})

test('deleting a handwritten Baseline denial fails, and renaming it passes', async () => {
  const { write, copyPolicies, review, path } = denyCluster()
  const baseline = (name: string): string => `apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: {name: ${name}}
spec:
  tier: Baseline
  priority: 10
  subject: {namespaces: {matchLabels: {kubernetes.io/metadata.name: dev}}}
  ingress: [{action: Deny, from: [{namespaces: {}}]}]
`
  write('policies/default.yaml', baseline('default'))
  copyPolicies('base')
  write('policies/default.yaml', baseline('fallback'))
  expect((await review('--base', './base')).code).toBe(0)
  rmSync(path('policies/default.yaml'))
  expect(await review('--base', './base')).toMatchObject({ code: 1, codes: ['deny-policy-removed'] })
})
