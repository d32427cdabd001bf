/** Compares Windows, under Wine, with Linux on each layout of a repository. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readTree } from '../../support/read-tree'
import { describeLabWith } from '../describe-lab'
import { useRenderTools } from '../repository-fixtures'
import { expectSameAsLinux, type Files, linux, repositoryWith, type System, shopDecisions, shopInput } from './system'
import { startWine, type Wine } from './wine'

const review = ['policy', 'review', '.', '-n', 'shop']
const databasePolicy = 'shop.db-statefulset.networkpolicy.yaml'
const app = { 'app.yaml': readFileSync(join(import.meta.dirname, 'shop.yaml'), 'utf8') }

function below(directory: string, files: Files): Files {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [`${directory}/${name}`, text]))
}

function kustomized(directory: string, files: Files): Files {
  const resources = Object.keys(files).filter((name) => name.endsWith('.yaml'))
  return below(directory, { ...files, 'kustomization.yaml': `namespace: shop\nresources: [${resources}]\n` })
}

function deployedByFlux(name: string): Files {
  const text = `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: ${name}, namespace: flux-system}
spec: {path: ./apps/${name}, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}
`
  return { [`clusters/prod/${name}.yaml`]: text }
}

const argoApplication = `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  source: {repoURL: 'https://git.example.com/deploy.git', path: apps/shop}
  destination: {name: in-cluster, namespace: shop}
`

const layouts: Readonly<Record<string, Files>> = {
  'a kustomization': kustomized('apps/shop', app),
  'an overlay': { ...kustomized('base', app), 'overlays/prod/kustomization.yaml': 'resources: [../../base]\n' },
  'a Flux repository': { ...kustomized('apps/shop', app), ...deployedByFlux('shop') },
  'an Argo CD repository': { ...kustomized('apps/shop', app), 'argo/shop.yaml': argoApplication },
  'a chart': below('charts/shop', {
    'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0\n',
    ...below('templates', app),
  }),
}

/** The policies and the decisions of the closed shop. */
async function closedShop(): Promise<Files> {
  const root = repositoryWith({})
  await linux(root, [...review, ...shopInput, ...shopDecisions])
  return readTree(root)
}

