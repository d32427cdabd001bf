/** A command on the lines exits with status 3 if its claim depends on a broken document of its objects, and only then. */
import { describe, expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const allow = ['allow', 'shop/db', 'shop/api:8080']
const block = ['block', 'shop/api', 'shop/db:8080']
const remove = ['remove', 'shop/api', 'shop/db:8080']

function broken(apiVersion: string, kind: string, metadata: string): string {
  return `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {${metadata}}\nspec: [\n`
}

const policyIn = (namespace: string): string =>
  broken('networking.k8s.io/v1', 'NetworkPolicy', `namespace: ${namespace}, name: vendor`)
const deployment = (metadata: string): string => broken('apps/v1', 'Deployment', metadata)

async function closedCluster() {
  const cluster = statedCluster({
    workloads: ['shop/api', 'shop/db', 'shop/web', 'blog/cms'],
    calls: [
      ['shop/api', 'shop/db', 8080],
      ['shop/web', 'shop/api', 8080],
    ],
  })
  await cluster.close()
  return cluster
}

async function runWith(document: string, words: readonly string[]) {
  const cluster = await closedCluster()
  cluster.write('cluster.yaml', `${cluster.read('cluster.yaml')}---\n${document}`)
  return cluster.run('policy', ...words, './policies', '--from', './cluster.yaml')
}

describe.for([[allow], [block], [remove], [['compile']], [['compile', '--check']]])('policy %s', ([words]) => {
  test.for([
    ['a document without a kind', 'kind: [\n'],
    ['the workload at an end', deployment('namespace: shop, name: api')],
    ['a pod of that workload', broken('v1', 'Pod', 'namespace: shop, name: db-7f9c-x2')],
    ["a Service of the server's namespace", broken('v1', 'Service', 'namespace: shop, name: front')],
  ])('is unknown with %s', async ([, document]) => {
    const { code, out } = await runWith(document, words)
    expect(out).toMatch(/^UNKNOWN.*Unchecked.*cannot\s+be\s+parsed/s)
    expect(code).toBe(3)
  })

  test.for([
    ['a policy of another namespace', policyIn('lab')],
    ['a workload of another namespace', deployment('namespace: lab, name: api')],
    ['a Secret', broken('v1', 'Secret', 'namespace: shop, name: api')],
  ])('only names %s', async ([, document]) => {
    const { code, err } = await runWith(document, words)
    expect(err).toMatch(/^warning: .*cluster\.yaml: .*cannot be read/)
    expect(code).toBe(0)
  })
})

test.for([[block], [remove], [['compile']]])('a broken policy may admit what policy %s closes', async ([words]) => {
  expect((await runWith(policyIn('shop'), words)).code).toBe(3)
})

test('so may a policy that is valid YAML, and has a wrong field', async () => {
  const invalid = policyIn('shop').replace('spec: [', 'spec: {podSelector: {}, ingres: [{}], egres: [{}]}')
  expect((await runWith(invalid, block)).code).toBe(3)
})

test('a further NetworkPolicy cannot deny what policy allow opens', async () => {
  expect((await runWith(policyIn('shop'), allow)).code).toBe(0)
})

test('a broken policy of the client does not matter while the server denies the call', async () => {
  expect((await runWith(policyIn('blog'), ['block', 'blog/cms', 'shop/db:8080'])).code).toBe(0)
})

test('a cluster-wide policy can deny what policy allow opens', async () => {
  const document = broken('policy.networking.k8s.io/v1alpha1', 'AdminNetworkPolicy', 'name: guard')
  const { code, out } = await runWith(document, allow)
  expect(out).toMatch(/^UNKNOWN/)
  expect(code).toBe(3)
})

test.for([[allow], [block]])('another workload of the namespace does not affect policy %s', async ([words]) => {
  expect((await runWith(deployment('namespace: shop, name: web'), words)).code).toBe(0)
})

test.for([
  ['namespace: shop, name: db', 3],
  ['namespace: lab, name: db', 0],
] as const)('a broken file among the manifests with {%s} gives status %i', async ([metadata, status]) => {
  const cluster = await closedCluster()
  const template = 'template: {metadata: {labels: {app: api}}, spec: {containers: [{name: api, image: api}]}}'
  const api = `spec: {selector: {matchLabels: {app: api}}, ${template}}`
  cluster.write('policies/apps/api.yaml', deployment('namespace: shop, name: api').replace('spec: [', api))
  cluster.write('policies/apps/db.yaml', deployment(metadata))
  expect((await cluster.run('policy', ...block, './policies')).code).toBe(status)
})

test.for([
  ['shop', 2],
  ['blog', 0],
] as const)('broken rules in a policy file of %s give policy block status %i', async ([namespace, status]) => {
  const cluster = await closedCluster()
  const spec = 'spec:\n  podSelector: {}\n  ingress:\n    - ports: ['
  cluster.write(`policies/${namespace}/vendor.yaml`, policyIn(namespace).replace('spec: [', spec))
  expect((await cluster.run('policy', ...block, './policies')).code).toBe(status)
  expect((await cluster.run('policy', 'compile', './policies', '--check')).code).toBe(2)
})
