/** Encodings, names and paths as Windows and macOS allow them. test/lab/systems compares the systems. */
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { deployment } from '../support/cluster-sketch'
import { shop } from '../support/stated-cases'
import { statedCluster } from '../support/stated-cluster'

const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {namespace: shop, name: extra}
spec: {podSelector: {matchLabels: {app: web}}, policyTypes: [Ingress]}
`
const workload = `# café\n${deployment('shop/report')}`
const deployers = {
  kubectl: '',
  Flux: `apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: all, namespace: flux-system}
spec: {path: ./shop, prune: true, sourceRef: {kind: GitRepository, name: flux-system}}
`,
  'Argo CD': `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: shop, namespace: argocd}
spec:
  source: {repoURL: 'https://git.example.com/deploy.git', path: shop}
  destination: {name: in-cluster, namespace: shop}
`,
}
const inUtf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')

/** A closed shop in `policies`, and a copy of it in `base`. */
async function closedShop(deployer: keyof typeof deployers = 'kubectl') {
  const cluster = statedCluster(shop)
  await cluster.close()
  cluster.write('policies/deployer.yaml', deployers[deployer])
  cluster.copyPolicies('base')
  return {
    ...cluster,
    save: (file: string, bytes: Buffer) => writeFileSync(cluster.path(`policies/${file}`), bytes),
    async verdict(...words: string[]) {
      const { code, out, err } = await cluster.print('-n', 'shop', ...words)
      return { code, text: (out + err).replaceAll(/\s+/g, ' ') }
    },
  }
}

const naming = (code: number, cause: string) => ({ code, text: expect.stringContaining(cause) })

test('a new workload in UTF-16 has the result that it has in UTF-8', async () => {
  const { save, verdict } = await closedShop()
  save('shop/report.yaml', Buffer.from(workload))
  const expected = await verdict('--base', './base')
  expect(expected.text).toContain('shop/report')
  save('shop/report.yaml', inUtf16(workload))
  expect(await verdict('--base', './base')).toEqual(expected)
})

test.each(['policies', 'policies/extra.yaml', '.'])(
  'a query of %s gives no verdict without a policy in Windows-1252',
  async (input) => {
    const { path, run } = statedCluster(shop)
    mkdirSync(path('.git'))
    writeFileSync(path('policies/extra.yaml'), `# café\n${policy}`, 'latin1')
    const from = ['--from', './cluster.yaml', '--from', `./${input}`]
    const { code, out, err } = await run('policy', 'eval', 'shop/api', 'shop/web:8080', ...from)
    expect([2, 3]).toContain(code)
    expect((out + err).replaceAll(/\s+/g, ' ')).toMatch(/extra\.yaml.* is not UTF-8/)
  },
)

test.each(['portolan-access.txt', 'portolan-decisions.txt'])('%s can be saved by PowerShell', async (name) => {
  const { read, save, verdict, run } = await closedShop()
  await verdict('--never', 'shop/web -> 192.0.2.8', '--reason', 'café')
  const [text, expected] = [read(`policies/shop/${name}`), await verdict()]
  save(`shop/${name}`, inUtf16(text.replaceAll('\n', '\r\n')))
  expect(await verdict()).toEqual(expected)
  expect((await run('policy', 'allow', 'shop/api', '192.0.2.7:443', './policies')).code).toBe(0)
  expect(await verdict('--never', 'shop/web -> 192.0.2.9')).toEqual(naming(0, 'READY'))
  expect(read('policies/shop/portolan-access.txt')).toContain('192.0.2.7')
  expect(read('policies/shop/portolan-decisions.txt')).toContain('café')

  save(`shop/${name}`, Buffer.from(`# café\n${text}`, 'latin1'))
  expect(await verdict()).toEqual(naming(2, `${name} is not UTF-8`))
})

test.each([
  ['Windows-1252', Buffer.from(workload, 'latin1')],
  ['UTF-16 without a byte order mark', Buffer.from(workload, 'utf16le')],
  ['truncated UTF-16', inUtf16(workload).subarray(0, -1)],
  ['UTF-8 with appended UTF-16', Buffer.concat([Buffer.from('# Reports\n'), Buffer.from(workload, 'utf16le')])],
])('a workload in %s is reported', async (_, bytes) => {
  const { save, verdict, run, path } = await closedShop()
  mkdirSync(path('policies/reports'))
  save('reports/report.yaml', bytes)
  expect(await verdict()).toEqual(naming(3, 'report.yaml'))
  expect(await verdict('--base', './base')).toEqual(naming(3, 'report.yaml'))
  expect(await run('check', './policies')).toMatchObject({ code: 2, err: expect.stringContaining('report.yaml') })
})

test('a file in Windows-1252 stops Flux', async () => {
  const { save, verdict } = await closedShop('Flux')
  const text = '# café\napiVersion: v1\nkind: ConfigMap\nmetadata: {namespace: shop, name: menu}\n'
  save('shop/menu.yaml', Buffer.from(text, 'latin1'))
  expect(await verdict()).toEqual(naming(3, 'is not UTF-8'))
})

test('Flux reads only one document of a file in UTF-16', async () => {
  const { save, verdict } = await closedShop('Flux')
  save('shop/extra.yaml', inUtf16(policy))
  expect((await verdict()).code).toBe(0)
  save('shop/extra.yaml', inUtf16(`${policy}---\n${policy.replace('extra', 'second')}`))
  expect(await verdict()).toEqual(naming(3, 'is UTF-16 with several documents'))
})

test('a manifest that gains a byte order mark is still read', async () => {
  const { write, verdict } = await closedShop()
  write('base/shop/extra.yaml', policy)
  write('policies/shop/extra.yaml', `\ufeff${policy}`)
  expect(await verdict('--base', './base')).toEqual({ code: 0, text: expect.not.stringContaining('not read') })
})

