/** The line `namespace *`, under both plugins that have a policy for it. */
import { existsSync, readdirSync } from 'node:fs'
import { load } from 'js-yaml'
import { describe, expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { access, closedCluster, closedShop, files, sketchOf, withoutLine, words } from '../support/new-namespaces'
import { statedCluster } from '../support/stated-cluster'

const exemptIn = (text: string) => [...text.matchAll(/^exempt (\S+)/gm)].map(([, name]) => name)

describe.each(['calico', 'cilium'] as const)('under %s', (plugin) => {
  test('turning it on exempts the open namespaces, and changes no connection', async () => {
    const cluster = await closedShop(plugin)
    const matrix = async () => (await cluster.run('policy', 'matrix', '-A', ...cluster.from)).out
    const before = await matrix()
    await cluster.turnOn()
    expect(exemptIn(cluster.read(access))).toEqual(['default', 'kube-system', 'legacy'])
    expect(words(await cluster.plan())).toMatch(/Opens nothing Closes nothing Create \w+ zz-new-namespaces/)
    await cluster.deploy()
    expect([before, await matrix()]).toEqual([expect.stringContaining('legacy/crm'), before])
    expect(await cluster.plan()).toMatchObject({ code: 0 })
  })

  test('a new namespace reaches only DNS, and its team gets the command', async () => {
    const cluster = await closedCluster(plugin, 'new/app', 'new/db')
    const calls = ['new/app new/db:8080', 'new/app legacy/db:8080', 'legacy/crm new/db:8080', '203.0.113.9 new/db:8080']
    for (const [client, server] of [...calls, 'new/app 192.168.7.1:6443'].map((call) => call.split(' ')))
      expect([client, server, await cluster.evaluateApplied(client, server)]).toEqual([client, server, 1])
    expect(await cluster.evaluateApplied('new/app', 'kube-system/pod/coredns:53')).toBe(0)
    const advice = /new has no lines of its own, so the line "namespace \*" closes it.*policy compile --close new/
    expect(words(await cluster.run('explain', 'new/app', 'new/db:8080', ...cluster.from))).toMatch(advice)
    const allowed = await cluster.run('policy', 'allow', 'shop/web', 'new/db:8080', './policies', ...cluster.from)
    expect([allowed.code, words(allowed)]).toEqual([1, expect.stringMatching(/"namespace \*".*--close new/)])
    // Only the cluster shows whether the team of that namespace has a policy for the call.
    expect(await cluster.compile('--check')).toMatchObject({ code: 3 })
  })

  test('DNS, Flux and the autoscaler still reach the API server', async () => {
    const platform = ['flux-system/controller', 'autoscaler/controller']
    const cluster = await closedShop(plugin)
    cluster.grow(...platform)
    await cluster.turnOn()
    await cluster.deploy(...platform)
    expect(cluster.applied()).toContain('zz-new-namespaces')
    for (const client of [...platform, 'kube-system/pod/coredns'])
      expect([client, await cluster.evaluateApplied(client, '192.168.7.1:6443')]).toEqual([client, 0])
  })

  test('a new operator and its webhook lose the API server, until an exempt line', async () => {
    const cluster = await closedCluster(plugin, 'operator/hook')
    const verdicts = async () => [
      await cluster.evaluateApplied('operator/hook', '192.168.7.1:6443'),
      await cluster.evaluateApplied('172.16.0.2', 'operator/hook:8080'),
    ]
    expect(await verdicts()).toEqual([1, 1])
    cluster.edit(access, (text) => `${text}exempt operator\n`)
    await cluster.compile()
    await cluster.deploy('operator/hook')
    expect(await verdicts()).toEqual([0, 0])
  })

  test('the review fails for the blocked calls of a namespace that a managed platform has added', async () => {
    const cluster = await closedCluster(plugin)
    const sketch = sketchOf(plugin, ['gmp-system/collector'], cluster.applied())
    cluster.record({ ...sketch, calls: [['gmp-system/collector', 'legacy/db', 8080]] })
    cluster.edit('flows.jsonl', (text) => text.replaceAll('ALLOW', 'DENY'))
    const review = await cluster.print()
    const blocked = /Blocked now gmp-system\/collector → legacy\/db:8080 .* by \w+ zz-new-namespaces/
    expect([review.code, words(review)]).toEqual([1, expect.stringMatching(blocked)])
  })

  test('a line to an exempt namespace needs no cluster to be checked', async () => {
    const cluster = await closedCluster(plugin)
    await cluster.run('policy', 'allow', 'shop/web', 'legacy/db:8080', './policies', ...cluster.from)
    expect(await cluster.run('policy', 'block', 'shop/web', '8.8.8.8', './policies')).toMatchObject({ code: 0 })
    expect(await cluster.compile('--check')).toMatchObject({ code: 0 })
  })

  test('the apply refuses a namespace that has appeared since, until the command has run again', async () => {
    const cluster = await closedShop(plugin)
    await cluster.turnOn()
    cluster.grow('late/job')
    const refused = await cluster.plan()
    expect([refused.code, words(refused)]).toEqual([2, expect.stringContaining('change the connections of late')])
    await cluster.turnOn()
    expect(exemptIn(cluster.read(access))).toContain('late')
    expect(words(await cluster.plan())).toContain('Closes nothing')
  })

  test('a second run does not exempt a namespace that the policy has closed', async () => {
    const cluster = await closedCluster(plugin, 'new/app')
    const text = cluster.read(access)
    expect(await cluster.turnOn()).toMatchObject({ code: 0 })
    expect(cluster.read(access)).toBe(text)
  })

  test.each([
    ['policy compile', ['policy', 'compile', './policies', '--close', 'new']],
    [
      'the review',
      ['policy', 'review', './policies', '-A', '--start', 'new', '--flows', './flows.jsonl', '--allow', 'all'],
    ],
  ])('%s gives a new namespace its own default deny, which outlasts the line', async (_, command) => {
    const cluster = await closedCluster(plugin, 'new/app', 'new/db', 'other/app')
    const sketch = sketchOf(plugin, ['new/app', 'new/db', 'other/app'], cluster.applied())
    cluster.record({ ...sketch, calls: [['new/db', 'new/app', 8080]] })
    await cluster.run(...command, ...cluster.from)
    expect(cluster.read('policies/new/portolan-access.txt')).toMatch(/^namespace new(?: \| review=\w+)?$/m)
    cluster.edit(access, withoutLine('namespace \\*'))
    expect(await cluster.compile('--check')).toMatchObject({ code: 1 })
    await cluster.compile()
    expect(existsSync(cluster.path(files[plugin]))).toBe(false)
    cluster.record(sketchOf(plugin, ['new/app', 'new/db', 'other/app']))
    const codes = [
      await cluster.evaluate('new/app', 'new/db:8080'),
      await cluster.evaluate('other/app', 'legacy/db:8080'),
    ]
    expect(codes).toEqual([1, 0])
  })
})

test('Cilium gets a rule for each direction, no deny rule, and a selector that needs a namespace', async () => {
  const { spec } = load((await closedCluster('cilium')).read(files.cilium))
  expect(Object.keys(spec)).toEqual(['endpointSelector', 'ingress', 'egress'])
  expect([spec.ingress, spec.egress.length]).toEqual([[{}], 1])
  expect(spec.endpointSelector.matchExpressions.map(({ operator }) => operator)).toEqual(['Exists', 'NotIn'])
})

test.each([
  ['crd.projectcalico.org/v1', ''],
  ['projectcalico.org/v3', 'projectcalico.org/v3'],
])('Calico gets %s if that has served its objects, and its own namespace stays open', async (api, served) => {
  const information = `{apiVersion: ${served}, kind: ClusterInformation, metadata: {name: default}, spec: {calicoVersion: v3.32.1}}`
  const cluster = statedCluster(sketchOf('calico', ['calico-system/typha'], served && information))
  await cluster.run('policy', 'compile', './policies', '--close', '*', '--from', './cluster.yaml')
  const { apiVersion, spec } = load(cluster.read(files.calico))
  expect([apiVersion, spec.order, spec.namespaceSelector]).toEqual([
    api,
    undefined,
    expect.stringMatching(/^has\(projectcalico.org\/name\) && .* not in \{'calico-system', /),
  ])
})

test('a namespace that is half closed, or that may not query DNS, is exempt too', async () => {
  const deny = (namespace: string, types: string) =>
    `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny, namespace: ${namespace}}, spec: {podSelector: {}, policyTypes: [${types}]}}\n---\n`
  const cluster = statedCluster(sketchOf('calico', [], deny('shop', 'Ingress') + deny('legacy', 'Ingress, Egress')))
  await cluster.run('policy', 'compile', './policies', '--close', '*', '--from', './cluster.yaml')
  expect(cluster.read(access)).toMatch(/exempt legacy .*its policies deny DNS.*exempt shop .*its egress was open/s)
})

test('a typed line gets its exemptions from the cluster, and no policy without one', async () => {
  const cluster = await closedShop('cilium')
  cluster.write(access, 'namespace *  # since the audit\n')
  const refused = await cluster.compile()
  expect([refused.code, refused.err]).toEqual([2, expect.stringContaining('needs all namespaces of the running')])
  expect(await cluster.run('policy', 'print', './policies')).toMatchObject({ code: 1, out: '' })
  expect(await cluster.compile(...cluster.from)).toMatchObject({ code: 0 })
  expect(cluster.read(access)).toContain('namespace * | api=cilium.io/v2 # since the audit\nexempt default')
})

test('another plugin is refused, with what protects a new namespace there', async () => {
  const cluster = statedCluster(sketchOf('kube-router'))
  const { code, err } = await cluster.run('policy', 'compile', './policies', '--close', '*', '--from', './cluster.yaml')
  expect([code, err]).toEqual([2, expect.stringMatching(/Calico or Cilium.*kube-router.*admission policy/s)])
  expect(readdirSync(cluster.path('policies'))).toEqual([])
})

test('the platform cannot lose its exemption unnoticed, with the cluster or without', async () => {
  const cluster = await closedCluster('calico')
  cluster.copyPolicies('base')
  cluster.edit(access, withoutLine('exempt kube-system'))
  await cluster.compile()
  expect(await cluster.plan()).toMatchObject({ code: 2 })
  cluster.write('web.yaml', deployment('shop/web') + deployment('shop/api'))
  const change = await cluster.run('policy', 'review', './policies', '-A', '--base', './base', '--from', './web.yaml')
  expect([change.code, words(change)]).toEqual([1, expect.stringMatching(/kube-system has no lines.*--close kube-sy/)])
})

test.each([
  ['deletes the line', withoutLine('namespace \\*'), 'new namespaces are no longer closed'],
  ['exempts a namespace', (text: string) => `${text}exempt tools\n`, 'no longer closes tools'],
])('a change that %s fails until that is accepted', async (_, change, title) => {
  const cluster = await closedCluster('cilium')
  cluster.copyPolicies('base')
  cluster.edit(access, change)
  expect((await cluster.review('--base', './base')).codes).toContain('files-conflict')
  await cluster.compile()
  const { code, items } = await cluster.review('--base', './base')
  expect([code, items.map((item) => item.title)]).toEqual([1, [expect.stringContaining(title)]])
  expect(await cluster.review('--base', './base', '--allow', items[0].id, '--reason', 'x')).toMatchObject({ code: 0 })
})

test('no team can exempt its namespace, or leave a direction open under the policy', async () => {
  const cluster = await closedCluster('calico')
  const own = cluster.read('policies/shop/portolan-access.txt')
  cluster.write('policies/shop/portolan-access.txt', `${own}exempt shop\n`)
  expect((await cluster.compile()).err).toContain('which applies to the whole cluster')
  cluster.write('policies/shop/portolan-access.txt', own)
  cluster.write('policies/lab/portolan-access.txt', 'namespace lab | egress=open\n')
  expect((await cluster.compile()).err).toContain('first add the line "exempt lab"')
})

test('a compile does not undo a hand edit of the policy', async () => {
  const cluster = await closedCluster('calico')
  cluster.edit(files.calico, (text) => `${text}  ingress: [{action: Allow}]\n`)
  const edited = cluster.read(files.calico)
  expect(await cluster.run('policy', 'print', './policies')).toMatchObject({ code: 1, out: '' })
  expect(await cluster.compile()).toMatchObject({ code: 2, err: expect.stringContaining('was edited by hand') })
  expect(cluster.read(files.calico)).toBe(edited)
})

test('a compile with the cluster follows a resolver that has moved', async () => {
  const cluster = await closedCluster('calico')
  cluster.edit(access, (text) => text.replace('k8s-app=kube-dns', 'k8s-app=former-dns'))
  await cluster.compile()
  expect(words(await cluster.plan())).toContain('Cluster DNS is not where')
  expect(await cluster.compile(...cluster.from)).toMatchObject({ code: 0 })
  expect(cluster.read(files.calico)).toContain("k8s-app == 'kube-dns'")
})
