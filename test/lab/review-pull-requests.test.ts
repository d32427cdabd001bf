/** Small versions of pull requests from public repositories, and of deployers that would not deploy what a review passes. */
import { cpSync, mkdirSync, readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'
import { fluxKustomization } from '../support/synced-cluster'
import { describeLab } from './describe-lab'
import { useRenderTools } from './repository-fixtures'

const record = '--from ./recorded/cluster.yaml --flows ./recorded/flows.jsonl'

function repositories() {
  const copy = copyOfCase('repositories', 'test/review-files')
  return {
    ...copy,
    change: (name: string, input = '') => copy.review(`./${name}/change --base ./${name}/base ${input}`.trim()),
    print: async (words: string) => (await copy.run(`policy review ${words}`)).out.replaceAll(/\s+/g, ' '),
    edit(file: string, old: string, next: string) {
      expect(copy.read(file)).toContain(old)
      copy.write(file, copy.read(file).replace(old, next))
    },
  }
}

const codesOf = ({ items }) => items.map(({ code }) => code)

describeLab('the review of a pull request', () => {
  useRenderTools()

  test('a policy that moves into a deployed overlay is new', async () => {
    const { change, write } = repositories()
    expect((await change('moved-policy', record)).err).toContain('both define Application')
    write('moved-policy/change/policies/portolan-cluster.txt', 'format 1\nmanifests ../argocd/prod\n')
    const { code, titles } = await change('moved-policy', record)
    expect([code, titles[0]]).toEqual([1, 'denied shop/web → shop/api:8080'])
  })

  test('a cluster-wide policy that first limits unread pods is unknown, unless it only adds rules', async () => {
    const { change, edit } = repositories()
    expect(codesOf(await change('isolates'))).toEqual(['dns-lost', 'access-lost-unrecorded'])
    edit('isolates/change/mesh.yaml', 'spec:', 'spec:\n  enableDefaultDeny: {egress: false}')
    expect((await change('isolates')).code).toBe(0)
  })

  test('new values of an unread chart with a policy are unknown, and a comment or an image tag passes', async () => {
    const { change, write } = repositories()
    expect(await change('unread-values')).toMatchObject({ code: 3, titles: ['unseen site changes, and was not read'] })
    write('unread-values/change/site/values.yaml', '# The proxy\nentrance: old-proxy\nimage: {tag: v2}\n')
    expect((await change('unread-values')).code).toBe(0)
  })

  test.each(['', record])('generated values are found in the target namespace (%s)', async (input) => {
    const { code, titles } = await repositories().change('generated-values', input)
    expect([code, titles[0]]).toEqual([1, 'denied shop/web → shop/api:9090'])
  })

  test('new generated values that no reference leads to are unknown', async () => {
    const { change, edit } = repositories()
    for (const side of ['base', 'change'])
      edit(`generated-values/${side}/api/kustomization.yaml`, 'configurations: [names.yaml]', '')
    expect(codesOf(await change('generated-values', record))).toEqual(['source-unread'])
  })

  test('a first egress policy without DNS says so first', async () => {
    expect(await repositories().print('./no-dns/change --base ./no-dns/base')).toMatch(
      /^UNKNOWN DNS stops for shop\/proxy\./,
    )
  })

  test('a certain cut comes before doubtful ones', async () => {
    expect(await repositories().print('./hidden-cut/change --base ./hidden-cut/base')).toContain(
      'Cut off shop/web → shop/db:5432',
    )
  })

  test.each([
    ['an image tag', "'1.1'", "'1.2'", 0],
    ['resources', '    image:', '    resources: {limits: {cpu: 1}}\n    image:', 0],
    ['another value', '    image:', '    port: 9090\n    image:', 3],
    ['an empty selector', '    image:', '    podSelector: {}\n    image:', 3],
    ['the repository of an image', "tag: '1.1'", 'repository: other', 3],
    ['the version', 'chart: api\n      version: 1.4.0', 'chart: api\n      version: 1.5.0', 3],
  ])('an edit to %s of an unread release', async (_, old, next, status) => {
    const { review, edit } = repositories()
    edit('recorded/image/releases.yaml', old, next)
    expect((await review(`./recorded/image --base ./recorded/base ${record}`)).code).toBe(status)
  })

  test('a new image of an unread release that the cluster lacks is unknown', async () => {
    const { review, edit } = repositories()
    edit('recorded/cluster.yaml', 'helm.toolkit.fluxcd.io/name: api, ', '')
    expect((await review(`./recorded/image --base ./recorded/base ${record}`)).code).toBe(3)
  })

  test('kubernetes.default.svc is the API server without its Service', async () => {
    expect((await repositories().review('./api-server')).titles).toEqual([])
  })

  test.each([
    ['a server whose client stays', ['api'], ['unseen port 8080 of Service shop/api is removed']],
    ['a server with its client', ['api', 'web'], []],
  ])('the deletion of an unread release takes its Service away: %s', async (_, deleted, expected) => {
    const { path, read, write, review } = repositories()
    for (const side of ['before', 'after']) cpSync(path('many-apps/base'), path(side), { recursive: true })
    const kept = read('after/cluster/all.yaml')
      .split(/^---\n/m)
      .filter((text) => !deleted.some((name) => text.includes(`chart: ${name}\n`)))
    write('after/cluster/all.yaml', kept.join('---\n'))
    const { code, titles } = await review(
      './after --base ./before --from ./recorded/cluster.yaml --flows ./recorded/flows.jsonl',
    )
    expect([code === 0, titles]).toEqual([expected.length === 0, expected])
  })

  test('the first line says how much was not read', async () => {
    expect(await repositories().print('./first-screen')).toMatch(/^UNKNOWN 2 sources were not read/)
  })

  test('the review of one directory reports nothing of the others in its Git repository', async () => {
    const { path, review } = repositories()
    for (const name of ['api-server', 'hidden-cut/change']) cpSync(path(name), path(`git/${name}`), { recursive: true })
    mkdirSync(path('git/.git'))
    const { titles, namespaces } = await review('./git/api-server')
    expect([titles, namespaces.map(({ namespace }) => namespace)]).toEqual([[], ['shop']])
  })

  test('the review of one application counts neither the unread charts nor the workloads of the others', async () => {
    const { path, print, write } = repositories()
    const printShop = async (): Promise<string> => print('./many-apps/base/apps/blog')
    mkdirSync(path('many-apps/base/.git'))
    const before = await printShop()
    const add = (file: string, object: object): void =>
      write(`many-apps/base/apps/more/${file}`, JSON.stringify(object))
    add('release.yaml', {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name: 'remote', namespace: 'more' },
      spec: { chart: { spec: { chart: 'remote', sourceRef: { kind: 'HelmRepository', name: 'charts' } } } },
    })
    add('pod.yaml', {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'tool', namespace: 'more' },
      spec: { containers: [{ name: 'tool', image: 'tool' }] },
    })
    write('many-apps/base/cluster/more.yaml', JSON.stringify(fluxKustomization('more', 'apps/more')))
    const internetOf = (text: string) => /unrestricted egress +(\d+)/.exec(text)?.[1]
    const after = await printShop()
    expect([after.includes('not read, so'), internetOf(after)]).toEqual([false, internetOf(before)])
    expect(await print('./many-apps/base/cluster')).toContain('3 sources were not read')
  })
})

