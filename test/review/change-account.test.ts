/** `policy review --base` accounts for every file that differs, and passes only what it has understood. */

import { cpSync, mkdirSync } from 'node:fs'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { gitOpsChange } from '../support/gitops-change'
import { copyOfCase } from '../support/review-copy'
import { statedCluster } from '../support/stated-cluster'
import { withoutId } from '../support/stored-lines'

const root = 'clusters/prod/root.yaml'
const app = 'apps/shop/app.yaml'
const ofDb = 'policies/shop/shop.db-deployment.networkpolicy.yaml'
const ofApi = 'policies/shop/shop.api-deployment.networkpolicy.yaml'
const causesOf = ({ account }) => [...new Set(account.map(({ cause }) => cause))].sort()
const replace = (old: string, next: string) => (text: string) => {
  expect(text).toContain(old)
  return text.replace(old, next)
}
const append = (more: string) => (text: string) => `${text}---\n${more}\n`
const foreignSource = "{repoURL: 'https://git.example.com/team/x.git', targetRevision: v1, path: .}"
const ownSource = 'targetRevision: main, path: policies/shop}'

describe('a change to what a deployer takes', () => {
  test.each([
    ['the tag of a foreign GitRepository', 'flux', root, replace('tag: v1', 'tag: v2')],
    [
      'the ignored files of a GitRepository',
      'flux',
      root,
      replace('{branch: main}', '{branch: main}\n  ignore: shop.db*'),
    ],
    ['the revision of a foreign repository', 'argo', root, replace(foreignSource, foreignSource.replace('v1', 'v2'))],
    ['the revision of the policies', 'argo', root, replace(ownSource, ownSource.replace('main', 'v2'))],
    ['the elements that a generator selects', 'set', root, replace("policies, live: 'yes'", "policies, live: 'no'")],
    [
      "Argo CD's file of overrides",
      'argo',
      'policies/shop/.argocd-source.yaml',
      () => 'directory: {exclude: shop.db*}',
    ],
    ['a comment that makes Argo CD skip a file', 'argo', ofDb, (text) => `# +argocd:skip-file-rendering\n${text}`],
  ])('is not understood: %s', async (_, deployer, file, change) => {
    const { edit, review } = gitOpsChange(deployer)
    edit(file, change)
    const result = await review()
    expect([result.code, result.items.map(({ code }) => code)], result.err).toEqual([3, ['change-not-understood']])
    expect(causesOf(result)).toContain('deployer-fields')
  })

  test('is not understood if an Application moves to another cluster', async () => {
    const { edit, review } = gitOpsChange('argo')
    edit(root, replace('kubernetes.default.svc', 'other.example.com'))
    const { code, account } = await review()
    expect([code, account]).toMatchObject([
      3,
      expect.arrayContaining([expect.objectContaining({ details: ['destination.server'] })]),
    ])
  })

  test('follows only the sources of an Application that has several', async () => {
    const { edit, review } = gitOpsChange('argo')
    edit('extra/c.yaml', () => 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x}\n')
    edit(
      root,
      replace(
        ownSource,
        `${ownSource}\n  sources: [{repoURL: 'https://git.example.com/acme/deploy.git', path: extra}]`,
      ),
    )
    expect([1, 3]).toContain((await review()).code)
  })

  test('applies no default of a variable if Flux has no variable', async () => {
    const { edit, review } = gitOpsChange('flux')
    edit(ofDb, replace('port: 5432', `port: '\${DB_PORT:=5432}'`))
    expect((await review()).code).toBe(3)
  })
})

describe('a port that moves with its rules', () => {
  const move = ({ edit }: ReturnType<typeof gitOpsChange>): void => {
    edit(app, (text) =>
      text.replace('containerPort: 5432', 'containerPort: 6432').replace('targetPort: 5432', 'targetPort: 6432'),
    )
    for (const file of [ofApi, ofDb])
      edit(file, replace('{port: 5432, protocol: TCP}', '{port: 5432, protocol: TCP}, {port: 6432, protocol: TCP}'))
  }

  test.each([
    ['together', 'argo', (text: string) => text, 0],
    ['at a tag', 'argo', replace(ownSource, ownSource.replace('main', 'v1.4.0')), 3],
    [
      'by a suspended Kustomization',
      'flux',
      replace('path: ./policies/shop', 'path: ./policies/shop\n  suspend: true'),
      3,
    ],
  ])('if the rules are deployed %s', async (_, deployer, inBase, code) => {
    const change = gitOpsChange(deployer, inBase)
    move(change)
    const result = await change.review()
    expect([result.code, causesOf(result).includes('deployed-apart')], result.err).toEqual([code, code === 3])
  })
})

