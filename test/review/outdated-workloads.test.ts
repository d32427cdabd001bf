/** A `workload` line can be older than the manifests of its repository, and must then not decide a verdict. */
import { mkdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { statedCluster } from '../support/stated-cluster'

const access = 'policies/shop/portolan-access.txt'

const manifest = (name: string, labels = `app: ${name}`, port = 8080): string => `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: ${name}}
spec:
  selector: {matchLabels: {${labels}}}
  template: {metadata: {labels: {${labels}}}, spec: {containers: [{name: c, image: x, ports: [{containerPort: ${port}}]}]}}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: ${name}}
spec: {selector: {${labels}}, ports: [{port: 80, targetPort: ${port}}]}
`

/** The manifests are beside the directory of the policies. */
async function repository(...lines: string[]) {
  const { write, read, run, path } = statedCluster({ workloads: [], calls: [] })
  mkdirSync(path('.git'))
  write('.git/HEAD', 'ref: refs/heads/main\n')
  write('cluster.yaml', '')
  for (const name of ['web', 'api', 'db']) write(`k8s/${name}.yaml`, manifest(name))
  const platform = 'platform | kind=NetworkPolicy dns=kube-system/k8s-app=kube-dns'
  write(access, ['format 3', platform, 'namespace shop', ...lines, ''].join('\n'))
  const policy = (...words: string[]) => run('policy', ...words, './policies')
  expect((await policy('compile')).code).toBe(0)
  const statuses = async () => [(await policy('compile', '--check')).code, (await policy('print')).code]
  return { write, read, policy, statuses }
}

describe.each(['app: postgres', 'name: db'])('after a workload gets the labels %s', (labels) => {
  test('the directory fails until its line has them', async () => {
    const shop = await repository('allow shop/api -> shop/db:8080')
    shop.write('k8s/db.yaml', manifest('db', labels))
    expect(await shop.statuses()).toEqual([1, 1])
    const line = `workload shop/db Deployment ${labels.replace(': ', '=')}`
    expect(await shop.policy('allow', 'shop/web', 'shop/db:8080')).toMatchObject({
      out: expect.stringMatching(new RegExp(`^NOT READY.*Warning.*${line}`, 's')),
    })
    expect((await shop.policy('print')).out).toBe('')
    expect(await shop.policy('compile')).toMatchObject({ code: 0, out: expect.stringContaining(`+ ${line}`) })
    expect(await shop.statuses()).toEqual([0, 0])
  })

  test('its denial is a conflict only if a rule admits the new pods', async () => {
    const shop = await repository('allow shop/web -> shop/api:8080', 'deny shop/db -> shop/api')
    shop.write('k8s/db.yaml', manifest('db', labels))
    expect(await shop.statuses()).toEqual([0, 0])
    shop.write('k8s/db.yaml', manifest('db', `app: web, ${labels.replace('app', 'role')}`))
    expect(await shop.statuses()).toEqual([1, 1])
  })
})

describe('after the port of a Service has moved', () => {
  test('policy block closes the present port', async () => {
    const shop = await repository('allow shop/web -> shop/api:8080')
    shop.write('k8s/api.yaml', manifest('api', undefined, 9090))
    expect((await shop.policy('allow', 'shop/web', 'shop/api:9090')).code).toBe(0)
    expect((await shop.policy('block', 'shop/web', 'shop/api:80')).out).toMatch(/^BLOCKED .* shop\/api:9090\./)
  })

  test('a line for the former port fails, until the present one is allowed', async () => {
    const shop = await repository('allow shop/web -> shop/api:8080')
    shop.write('k8s/api.yaml', manifest('api', undefined, 9090))
    expect(await shop.statuses()).toEqual([1, 1])
    expect(await shop.policy('compile')).toMatchObject({
      code: 1,
      out: expect.stringContaining('policy allow shop/web shop/api:9090'),
    })
    expect(await shop.statuses()).toEqual([1, 1])
    expect((await shop.policy('allow', 'shop/web', 'shop/api:80')).code).toBe(0)
    expect(await shop.statuses()).toEqual([0, 0])
  })
})

test('an overlay with other labels does not outrank the lines of an unknown cluster', async () => {
  const shop = await repository('allow shop/api -> shop/db:8080')
  shop.write('a-staging/kustomization.yaml', 'resources: [db.yaml]\n')
  shop.write('a-staging/db.yaml', manifest('db', 'app: staging-db'))
  expect(await shop.statuses()).toEqual([0, 0])
})

test('after an edit of a selector, policy compile names the access that it really closes', async () => {
  const shop = await repository('allow shop/api -> shop/db:8080')
  const file = 'policies/shop/shop.db-deployment.networkpolicy.yaml'
  shop.write(file, shop.read(file).replace('podSelector: {matchLabels: {app: db}}', 'podSelector: {}'))
  expect(await shop.statuses()).toEqual([1, 1])
  expect((await shop.policy('compile')).out).toMatch(/Closes +shop\/api → shop\/\*:8080\n/)
  expect(await shop.statuses()).toEqual([0, 0])
})