function deployers(name: string, edit = (text: string): string => text) {
  const copy = copyOfCase('deployers', 'test/review-files')
  const input = '--flows ./flows.jsonl --from ./eks.yaml'
  copy.write('head/deploy/all.yaml', edit(copy.read(`gitops/${name}.yaml`)))
  return {
    ...copy,
    input,
    addApp: () => copy.write('head/apps/shop/app.yaml', copy.read('gitops/app.yaml')),
    addPolicies: (directory: string) =>
      cpSync(copy.path('policies'), copy.path(`head/${directory}`), { recursive: true }),
    commit: () => cpSync(copy.path('head'), copy.path('base'), { recursive: true }),
    change: (more = '') => copy.review(`./head --base ./base ${input} --from ./shop.yaml${more}`),
    async close(): Promise<string> {
      mkdirSync(copy.path('head/.git'))
      const { out } = await copy.run(
        `policy review ./head -n shop ${input} --from ./gitops/${name}-objects.yaml --allow all`,
      )
      return out.replaceAll(/\s+/g, ' ')
    },
  }
}

const detailsOf = ({ account }, wanted: string) => [
  ...new Set(account.flatMap(({ cause, details }) => (cause === wanted ? details : []))),
]

describeLab('what a review writes or passes gets deployed', () => {
  useRenderTools()

  test('no policy goes into a base that an overlay named test includes', async () => {
    const { path, run, input } = deployers('project')
    mkdirSync(path('overlays/.git'))
    await run(`policy review ./overlays/prod -n shop ${input} --from ./shop.yaml --allow all`)
    expect(readdirSync(path('overlays/base'))).toEqual(['apps.yaml', 'kustomization.yaml'])
    expect(readdirSync(path('overlays/prod'))).toContain('zz-shop.default-deny-ingress.networkpolicy.yaml')
  })

  test.each([
    ['blacklist', 3, ['namespaceResourceBlacklist of AppProject team']],
    ['project', 0, []],
  ])('new NetworkPolicies under the %s', async (name, status, details) => {
    const { addApp, addPolicies, commit, change } = deployers(name)
    addApp()
    commit()
    addPolicies('apps/shop')
    const result = await change()
    expect([result.code, detailsOf(result, 'forbidden-kind')]).toEqual([status, details])
  })

  test('a project permits no cluster-wide policy by default', async () => {
    const { addApp, addPolicies, commit, change, run, input } = deployers('project')
    addApp()
    addPolicies('apps/shop')
    commit()
    await run(
      `policy review ./head -A ${input} --from ./applied.yaml --from ./shop.yaml --enforce`,
      'shop/web -> shop/db:5432',
    )
    const result = await change(' --from ./applied.yaml')
    expect([result.code, detailsOf(result, 'forbidden-kind')]).toEqual([
      3,
      ['clusterResourceWhitelist of AppProject team'],
    ])
  })

  test('the printed Application has a project that permits its source, or names the field to change', async () => {
    expect(await deployers('chart').close()).toContain('project: default')
    const onlyTeam = deployers('chart', (text) => text.replace('project: default', 'project: team'))
    expect(await onlyTeam.close()).toContain('First change sourceRepos of AppProject team')
  })

  test.each([
    ['sparseCheckout: [deploy]', '', 'sparseCheckout of GitRepository flux-system'],
    ['ignore: "/*\\n!/deploy"', '', 'ignore of GitRepository flux-system'],
    ['', '/*\n!/deploy\n', '.sourceignore of the repository'],
    ['sparseCheckout: [deploy, shop]', '', undefined],
  ])('the printed Kustomization names the setting that leaves its path out: %s%s', async (setting, ignored, named) => {
    const { write, close } = deployers('sparse', (text) => text.replace('sparseCheckout: [deploy]', setting))
    write('head/.sourceignore', ignored)
    expect(/First change (.*?),/.exec(await close())?.[1]).toBe(named)
  })

  const automated = '  syncPolicy:\n    automated: {prune: true}\n'
  const kustomization = (name: string, path: string, source: string): string =>
    `{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: ${name}}, spec: {path: ${path}, targetNamespace: shop, sourceRef: {kind: GitRepository, name: ${source}}}}`
  const atTag = [
    '{apiVersion: source.toolkit.fluxcd.io/v1, kind: GitRepository, metadata: {name: fixed}, spec: {ref: {tag: v1}}}',
    kustomization('shop', 'apps/shop', 'moving'),
    kustomization('rules', 'policies/shop', 'fixed'),
  ].join('\n---\n')
  test.each([
    [
      'only the rules are synced by hand',
      (text: string) => text,
      ['Application argocd/shop-policies is synced by hand'],
    ],
    ['only the rules follow a tag', () => atTag, ['Kustomization rules follows v1']],
    ['both are synced by hand', (text: string) => text.replaceAll(automated, ''), []],
    ['only the workloads are synced by hand', (text: string) => text.replaceAll(automated, '') + automated, []],
  ])('a port moves with its rules, and %s', async (_, edit, details) => {
    const { addApp, addPolicies, commit, change, read, write } = deployers('manual', edit)
    addApp()
    addPolicies('policies/shop')
    commit()
    const rules = ['web', 'api'].map((name) => `policies/shop/shop.${name}-deployment.networkpolicy.yaml`)
    for (const file of ['apps/shop/app.yaml', ...rules].map((name) => `head/${name}`))
      write(
        file,
        read(file)
          .replaceAll('Port: 9000', 'Port: 9001')
          .replaceAll('[{port: 9000, protocol: TCP}', '$&, {port: 9001, protocol: TCP}'),
      )
    const result = await change(' --from ./applied.yaml')
    expect([result.code, detailsOf(result, 'deployed-apart')]).toEqual([details.length === 0 ? 0 : 3, details])
  })
})