test('a change that two deployers both have is not held back by the suspension of one', async () => {
  const paused = {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'paused', namespace: 'flux-system' },
    spec: { suspend: true, path: './apps/shop', sourceRef: { kind: 'GitRepository', name: 'deploy' } },
  }
  const { edit, review } = gitOpsChange('flux', append(JSON.stringify(paused)))
  edit(app, replace('image: x', 'image: y'))
  const result = await review()
  expect([result.code, causesOf(result)], result.err).toEqual([0, ['object']])
})

test('a release whose values are in a Secret gets that reason, and no advice to supply its chart', async () => {
  const release = (version: string) => (): string =>
    JSON.stringify({
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name: 'mail', namespace: 'shop' },
      spec: { chart: { spec: { chart: 'mail', version } }, valuesFrom: [{ kind: 'Secret', name: 'mail' }] },
    })
  const { edit, print } = gitOpsChange('flux')
  edit('apps/shop/mail.yaml', release('1.0.0'), 'base')
  edit('apps/shop/mail.yaml', release('2.0.0'))
  const { code, out } = await print()
  expect([code, out]).toEqual([3, expect.stringContaining('its values come from Secret mail')])
  expect(out).not.toContain('--charts')
})

describe('a harmless change', () => {
  const role =
    'apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\nmetadata: {name: r, namespace: shop}\nrules: [{resources: [pods]}]'

  test.each([
    ['a document', 'README.md', () => 'Hello', 'not-deployed'],
    ['a comment', ofDb, (text) => `# Hello\n${text}`, 'same-objects'],
    ['an image', app, replace('image: x', 'image: y'), 'object'],
    ['the interval of a Kustomization', root, replace('interval: 10m', 'interval: 1h'), 'harmless-fields'],
    [
      'the interval of a foreign source',
      root,
      (text) => text.replaceAll('interval: 1m', 'interval: 2m'),
      'harmless-fields',
    ],
    ['a Role', app, append(role), 'harmless-kind'],
  ])('affects no access: %s', async (_, file, change, cause) => {
    const { edit, review, print } = gitOpsChange('flux')
    edit(file, change)
    const result = await review()
    expect([result.code, causesOf(result)], result.err).toEqual([0, [cause]])
    const { out } = await print('-o', 'wide')
    expect(out).toContain('The change affects no access.')
    expect(out).toMatch(new RegExp(`Changed files[^]*${file}`))
  })
})

test('check passes a change that blocks a declared connection on purpose, as the review does', async () => {
  const { edit, review, run } = gitOpsChange('flux')
  const denial = '-n shop --flows ./flows.jsonl --from ./cluster.yaml --deny 57743d4f --reason retired'
  expect(await run(`policy review ./head ${denial}`)).toMatchObject({ code: 0 })
  expect([(await review()).code, (await run('check ./head --base ./base')).code]).toEqual([0, 0])
  edit('policies/shop/portolan-access.txt', (text) => withoutId(text, '57743d4f'))
  expect((await run('check ./head --base ./base')).code).toBe(1)
})

test('a setting that gets a port which its Service lacks does not pass', async () => {
  const { edit, reviewUnrecorded } = gitOpsChange('flux')
  edit(app, replace('db:5432', 'db:5433'))
  const { code, items } = await reviewUnrecorded()
  expect([code, items.map((item) => item.code)]).toEqual([3, expect.arrayContaining(['service-port-lost'])])
})

test('an empty PORTOLAN_BROKER counts as unset', async () => {
  vi.stubEnv('PORTOLAN_BROKER', '')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(await gitOpsChange('flux').reviewUnrecorded()).toMatchObject({ code: 0, isUnrecorded: true })
})

function changeOf(name: string) {
  const copy = copyOfCase(name, 'test/review-files/changes')
  const edit = (file: string, change: (text: string) => string): void => copy.write(file, change(copy.read(file)))
  return { ...copy, edit, judge: () => copy.review('./change --base ./base') }
}

test.each([
  ['a cut in a file with an encrypted Secret', 'encrypted', 1],
  ['a cut between replicas', 'replicas', 1],
  ['the loss of the rule for the pods of an unread chart', 'unread-closes', 3],
  ['a new rule for those pods', 'unread-opens', 0],
])('%s', async (_, name, code) => {
  expect(await changeOf(name).judge()).toMatchObject({ code })
})

