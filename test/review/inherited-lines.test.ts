/** A base has lines for every cluster, and no `workload` lines. Its manifests say which pods the lines are about. */
import { expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const deployment = (name: string, port: number): string => `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}, namespace: shop}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec: {containers: [{name: main, image: main, ports: [{containerPort: ${port}}]}]}
`

const webToDb = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: ours, namespace: shop}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]
  egress: [{to: [{podSelector: {matchLabels: {app: db}}}]}]
`

/** The overlay `prod` is closed, and has no line for the database, before the base gets `line`. */
async function overlayWith(line: string) {
  const { write, read, run } = statedCluster({ workloads: [], calls: [] })
  write('.git/HEAD', 'ref: refs/heads/main\n')
  write('base/apps.yaml', deployment('web', 8080) + deployment('api', 8080) + deployment('db', 5432))
  write('base/kustomization.yaml', 'resources: [apps.yaml]\n')
  for (const name of ['prod', 'staging']) write(`${name}/kustomization.yaml`, 'resources:\n  - ../base\n')
  write('prod/portolan-access.txt', 'namespace shop\nallow shop/web -> shop/api:8080\n')
  const policy = (...words: string[]) => run('policy', ...words, './prod')
  expect((await policy('compile')).code).toBe(0)
  write('base/portolan-access.txt', `format 3\n${line}\n`)
  write('prod/portolan-cluster.txt', `${read('prod/portolan-cluster.txt')}include ../base\n`)
  const evaluate = (client: string) => run('policy', 'eval', client, 'shop/deploy/db:5432', '--from', './prod')
  return { write, read, policy, works: async (client: string) => (await evaluate(client)).code === 0 }
}

test('an inherited allow line fails the check until the overlay has its rules', async () => {
  const { policy, works } = await overlayWith('allow shop/api -> shop/db:5432')
  expect([(await policy('compile', '--check')).code, (await policy('print')).code]).toEqual([1, 1])
  expect((await policy('compile')).code).toBe(0)
  expect(await works('shop/deploy/api')).toBe(true)
  expect((await policy('compile', '--check')).code).toBe(0)
})

test('a handwritten rule that admits an inherited denial fails the check', async () => {
  const { write, read, policy, works } = await overlayWith('deny shop/web -> shop/db')
  expect((await policy('compile')).code).toBe(0)
  write('prod/ours.yaml', webToDb)
  write('prod/kustomization.yaml', `${read('prod/kustomization.yaml')}  - ours.yaml\n`)
  expect(await works('shop/deploy/web')).toBe(true)
  expect([(await policy('compile', '--check')).code, (await policy('print')).code]).toEqual([1, 1])
})

test('policy allow refuses a line that would open an inherited denial', async () => {
  const { policy, works } = await overlayWith('deny shop/web -> shop/db')
  const refused = await policy('allow', 'shop/*', 'shop/db:5432')
  expect([refused.code, refused.err]).toEqual([2, expect.stringContaining('base/portolan-access.txt:2 denies')])
  expect(await works('shop/deploy/web')).toBe(false)
  expect((await policy('allow', 'shop/api', 'shop/db:5432')).code).toBe(0)
})

test('one declared port of a new line does not hide an undeclared one', async () => {
  const { policy } = await overlayWith('')
  expect((await policy('allow', 'shop/api', 'shop/db:5432,9999')).code).toBe(3)
})

test('the migration of a base with one overlay gives its wait rules, and keeps its lines from a removal', async () => {
  const { write, run } = statedCluster({ workloads: [], calls: [] })
  write('.git/HEAD', 'ref: refs/heads/main\n')
  write('base/apps.yaml', deployment('web', 8080) + deployment('api', 8080) + deployment('db', 5432))
  write('base/kustomization.yaml', 'resources: [apps.yaml]\n')
  write('base/portolan-access.txt', 'format 3\nallow shop/web -> shop/api:8080\nwait shop/web -> shop/db:5432\n')
  write('prod/kustomization.yaml', 'resources: [../base]\n')
  write('prod/portolan-access.txt', 'namespace shop\n')
  await run('policy', 'init', './policies', '--manifests', './prod')
  expect(await run('policy', 'compile', './prod')).toMatchObject({
    code: 2,
    err: expect.stringContaining('portolan policy migrate'),
  })
  expect(await run('policy', 'migrate', './prod')).toMatchObject({ code: 0 })
  expect(await run('policy', 'compile', './prod')).toMatchObject({ code: 0 })
  const objects = ['--from', './prod', '--from', './policies']
  expect(await run('policy', 'eval', 'shop/deploy/web', 'shop/deploy/db:5432', ...objects)).toMatchObject({ code: 0 })
  expect(await run('policy', 'eval', 'shop/deploy/api', 'shop/deploy/db:5432', ...objects)).toMatchObject({ code: 1 })
  for (const words of [
    ['shop/web', 'shop/api'],
    ['--workload', 'shop/api'],
  ])
    expect(await run('policy', 'remove', ...words, './prod')).toMatchObject({
      code: 2,
      err: expect.stringContaining('base/portolan-access.txt:2'),
    })
})
