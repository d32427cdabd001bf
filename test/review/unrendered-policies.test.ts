/** Policies that are in the repository, and that the review cannot render. */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { runWords } from '../support/run-words'
import { shareSetup } from '../support/shared-setup'
import { policyText, shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const policyIn = (namespace: string): string => `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lock
  namespace: ${namespace}
spec: {podSelector: {}}
`
const chart = 'apiVersion: v2\nname: platform\nversion: 1.0.0\n'
const release = 'values: [{chart: platform, namespace: payments, release: platform, files: []}]\n'

/** `shop` is closed and applied, and `payments` is not started. `base` is the repository without `files`. */
async function repositoryWith(files: Record<string, string>) {
  const cluster = statedCluster(shop)
  mkdirSync(cluster.path('policies/.git'))
  const { status } = await shareSetup(cluster.path('.'), [], async () => {
    const { items } = await cluster.review('--start', 'shop', '--allow', 'usual')
    return cluster.review(...items.filter(({ kind }) => kind === 'unseen').flatMap(({ id }) => ['--allow', id]))
  })
  expect(status).toBe('ready')
  cluster.record({ ...shop, objects: `---\n${policyText(cluster)}` })
  cluster.copyPolicies('base')
  for (const [name, text] of Object.entries(files)) cluster.write(`policies/${name}`, text)
  return cluster
}

function removeTools(): void {
  vi.stubEnv('PATH', '')
  onTestFinished(() => void vi.unstubAllEnvs())
}

const unknownIn = ({ namespaces }): string[] =>
  namespaces.flatMap(({ namespace, status }) => (status === 'unknown' ? namespace : []))

test.each([
  ['a template for a closed namespace', { 'shop/lock.yaml.j2': policyIn('shop') }, ['shop']],
  ['a template for an open namespace', { 'lock.yaml.tpl': policyIn('payments') }, ['payments']],
  ['a template for any namespace', { 'lock.yaml.j2': policyIn('{{ name }}') }, ['payments', 'shop']],
  ['a template for the namespaces with a prefix', { 'lock.yaml.j2': policyIn('pay{{ name }}') }, ['payments']],
  ['a variable as the namespace', { 'shop/lock.yaml': policyIn('$NAMESPACE') }, ['payments', 'shop']],
  [
    'a kustomization that misnames its policy',
    {
      'payments/kustomization.yaml': 'namespace: payments\nresources: [lock.yml]\n',
      'payments/lock.yaml': policyIn('payments'),
    },
    ['payments'],
  ],
])('%s makes the review and its change unknown', async (_, files, namespaces) => {
  const { review } = await repositoryWith(files)
  const result = await review()
  expect([result.code, unknownIn(result).sort()]).toEqual([3, namespaces])
  expect((await review('--base', './base')).code).toBe(3)
})

test.each([
  [
    'computes its namespaces',
    { 'platform/templates/lock.yaml': policyIn('{{ .Values.target }}') },
    ['payments', 'shop'],
  ],
  ['names another namespace', { 'platform/templates/lock.yaml': policyIn('shop') }, ['payments', 'shop']],
  ['stays in its namespace', { 'platform/templates/lock.yaml': policyIn('{{ .Release.Namespace }}') }, ['payments']],
  ['has a subchart', { 'platform/charts/guard/Chart.yaml': chart.replace('platform', 'guard') }, ['payments']],
])('without helm, a chart that %s makes those namespaces unknown', async (_, files, namespaces) => {
  const { review } = await repositoryWith({ '.portolan.yaml': release, 'platform/Chart.yaml': chart, ...files })
  removeTools()
  expect(unknownIn(await review()).sort()).toEqual(namespaces)
})

test.each([
  ['an example', { 'examples/lock.yaml.j2': policyIn('shop') }],
  ['excluded', { 'ansible/lock.yaml.j2': policyIn('shop'), '.portolan.yaml': 'exclude: [ansible]\n' }],
  ['for other namespaces', { 'lock.yaml.j2': policyIn('preview-{{ number }}') }],
  ['without a policy', { 'web.yaml.j2': deployment('shop/web') }],
])('a template that is %s leaves the review READY', async (_, files) => {
  const { review } = await repositoryWith(files)
  expect((await review()).status).toBe('ready')
})

test.each(['shop.api-deployment', 'zz-shop.default-deny-ingress'])(
  'an unchanged template neither fails a change nor excuses the deletion of %s',
  async (name) => {
    const { review, path, copyPolicies } = await repositoryWith({ 'lock.yaml.j2': policyIn('{{ name }}') })
    copyPolicies('base')
    expect((await review('--base', './base')).code).toBe(0)
    rmSync(path(`policies/shop/${name}.networkpolicy.yaml`))
    expect((await review('--base', './base')).code).toBe(1)
  },
)

test('without kubectl, the applied policies of a kustomization are not reported as deleted', async () => {
  const { print, write, path } = await repositoryWith({})
  const names = readdirSync(path('policies/shop')).filter((name) => name.endsWith('.yaml'))
  write('policies/shop/kustomization.yaml', `namespace: shop\nresources: [${names}]\n`)
  removeTools()
  for (const words of [[], ['--base', './base']]) {
    const { code, out } = await print(...words)
    expect(code).toBe(3)
    expect(out).not.toMatch(/delete|no default deny|no rule yet/)
  }
})

test('a source that was not read is named although it cannot change the status', async () => {
  const { print, write } = await repositoryWith({
    'payments/kustomization.yaml': 'namespace: payments\nresources: [all.yaml]\n',
    'payments/all.yaml': deployment('payments/db'),
  })
  removeTools()
  expect(await print()).toMatchObject({ code: 0, out: expect.stringMatching(/not read[^:]*:\s+payments/) })
  write('policies/payments/all.yaml', policyIn('payments'))
  expect(await print('-n', 'shop', '-o', 'wide')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/not rendered[^:]*:\s+payments/),
  })
})