describeLabWith(['wine', 'micromamba'], 'Windows', () => {
  let wine: Wine
  useRenderTools()
  beforeAll(async () => {
    wine = await startWine()
  })
  afterAll(() => wine?.stop())

  test.each(Object.entries(layouts))('a review writes the same files into %s', async (_, layout) => {
    const { code, out, err, files } = await expectSameAsLinux(wine.run, layout, [
      ...review,
      ...shopInput,
      ...shopDecisions,
    ])
    expect(code, out + err).toBe(0)
    expect(Object.keys(files)).toContainEqual(expect.stringContaining(`/${databasePolicy}`))
  })

  test('paths with backslashes are printed with slashes, which need no quotes', async () => {
    const withBackslashes: System = (root, words) =>
      wine.run(
        root,
        words.map((word) => word.replaceAll('/', '\\')),
      )
    const words = ['policy', 'review', 'deploy/policies', '-n', 'shop', ...shopInput]
    expect((await expectSameAsLinux(withBackslashes, {}, words)).out).toContain('--flows ../sample/flows.jsonl')
    const { out } = await expectSameAsLinux(withBackslashes, {}, [...words, ...shopDecisions])
    expect(out).toContain('portolan policy apply deploy/policies -n shop')
  })

  test('a policy in an example admits nothing', async () => {
    const { [databasePolicy]: policy = '', ...others } = await closedShop()
    const files = {
      ...kustomized('apps/shop', { ...app, ...others }),
      ...kustomized('examples/full', { 'db.yaml': policy }),
    }
    expect((await expectSameAsLinux(wine.run, files, [...review, ...shopInput])).code).toBe(1)
  })

  test('a policy that only an export of the cluster has admits nothing', async () => {
    const closed = await closedShop()
    const { [databasePolicy]: _deleted, ...others } = closed
    const policies = Object.entries(closed).flatMap(([name, text]) => (name.endsWith('.yaml') ? text : []))
    const sample = readFileSync('samples/review/cluster.yaml', 'utf8')
    const withUids = sample.replaceAll(/^ {2}name: (.*)$/gm, '$&\n  uid: $1')
    const exported = [withUids, ...policies].join('---\n')
    const words = [...review, '--flows', '../sample/flows.jsonl', '--from', 'exports/prod.yaml']
    expect((await expectSameAsLinux(wine.run, { ...others, 'exports/prod.yaml': exported }, words)).code).toBe(1)
    const inUppercase: System = (root) => wine.run(root, [...words.slice(0, -1), 'EXPORTS\\Prod.yaml'])
    await expectSameAsLinux(inUppercase, { ...others, 'exports/prod.yaml': exported }, words)
  })

  test('a base below the head is not a part of the head', async () => {
    const head = kustomized('apps/shop', { ...app, ...(await closedShop()) })
    const words = [...review, ...shopInput, '--base', 'tmp/base']
    expect((await expectSameAsLinux(wine.run, { ...head, ...below('tmp/base', head) }, words)).code).toBe(0)
  })

  test.each([
    ['a backslash', { 'prod/kustomization.yaml': 'resources: [..\\base]\n' }],
    ['a resource in another letter case', { 'prod/kustomization.yaml': 'resources: [../BASE]\n' }],
    ['an uppercase name', { 'prod/Kustomization.yaml': 'namespace: shop\nresources: [../base]\n' }],
  ])('a kustomization with %s is not rendered', async (_, overlay) => {
    const { out } = await expectSameAsLinux(wine.run, { ...kustomized('base', app), ...overlay }, ['check', '.'])
    expect(out).toContain('Linux')
  })

  const dependingOn = (path: string): Files => ({
    'all/Chart.yaml': `apiVersion: v2\nname: all\nversion: 1.0.0\ndependencies: [{name: shop, version: 1.0.0, repository: 'file://${path}'}]\n`,
  })
  const releaseWith = (path: string): Files => ({
    'helmfile.yaml': `releases: [{name: shop, chart: ./charts/shop, values: ['${path}']}]\n`,
    'env/prod.yaml': 'replicas: 2\n',
  })

  test.each<[string, Files]>([
    ['a dependency with a backslash', dependingOn('..\\charts\\shop')],
    ['a dependency in another letter case', dependingOn('../Charts/shop')],
    ['a value file with a backslash', releaseWith('env\\prod.yaml')],
    ['a value file in another letter case', releaseWith('env/Prod.yaml')],
    [
      'a chartHome in another letter case',
      { 'kustomization.yaml': 'helmGlobals: {chartHome: Charts}\nhelmCharts: [{name: shop}]\n' },
    ],
    ['a path of Flux in another letter case', { ...below('apps/Shop', app), ...deployedByFlux('shop') }],
    ['.SourceIgnore', { ...below('apps/shop', app), ...deployedByFlux('shop'), '.SourceIgnore': 'app.yaml\n' }],
    ['.Portolan.yaml', { '.Portolan.yaml': 'exclude: [charts]\n' }],
  ])('%s is not found', async (_, files) => {
    await expectSameAsLinux(wine.run, { ...layouts['a chart'], ...files }, ['check', '.', '-o', 'json'])
  })

  test('an error of Helm names the value file', async () => {
    const files = {
      ...layouts['a chart'],
      'prod.yaml': 'a: [',
      '.portolan.yaml': 'values: [{chart: charts/shop, files: [prod.yaml]}]\n',
    }
    expect((await expectSameAsLinux(wine.run, files, ['check', '.'])).out).toMatch(/parse\s+prod\.yaml/)
  })

  test('a decisions file in another letter case does not apply', async () => {
    const { 'portolan-decisions.txt': decisions = '', ...policies } = await closedShop()
    const files = { ...policies, 'Portolan-Decisions.txt': `${decisions}never shop/api -> shop/db\n` }
    const { out, err } = await expectSameAsLinux(wine.run, files, [...review, ...shopInput])
    expect([out.includes('is violated'), err + out]).toEqual([false, expect.stringContaining('Portolan-Decisions.txt')])
  })

  test.each([
    [['.', '--base', '..\\REPOSITORY'], 'is the reviewed directory'],
    [['.\\My Apps"', '-n', 'shop'], 'Windows forbids'],
  ])('the paths of %j are refused', async (words, cause) => {
    const result = await wine.run(repositoryWith(app), ['policy', 'review', ...words, ...shopInput])
    expect(result).toMatchObject({ code: 2, err: expect.stringContaining(cause) })
  })

  test('an acceptance in a checkout with CRLF holds on Linux with LF', async () => {
    const base = {
      ...below('apps/shop', { ...app, ...(await closedShop()) }),
      ...deployedByFlux('shop'),
      ...deployedByFlux('cache'),
      'apps/cache/values.yaml': 'replicas: 1\n',
      'apps/cache/kustomization.yaml': `apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: shop
helmCharts:
- {name: cache, repo: 'https://charts.example.com', version: 1.0.0, releaseName: cache, valuesFile: values.yaml}
`,
    }
    const files = { ...base, 'apps/cache/values.yaml': 'replicas: 2\n', ...below('../base', base) }
    const words = ['policy', 'review', '.', '--base', '../base', ...shopInput]
    const withCrlf = Object.entries(files).map(([name, text]) => [name, text.replaceAll('\n', '\r\n')])
    const checkout = repositoryWith(Object.fromEntries(withCrlf))
    expect(await wine.run(checkout, [...words, '--allow', 'ef774344', '--reason', 'size'])).toMatchObject({ code: 0 })
    const committed = Object.entries(readTree(checkout)).map(([name, text]) => [name, text.replaceAll('\r\n', '\n')])
    expect((await linux(repositoryWith(files), words)).code).toBe(3)
    expect((await linux(repositoryWith({ ...files, ...Object.fromEntries(committed) }), words)).code).toBe(0)
  })

  /** Returns the error of a login. The plugins of these tests print a wrong version, so no request follows. */
  async function logIn(command: string, args: readonly string[], files: Files = {}): Promise<string> {
    const config = JSON.stringify({
      'current-context': 'test',
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      clusters: [{ name: 'test', cluster: { server: 'https://127.0.0.1:0' } }],
      users: [{ name: 'test', user: { exec: { command, args, interactiveMode: 'Never' } } }],
    })
    return (await wine.run(repositoryWith({ ...files, config }), ['check', '--kubeconfig', 'config'])).err
  }
  const plugin = '@echo {"apiVersion":%2,"kind":"ExecCredential","status":{}}\r\n'

  test('a credential plugin can be a batch file, whose arguments stay text', async () => {
    writeFileSync(join(wine.bin, 'cloud-login.cmd'), plugin)
    expect(await logIn('cloud-login', ['token', 'a&b'])).toMatch(/returned\s+a&b,/)
    expect(await logIn('tools\\login.bat', ['token', 'a b'], { 'tools/login.bat': plugin })).toMatch(
      /returned\s+a\s+b,/,
    )
    expect(await logIn('cloud-login', ['token', '%PATH%'])).toContain('EINVAL')
  })

  test('a program in the current directory is not started', async () => {
    expect(await logIn('local-login', [], { 'local-login.cmd': plugin })).toMatch(/is\s+not\s+installed/)
  })
})