test('a policy between replicas cuts nothing if no setting names them', async () => {
  const { edit, judge } = changeOf('replicas')
  for (const side of ['base', 'change']) edit(`${side}/all.yaml`, (text) => text.replace(/ +env:\n.*PEERS.*\n/, ''))
  expect((await judge()).items.map(({ code }) => code)).toEqual(['service-port-closed'])
})

test('a cut comes first, with its policy, its place and the fix for the port of a Service', async () => {
  const { out } = await changeOf('encrypted').run('policy review ./change --base ./base')
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(
    /^NOT READY .*would deny shop\/web → shop\/api:8080.*Cut off.*ingress is limited by .*shop\.yaml:\d+.*replace 80 with 8080.*Closes/,
  )
})

describe('a route whose controller is not in the repository', () => {
  test('is unknown, and its item says how to supply the controller', async () => {
    const { code, items } = await changeOf('ingress').judge()
    expect([code, items[0].evidence.join()]).toEqual([3, expect.stringMatching(/alsoDeployed.*kubectl get/)])
  })

  const withController = (sides: string[]) => {
    const copy = changeOf('ingress')
    for (const side of sides) {
      copy.write(`${side}/outside.yaml`, copy.read('controller.yaml'))
      copy.write(`${side}/.portolan.yaml`, 'alsoDeployed: [outside.yaml]\n')
    }
    return copy
  }

  test('passes with alsoDeployed, unless its rule misspells the namespace', async () => {
    const { edit, judge } = withController(['base', 'change'])
    expect(await judge()).toMatchObject({ code: 0 })
    edit('change/all.yaml', replace('metadata.name: ingress-nginx', 'metadata.name: nginx-ingress'))
    expect(await judge()).toMatchObject({ code: 1 })
  })

  test('is judged with the file of the base', async () => {
    const { edit, judge } = withController(['base', 'change'])
    for (const file of ['all.yaml', 'outside.yaml'])
      edit(`change/${file}`, (text) => text.replaceAll(/(?<=name(?:space)?: )ingress-nginx(?=\})/g, 'edge'))
    expect(await judge()).toMatchObject({ code: 1 })
  })

  test('is refused if one document of the file is broken', async () => {
    const { run, write } = statedCluster({ workloads: [], calls: [] })
    write('repo/web.yaml', deployment('shop/web'))
    write('repo/.portolan.yaml', 'alsoDeployed: [outside/proxy.yaml]\n')
    write(
      'repo/outside/proxy.yaml',
      `${deployment('edge/a')}${deployment('edge/b').replace('  selector', '\tselector')}`,
    )
    expect(await run('policy', 'review', './repo')).toMatchObject({
      code: 2,
      err: expect.stringContaining('cannot be read'),
    })
  })

  test('is refused if the file is missing', async () => {
    const { write, review } = changeOf('ingress')
    write('change/.portolan.yaml', 'alsoDeployed: [absent.yaml]\n')
    expect(await review('./change')).toMatchObject({
      code: 2,
      err: expect.stringContaining('alsoDeployed has absent.yaml'),
    })
  })
})