test('a change that points a Flux Kustomization at an absent path is unknown', async () => {
  const flux = (path: string): string => `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: shop, namespace: flux-system}
spec: {path: ${path}, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}
`
  const { review, write } = await repositoryWith({ 'clusters/shop.yaml': flux('./Shop') })
  write('base/clusters/shop.yaml', flux('./shop'))
  expect(await review('--base', './base')).toMatchObject({ code: 3, codes: ['source-unread'] })
})

test('a chart that nothing installs is named, and only its change is unknown', async () => {
  const { print } = await repositoryWith({
    'platform/Chart.yaml': chart,
    'platform/templates/lock.yaml': policyIn('{{ include "platform.namespace" . }}'),
  })
  removeTools()
  expect(await print('-o', 'wide')).toMatchObject({ code: 0, out: expect.stringMatching(/not read[^:]*:\s+platform/) })
  expect((await print('--base', './base')).code).toBe(3)
})

const inputs = ['-A', '--from', './cluster.yaml', '--flows', './flows.jsonl']
const policyOfApi = 'policies/shop/shop.api-deployment.networkpolicy.yaml'

test('a source that fails on both sides does not excuse a deletion in a plain directory', async () => {
  const { run, path, copyPolicies } = await repositoryWith({
    'extra/kustomization.yaml': 'namespace: shop\nresources: [lock.yaml, absent.yaml]\n',
    'extra/lock.yaml': policyIn('shop'),
  })
  copyPolicies('base')
  rmSync(path(policyOfApi))
  expect((await run('policy', 'review', './policies/shop', '--base', './base/shop', ...inputs)).code).toBe(1)
})

test('a directory of Applications stands for the paths that they deploy', async () => {
  const { run, path, copyPolicies } = await repositoryWith({
    'clusters/prod/shop.yaml': `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  source: {repoURL: 'https://git.example.com/cluster.git', path: shop}
  destination: {server: 'https://kubernetes.default.svc', namespace: shop}
`,
  })
  const review = (...words: string[]) => run('policy', 'review', './policies/clusters/prod', ...inputs, ...words)
  expect(await review()).toMatchObject({ code: 0, out: expect.stringMatching(/^READY/) })
  copyPolicies('base')
  rmSync(path(policyOfApi))
  expect((await review('--base', './base/clusters/prod')).code).toBe(1)
})

test('the objects of a review can come from standard input', async () => {
  const { run, path } = await repositoryWith({})
  const words = ['policy', 'review', path('policies'), '-A', '--flows', path('flows.jsonl'), '--from']
  const stdin = Readable.from([readFileSync(path('cluster.yaml'))])
  expect(await runWords([...words, '-'], { stdin })).toEqual(await run(...words, path('cluster.yaml')))
})
