/** A query of a repository in which one unit cannot be rendered, with or without kubectl and Helm. */
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

type Files = Readonly<Record<string, string>>

const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: extra}
spec: {podSelector: {}, policyTypes: [Ingress]}
`
const workload = deployment('shop/report')

const brokenChart = (directory: string, template: string): Files => ({
  [`${directory}/Chart.yaml`]: 'apiVersion: v2\nname: app\nversion: 1.0.0\n',
  [`${directory}/templates/all.yaml`]: `{{ fail "no values" }}\n${template}`,
})

const brokenKustomization = (resource: string): Files => ({
  'app/kustomization.yaml': 'resources: [all.yaml]\npatches: [{path: absent.yaml}]\n',
  'app/all.yaml': resource,
})

const remoteRelease = (namespace: string): Files => ({
  'release.yaml': `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {namespace: ${namespace}, name: cache}
spec: {chart: {spec: {chart: cache, sourceRef: {kind: HelmRepository, name: charts}}}}
`,
})

const withVariable = (namespace: string): Files => ({
  ...remoteRelease('cache'),
  'extra.yaml': policy.replace('shop', namespace).replace('{}', `{matchLabels: {app: "\${APP}"}}`),
})

function evaluateWith(files: Files) {
  const { write, evaluate } = statedCluster(shop)
  write('policies/other.yaml', deployment('shop/other'))
  for (const [name, text] of Object.entries(files)) write(`policies/${name}`, text)
  return evaluate('shop/api', 'shop/web:8080')
}

test.each<[string, Files]>([
  ['a chart with a policy', brokenChart('app', policy)],
  ['a chart with a computed kind', brokenChart('app', 'kind: {{ .Values.kind }}\n')],
  ['a kustomization with a policy', brokenKustomization(policy)],
  ['a kustomization with an absent resource', { 'app/kustomization.yaml': 'resources: [absent.yaml]\n' }],
  ['a kustomization that is not valid YAML', { 'app/kustomization.yaml': 'resources: [\n' }],
  ['a policy with a variable', withVariable('shop')],
])('%s makes the result unknown', async (_, files) => {
  expect(await evaluateWith(files)).toBe(3)
})

test.each<[string, Files]>([
  ['a chart without a policy', brokenChart('app', workload)],
  ['a kustomization without a policy', brokenKustomization(workload)],
  ['an example', brokenChart('examples/app', policy)],
  ['a remote chart', remoteRelease('shop')],
  ['a policy of another namespace with a variable', withVariable('cache')],
])('%s leaves the result definite', async (_, files) => {
  expect(await evaluateWith(files)).toBe(0)
})