test('a rule that opens only DNS fails neither a review nor a change', async () => {
  const { edit, judge, review } = changeOf('unread-opens')
  const dns = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: dns, namespace: shop}
spec: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}, {port: 53}]}]}`
  edit('base/all.yaml', replace('policyTypes: [Ingress]', 'policyTypes: [Ingress, Egress]'))
  edit('change/all.yaml', (text) =>
    append(dns)(text.replace('policyTypes: [Ingress]', 'policyTypes: [Ingress, Egress]')),
  )
  const { code, titles } = await judge()
  expect([code, titles, (await review('./change')).code]).toEqual([0, [], 3])
})

describe('a Kustomization that takes an OCI artifact of one directory', () => {
  test('has the policies of that directory evaluated', async () => {
    const pushed = (text: string) => text.replaceAll('kind: GitRepository, name', 'kind: OCIRepository, name')
    const { path, edit, run } = gitOpsChange('flux', pushed)
    edit(ofDb, replace('port: 5432', 'port: 5433'))
    for (const side of ['base', 'head']) {
      mkdirSync(path(`${side}-root/.git`), { recursive: true })
      cpSync(path(side), path(`${side}-root/k8s`), { recursive: true })
    }
    const sides = './head-root/k8s/clusters/prod --base ./base-root/k8s/clusters/prod'
    const { code, out } = await run(`policy review ${sides} --flows ./flows.jsonl --from ./cluster.yaml`)
    expect([code, out]).toEqual([1, expect.stringContaining('shop/api → shop/db:5432')])
  })
})

describe('the inputs of deployers that a controller generates', () => {
  const print = (object: object) => (): string => JSON.stringify(object)
  const resourceSet = (spec: object) =>
    print({
      apiVersion: 'fluxcd.controlplane.io/v1',
      kind: 'ResourceSet',
      metadata: { name: 'apps', namespace: 'flux-system' },
      spec,
    })
  const values = (text: string) =>
    print({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'values', namespace: 'flux-system' },
      data: { 'api.yaml': text },
    })
  const applied = (apiVersion: string, kind: string, spec: object) =>
    print({ apiVersion, kind, metadata: { name: 'generated', namespace: 'flux-system', uid: '1' }, spec })
  const release = applied('helm.toolkit.fluxcd.io/v2', 'HelmRelease', {
    valuesFrom: [{ kind: 'ConfigMap', name: 'values' }],
  })
  const file = 'clusters/prod/input.yaml'

  test.each([
    ['a new input of a ResourceSet', resourceSet({ inputs: [] }), resourceSet({ inputs: [{ name: 'mail' }] }), 3],
    ['the timing of a ResourceSet', resourceSet({ wait: true }), resourceSet({ wait: false }), 0],
    ['a port in the values of a generated release', values('port: 80'), values('port: 81'), 3],
    ['an image tag in those values', values('image: {tag: a}'), values('image: {tag: b}'), 0],
  ])('%s', async (_, before, after, status) => {
    const { path, edit, review } = gitOpsChange('flux')
    edit(file, before, 'base')
    edit(file, after)
    edit('deployers.yaml', release, '.')
    const { code, account } = await review('--from', path('deployers.yaml'))
    expect([code, causesOf({ account })]).toEqual([status, [status === 3 ? 'deployer-fields' : 'harmless-fields']])
  })

  test('a directory that only a generated Kustomization deploys is reviewed with its cluster', async () => {
    const { path, edit, run } = gitOpsChange('flux')
    for (const side of ['base', 'head']) {
      mkdirSync(path(`${side}/.git`))
      edit(file, resourceSet({ inputs: [{ name: 'limits' }] }), side)
      edit('limits/note.yaml', values('a: b'), side)
    }
    const spec = { podSelector: {}, policyTypes: ['Ingress'], ingress: [{}] }
    const metadata = { name: 'everyone', namespace: 'shop' }
    edit('limits/policy.yaml', print({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec }))
    edit('deployers.yaml', applied('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', { path: './limits' }), '.')
    const inputs = '--flows ./flows.jsonl --from ./cluster.yaml --from ./deployers.yaml'
    const { code, out } = await run(`policy review ./head/clusters/prod --base ./base/clusters/prod ${inputs}`)
    expect([code, out]).toEqual([1, expect.stringContaining('limits/policy.yaml')])
  })
})

describe('the requests that a rule of Cilium admits', () => {
  const withLimits = (limits: object) => (): string =>
    JSON.stringify({
      apiVersion: 'cilium.io/v2',
      kind: 'CiliumNetworkPolicy',
      metadata: { name: 'registry', namespace: 'shop' },
      spec: {
        endpointSelector: { matchLabels: { app: 'api' } },
        egress: [{ toCIDR: ['192.0.2.0/24'], toPorts: [{ ports: [{ port: '443', protocol: 'TCP' }], ...limits }] }],
      },
    })
  const paths = (...names: string[]) => ({ rules: { http: names.map((path) => ({ path })) } })

  test.each([
    ['get their first server names', {}, { serverNames: ['a.example.com'] }, ['serverNames']],
    ['lose a path', paths('/a', '/b'), paths('/a'), ['rules.http']],
    ['gain a path', paths('/a'), paths('/a', '/b'), []],
    ['lose their limit', paths('/a'), {}, []],
    ['get a rule that admits all of them', {}, { rules: { http: [{}] } }, []],
  ])('%s', async (_, before, after, fields) => {
    const { edit, review } = gitOpsChange('flux')
    edit('policies/shop/registry.yaml', withLimits(before), 'base')
    edit('policies/shop/registry.yaml', withLimits(after))
    const { items, account } = await review()
    expect(account.flatMap(({ details }) => details)).toEqual(fields)
    expect(items.filter(({ code }) => code === 'change-not-understood')).toHaveLength(fields.length)
  })
})
