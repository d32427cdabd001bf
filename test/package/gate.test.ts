/** Plants faults that widen a rule, and checks that the gate lets none of them reach a file. */
import { readdirSync } from 'node:fs'
import { beforeEach, expect, test, vi } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const planted = vi.hoisted(() => ({
  inText: undefined,
  losesLabels: false,
  losesExclusions: false,
  isAlwaysBeyond: false,
}))

vi.mock('#policies/rules/render-network-policy', async (importOriginal) => {
  const original = await importOriginal()
  const renderNetworkPolicy = (drafts) => {
    const text = JSON.stringify(original.renderNetworkPolicy(drafts))
    return JSON.parse(planted.inText ? text.replaceAll(...planted.inText) : text)
  }
  return { ...original, renderNetworkPolicy }
})

vi.mock('#policies/record/select-pods', async (importOriginal) => {
  const original = await importOriginal()
  const selectionOf = (inventory, owner) => {
    const selection = original.selectionOf(inventory, owner)
    if (planted.losesExclusions && selection)
      return { ...selection, selector: { ...selection.selector, matchExpressions: [] } }
    if (!planted.losesLabels || selection === undefined) return selection
    const matchExpressions = [{ key: 'app', operator: 'In', values: [owner.name, 'unknown'] }]
    return { ...selection, selector: { matchLabels: {}, matchExpressions } }
  }
  return { ...original, selectionOf }
})

vi.mock('#policies/access/beyond', async (importOriginal) => {
  const original = await importOriginal()
  return { ...original, beyond: (inner, outer) => (planted.isAlwaysBeyond ? inner : original.beyond(inner, outer)) }
})

beforeEach(() => {
  Object.assign(planted, { inText: undefined, losesLabels: false, losesExclusions: false, isAlwaysBeyond: false })
})

const sketch = {
  workloads: ['shop/web', 'shop/mail', 'pay/api'],
  objects:
    '---\n{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: debug, labels: {app: web, role: debug}}, spec: {containers: [{name: c, image: x}]}}\n',
  calls: [
    ['shop/web', 'pay/api', 8080],
    ['shop/web', '10.30.0.5', 8200],
    ['shop/mail', 'shop/web', 8080],
    ['shop/mail', 'pay/api', 8080, [9]],
  ],
} as const

const refused = { code: 2, err: expect.stringContaining('no file was changed') }

test.each([
  ['a wider selector than that of the workload', { losesLabels: true }],
  ['a lost exclusion of another pod', { losesExclusions: true }],
  ['a lost namespace', { inText: ['{"matchLabels":{"kubernetes.io/metadata.name":"pay"}}', '{}'] }],
  ['a range of ports', { inText: ['"port":8080', '"port":8080,"endPort":65535'] }],
  ['a shorter prefix', { inText: ['10.30.0.5/32', '10.30.0.4/31'] }],
  ['a wider rule for DNS', { inText: ['{"matchLabels":{"k8s-app":"kube-dns"}}', '{}'] }],
])('%s is not written', async (_, fault) => {
  const { review, path } = statedCluster(sketch)
  Object.assign(planted, fault)
  expect(await review('--start', 'all', '--allow', 'usual')).toMatchObject(refused)
  expect(readdirSync(path('policies'))).toEqual([])
})

test('every flag that adds a rule depends on the one comparison', async () => {
  const { review, close } = statedCluster(sketch)
  const { id } = (await close()).items.find(({ code }) => code === 'connection-denied')
  planted.isAlwaysBeyond = true
  for (const flag of [
    ['--allow', id],
    ['--ask', id],
    ['--allow', 'all'],
    ['--allow', 'shop/web -> shop/mail:25'],
    ['--group', 'shop/*'],
  ])
    expect(await review(...flag), flag.join(' ')).toMatchObject(refused)
})