test.each([
  ['kubectl', 'extra.YAML'],
  ['Argo CD', 'extra.Yml'],
  ['Flux', 'extra.YAML'],
  ['Flux', 'extra.json'],
] as const)('a policy that %s skips in %s is not READY', async (deployer, name) => {
  const { write, path, verdict } = await closedShop(deployer)
  for (const side of ['base', 'policies']) write(`${side}/shop/extra.yaml`, policy)
  expect((await verdict()).code).toBe(0)
  renameSync(path('policies/shop/extra.yaml'), path(`policies/shop/${name}`))
  expect(await verdict()).toEqual(naming(3, `${name} because of its extension`))
  expect(await verdict('--base', './base')).toEqual(naming(3, `${name} because of its extension`))
})

test('a kustomization can list a policy with any extension', async () => {
  const { write, print } = statedCluster(shop)
  write('policies/extra.YAML', policy)
  write('policies/kustomization.yaml', 'resources: [extra.YAML]\n')
  expect(await print('-n', 'shop', '-o', 'json')).toMatchObject({
    code: 1,
    out: expect.not.stringContaining('extension'),
  })
})

test.each([
  ['resources: [..\\base]', '../base'],
  ['resources: [../Base]', '../base'],
  ['resources: [DB.yaml]', 'db.yaml'],
  ['resources: [../base]\npatches: [{path: DB.yaml}]', 'db.yaml'],
  ['configMapGenerator: [{name: db, files: [DB.yaml]}]', 'db.yaml'],
])('a kustomization with %j does not build', async (text, correct) => {
  const { write, run } = statedCluster(shop)
  write('policies/base/kustomization.yaml', 'resources: [report.yaml]\n')
  write('policies/base/report.yaml', workload)
  write('policies/prod/db.yaml', policy)
  write('policies/prod/kustomization.yaml', text)
  const { code, out } = await run('check', './policies', '-o', 'json')
  expect(out).toContain(`must be written as ${correct} to work on Linux`)
  expect(code).not.toBe(0)
})

test('a kustomization with an uppercase name is reported', async () => {
  const { write, verdict } = await closedShop()
  write('policies/shop/Kustomization.yaml', 'resources: []\n')
  expect(await verdict()).toEqual(naming(3, 'Kustomize needs the name kustomization.yaml'))
})

test('no file is written beside one whose name differs only in letter case', async () => {
  const { path, verdict } = await closedShop()
  renameSync(path('policies/shop/portolan-decisions.txt'), path('policies/shop/Portolan-Decisions.txt'))
  expect(await verdict('--never', 'shop/api -> shop/web')).toEqual(naming(2, 'rename Portolan-Decisions.txt'))
})

test('no directory is created beside one whose name differs only in letter case', async () => {
  const { write, print } = statedCluster(shop)
  write('policies/Shop/README.md', 'The shop\n')
  const { code, err } = await print('-A', '--start', 'shop', '--allow', 'usual')
  expect({ code, text: err.replaceAll(/\s+/g, ' ') }).toEqual(naming(2, 'rename Shop'))
})

test('a change can re-encode or remove a policy in UTF-16', async () => {
  const { path, write, verdict } = await closedShop()
  write('base/shop/extra.yaml', policy)
  const removal = await verdict('--base', './base')
  writeFileSync(path('base/shop/extra.yaml'), inUtf16(policy))
  expect(await verdict('--base', './base')).toEqual(removal)
  write('policies/shop/extra.yaml', policy)
  expect(await verdict('--base', './base')).toEqual({ code: 0, text: expect.not.stringContaining('Warning') })
})

test('a policy with null bytes makes a base incomplete', async () => {
  const { path, verdict } = await closedShop()
  writeFileSync(path('base/shop/extra.yaml'), policy, 'utf16le')
  expect((await verdict('--base', './base')).text).toContain('the base is incomplete')
})

test.each([
  ['extra.yaml.j2', policy],
  ['teams.yaml', 'teams: [shop]\n'],
])('%s is unchanged if only its line ends differ', async (name, text) => {
  const { write, verdict } = await closedShop()
  write(`base/${name}`, text)
  write(`policies/${name}`, text.replaceAll('\n', '\r\n'))
  expect((await verdict('--base', './base')).text).not.toContain('changed, and not read')
})

test('another path to the reviewed directory is refused as its base', async () => {
  const { path, print } = statedCluster(shop)
  symlinkSync(path('policies'), path('link'))
  mkdirSync(path('.git'))
  for (const base of ['./link', './'])
    expect(await print('--base', base)).toMatchObject({ code: 2, err: expect.stringContaining('is the reviewed') })
})

test.each(['a,b', 'a"b'])('the steps of an apply quote the directory %s', async (name) => {
  const { path, copyPolicies, run } = await closedShop()
  copyPolicies(name)
  const input = ['--from', './cluster.yaml', '--flows', './flows.jsonl']
  const { out } = await run('policy', 'review', `./${name}`, '-n', 'shop', ...input)
  expect(out).toContain(`portolan policy apply '${path(name)}' -n shop`)
})

test.each([
  ['backslashes', Buffer.from('exclude: [.\\shop\\old\\]\n')],
  ['UTF-16', inUtf16('exclude: [shop/old]\r\n')],
])('settings with %s apply', async (_, bytes) => {
  const { write, save, verdict } = await closedShop()
  write('policies/shop/old/extra.yaml', policy.replace('policyTypes: [Ingress]', 'ingress: [{}]'))
  expect((await verdict()).code).toBe(1)
  save('.portolan.yaml', bytes)
  expect((await verdict()).code).toBe(0)
})
