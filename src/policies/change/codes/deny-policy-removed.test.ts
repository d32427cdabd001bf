import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { denyCluster } from '../../../../test/support/deny-cluster'
import { shareSetup } from '../../../../test/support/shared-setup'

const guarantee = 'dev/* -> payments/*'

/** A closed cluster, in which the guarantee also holds without its deny policy. */
async function enforced() {
  const cluster = denyCluster()
  await cluster.close()
  await shareSetup(cluster.path('.'), [], () => cluster.review('--enforce', guarantee))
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

test.each([
  ['the Baseline tier', 'tier: Admin', 'tier: Baseline', 1],
  ['a later priority', 'priority: 10', 'priority: 20', 1],
  ['an earlier priority', 'priority: 10', 'priority: 5', 0],
  ['a Pass rule', '  ingress:\n', '  ingress:\n    - {action: Pass, from: [{namespaces: {}}]}\n', 1],
])('an edit fails only if other policies can then override it: %s', async (_, old, next, code) => {
  const { reviewChange, read, write, file } = await enforced()
  write(file, read(file).replace(old, next))
  expect(await reviewChange()).toMatchObject({ code, codes: code === 0 ? [] : ['deny-policy-removed'] })
})

test.each([
  [5, 'dev', ['deny-policy-removed']],
  [10, 'dev', ['deny-policy-removed']],
  [11, 'dev', []],
  [5, 'shop', []],
])('a new Pass policy with the priority %i for %s gives %j', async (priority, client, codes) => {
  const { reviewChange, write } = await enforced()
  const pass = `apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: {name: pass}
spec:
  tier: Admin
  priority: ${priority}
  subject: {namespaces: {}}
  ingress: [{action: Pass, from: [{namespaces: {matchLabels: {kubernetes.io/metadata.name: ${client}}}}]}]
`
  write('policies/pass.yaml', pass)
  expect((await reviewChange()).codes).toEqual(codes)
})

test('a new namespace of a glob fails until --enforce is repeated', async () => {
  const glob = 'dev*/* -> payments/*'
  const { review, print, write, copyPolicies } = denyCluster()
  const namespace = (name: string): string => `{apiVersion: v1, kind: Namespace, metadata: {name: ${name}}}\n`
  expect((await print('--enforce', glob)).out).toContain("its deny policies list only today's namespaces")
  copyPolicies('base')
  write('policies/new.yaml', namespace('other'))
  expect((await review('--base', './base')).code).toBe(0)
  write('policies/new.yaml', namespace('dev-b'))
  expect(await review('--base', './base')).toMatchObject({ code: 1, codes: ['deny-policy-removed'] })
  await review('--enforce', glob)
  expect(await review('--base', './base')).toMatchObject({ code: 0, codes: [] })
})

test('the rewrite for an exception passes', async () => {
  const { reviewChange, review } = await enforced()
  await review('--never', guarantee, '--except', 'dev/tests -> payments/api:8080')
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
