/** Pull requests and applies in a cluster whose files have the line `namespace *`. */
import { cpSync, existsSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { access, closedCluster, closedShop, files, sketchOf, withoutLine, words } from '../support/new-namespaces'
import { statedCluster } from '../support/stated-cluster'

const kustomization = (name: string, path: string) => `---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: ${name}, namespace: flux-system}
spec: {path: ./${path}, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}
`

const operator = (version: string) => `
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: certificates, namespace: certificates}
spec: {chart: {spec: {chart: certificates, version: ${version}, sourceRef: {kind: HelmRepository, name: remote}}}}
`

/** Flux deploys the shop and the policies from the directory `head`. The shop's manifests declare no call. */
async function fluxRepository() {
  const cluster = statedCluster(sketchOf('calico', ['flux-system/controller']))
  const { run, path, write } = cluster
  write('head/.git/HEAD', 'ref: refs/heads/main\n')
  write('head/flux/all.yaml', kustomization('apps', 'apps') + kustomization('policies', 'policies'))
  write('head/apps/shop.yaml', deployment('shop/web') + deployment('shop/api'))
  await run('policy', 'init', './head/policies', '--manifests', './head/flux')
  const compile = (...more: string[]) => run('policy', 'compile', './head/policies', ...more)
  await compile('--close', 'shop', '--from', './cluster.yaml')
  const applied = (await run('policy', 'print', './head/policies')).out
  cluster.record(sketchOf('calico', ['flux-system/controller'], applied))
  expect(await compile('--close', '*', '--from', './cluster.yaml')).toMatchObject({ code: 0 })
  const merge = () => cpSync(path('head'), path('base'), { recursive: true })
  merge()
  const check = (...more: string[]) => run('policy', 'review', './head/flux', '--base', './base', ...more)
  return {
    ...cluster,
    compile,
    merge,
    check,
    titles: async () => JSON.parse((await check('-o', 'json')).out).items.map(({ title }) => title),
    exempt: (name: string) => write(`head/${access}`, `${cluster.read(`head/${access}`)}exempt ${name}\n`),
  }
}

describe('with Flux', () => {
  test("the policy is not in a team's folder", async () => {
    const { path } = await fluxRepository()
    expect(existsSync(path(`head/${files.calico}`))).toBe(true)
  })

  test('an operator from a chart that was not read fails its pull request, and only its exemption is asked about', async () => {
    const { write, check, titles, exempt, compile } = await fluxRepository()
    write('head/apps/operator.yaml', operator('1.0.0'))
    const added = await check()
    expect([added.code, words(added)]).toEqual([
      1,
      expect.stringMatching(/"namespace \*" closes certificates.*--close certificates.*"exempt certificates"/),
    ])
    exempt('certificates')
    await compile()
    expect(await titles()).toEqual(['"namespace *" no longer closes certificates'])
  })

  test('an upgrade of such a chart passes', async () => {
    const { write, check, merge } = await fluxRepository()
    write('head/apps/operator.yaml', operator('1.0.0'))
    merge()
    write('head/apps/operator.yaml', operator('1.1.0'))
    expect(await check()).toMatchObject({ code: 0 })
  })

  test('deleting the lines of a namespace fails, unless its workloads go too', async () => {
    const { path, write, titles } = await fluxRepository()
    rmSync(path('head/policies/shop'), { recursive: true })
    expect(await titles()).toEqual(['namespace shop has no lines, so all its calls fail'])
    write('head/apps/shop.yaml', deployment('legacy/crm'))
    expect(await titles()).toEqual([])
  })

  test('the first repair of a new namespace with a declared call is the one that works', async () => {
    const { write, check, compile } = await fluxRepository()
    const env = "env: [{name: API_URL, value: 'http://api.shop:8080'}], image:"
    const service =
      '{apiVersion: v1, kind: Service, metadata: {name: api, namespace: shop}, spec: {selector: {app: api}, ports: [{port: 8080}]}}'
    write('head/apps/new.yaml', `${deployment('new/app').replace(/"?image"?:/, env)}---\n${service}\n`)
    expect(words(await check())).toMatch(
      /^NOT READY [^.]*deny new\/app → shop\/api:8080\. Fix "namespace \*" closes new\./,
    )
    await compile('--close', 'new')
    expect(await check()).toMatchObject({ code: 0 })
  })
})

test.each([true, false])(
  'the pull request that turns it on fails for a later namespace (other lines: %s)',
  async (hasLines) => {
    const cluster = await closedShop('cilium')
    if (!hasLines) rmSync(cluster.path('policies/shop'), { recursive: true })
    if (!hasLines) cluster.record(sketchOf('cilium'))
    cluster.copyPolicies('base')
    await cluster.turnOn()
    expect(await cluster.review('--base', './base')).toMatchObject({ code: 0 })
    cluster.record(sketchOf('cilium', ['late/job'], hasLines ? cluster.applied() : ''))
    const late = await cluster.print('--base', './base')
    expect([late.code, words(late)]).toEqual([
      1,
      expect.stringContaining("exempt late with portolan policy compile --close '*'"),
    ])
  },
)

describe.each(['calico', 'cilium'] as const)('under %s', (plugin) => {
  test('--open refuses to leave a namespace to the default, and opens an exempt one', async () => {
    const cluster = await closedCluster(plugin)
    rmSync(cluster.path('policies/shop'), { recursive: true })
    const refused = await cluster.plan('--open', 'shop', '--adopt')
    expect([refused.code, words(refused)]).toEqual([2, expect.stringContaining('add the line "exempt shop"')])
    cluster.edit(access, (text) => `${text}exempt shop\n`)
    await cluster.compile()
    const opened = await cluster.plan('--open', 'shop', '--adopt')
    expect([opened.code, words(opened)]).toEqual([1, expect.stringMatching(/Closes nothing .*Delete .*shop\//)])
  })

  test('turning it off is not OK while the cluster keeps a policy that kubectl has applied', async () => {
    const cluster = await closedCluster(plugin)
    cluster.edit(access, withoutLine('namespace \\*'))
    await cluster.compile()
    for (const left of [await cluster.plan(), await cluster.plan('--open', '*')])
      expect([left.code, words(left)]).toEqual([1, expect.stringMatching(/Left .*zz-new-namespaces.*--adopt/)])
    expect(await cluster.plan('--adopt')).toMatchObject({ code: 2 })
    expect(words(await cluster.plan('--adopt', '--open', '*'))).toMatch(/Delete \w+ zz-new-namespaces/)
  })

  test('closing an exempt namespace leaves the policy alone, and ending the exemption then changes nothing', async () => {
    const cluster = await closedCluster(plugin)
    const policy = cluster.read(files[plugin])
    await cluster.compile('--close', 'legacy', ...cluster.from)
    await cluster.run('policy', 'allow', 'legacy/crm', 'legacy/db:8080', './policies', ...cluster.from)
    expect(cluster.read(files[plugin])).toBe(policy)
    await cluster.deploy()
    cluster.copyPolicies('base')
    cluster.edit(access, withoutLine('exempt legacy'))
    await cluster.compile()
    expect(await cluster.review('--base', './base')).toMatchObject({ code: 0 })
    expect(words(await cluster.plan())).toMatch(/Opens nothing Closes nothing Update \w+ zz-new-namespaces/)
  })
})

test('the review does not call a namespace open that the line closes', async () => {
  const cluster = await closedCluster('calico', 'new/app')
  const unrecorded = await cluster.run('policy', 'review', './policies', '-A', ...cluster.from)
  expect(words(unrecorded)).toContain('Open kube-system and legacy: no default deny')
  const { items } = await cluster.review()
  expect(words(await cluster.print(...items.flatMap(({ id }) => ['--allow', id])))).toContain(
    'kube-system and legacy stay open',
  )
})

test('a migration keeps the line in the file of the cluster, where it can be turned off', async () => {
  const { run, path, read, write } = statedCluster(sketchOf('calico'))
  write('repo/.git/HEAD', 'ref: refs/heads/main\n')
  write('repo/prod/kustomization.yaml', 'resources: [shop.yaml]\n')
  write('repo/prod/shop.yaml', deployment('shop/web'))
  write('repo/prod/portolan-access.txt', 'format 3\nnamespace shop\n')
  await run('policy', 'compile', './repo/prod', '--close', '*', '--from', './cluster.yaml')
  rmSync(path('repo/prod/portolan-cluster.txt'))
  await run('policy', 'init', './repo/policies', '--manifests', './repo/prod')
  expect(await run('policy', 'migrate', './repo')).toMatchObject({ code: 0 })
  expect(await run('policy', 'compile', './repo/policies', '--check')).toMatchObject({ code: 0 })
  write(`repo/${access}`, withoutLine('namespace \\*')(read(`repo/${access}`)))
  expect(words(await run('policy', 'compile', './repo/policies'))).toMatch(/^OK .*Deleted .*zz-new-namespaces/)
})
