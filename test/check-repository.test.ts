import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { buildCluster } from '#manifests/build-cluster'
import { parseCluster } from '#manifests/parse-cluster'
import { completenessOf } from '#model/completeness'
import { type CheckResult, runSteps } from '#query/check/check'
import { queryUnits, type Tree } from '#query/check/check-units'
import { createContext } from '#query/context'
import { progressOf } from '#sources/read-text'
import { findUnits } from '#sources/repository/find-units'
import { readRepository } from '#sources/repository/read-repository'

type Files = Readonly<Record<string, string>>

function writeTree(files: Files): string {
  const directory = mkdtempSync(join(tmpdir(), 'repository-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  return directory
}

async function treeOf(files: Files): Promise<Tree> {
  const directory = writeTree(files)
  const { units, skipped } = await readRepository(await findUnits(directory), {
    directory,
    options: {},
    progress: progressOf({}),
  })
  return {
    skipped,
    units: units.map(({ name, text }) => {
      const { value, findings } = buildCluster(text.value)
      return { name, context: createContext({ cluster: value, findings: [...text.findings, ...findings] }) }
    }),
  }
}

const check = async (files: Files, base?: Files): Promise<CheckResult> =>
  runSteps(queryUnits(await treeOf(files), {}, base && (await treeOf(base))))
const codes = ({ findings }: CheckResult): readonly string[] =>
  findings.filter(({ severity }) => severity !== 'info').map(({ code }) => code)
const object = (apiVersion: string, kind: string, name: string, spec: string): string =>
  `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: ${name}, namespace: shop}\nspec: ${spec}\n`
const web = object(
  'apps/v1',
  'Deployment',
  'web',
  '{selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web}]}}}',
)
const service = (app = 'web', nodePort = 30080): string =>
  object(
    'v1',
    'Service',
    'web',
    `{type: NodePort, selector: {app: ${app}}, ports: [{port: 80, nodePort: ${nodePort}}]}`,
  )
const policy = (spec: string): string => object('networking.k8s.io/v1', 'NetworkPolicy', 'rules', spec)

test('only leaf kustomizations and top-level charts are rendered', async () => {
  const directory = writeTree({
    'base/kustomization.yaml': 'resources: [web.yaml]',
    'base/web.yaml': web,
    'chart/Chart.yaml': 'name: chart',
    'chart/charts/sub/Chart.yaml': 'name: sub',
    'prod/kustomization.yaml': 'resources: [../base]',
  })
  const { roots, plainFiles } = await findUnits(directory)
  expect(roots).toEqual(
    ['chart/Chart.yaml', 'prod/kustomization.yaml'].map((file) => ({ file: join(directory, file) })),
  )
  expect(plainFiles).toEqual([])
})

test('alternatives stay apart, and a remote base does not stop the other units', async () => {
  const result = await check({
    'a.yaml': web + service(),
    'b.yaml': web + service(),
    'package.json': '{"name": "shop"}',
    'remote/kustomization.yaml': 'resources: ["https://example.invalid/base"]',
  })
  expect(codes(result)).toEqual([])
  expect(result.units).toMatchObject({ checked: ['a.yaml', 'b.yaml'], skipped: [{ name: 'remote' }] })
})

test('a repository with nothing to examine is unknown', async () => {
  const result = await check({ 'a.yaml': object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'web', '{}') })
  expect(result).toMatchObject({ status: 'unknown', skippedKinds: ['HelmRelease'] })
})

test.each([
  ['a Service whose pods come from elsewhere', service(), []],
  [
    'a selector typo beside a custom resource',
    web + service('wbe') + object('example.com/v1', 'Database', 'db', '{}'),
    ['check.selector-typo'],
  ],
  [
    'egress to the own namespace only',
    web + policy('{podSelector: {}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]}'),
    ['policy.dns-blocked'],
  ],
  [
    'an unresolved variable',
    web + policy(`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: "\${OFFICE}"}}]}]}`),
    [],
  ],
])('findings for %s', async (_title, text, expected) => {
  expect(codes(await check({ 'a.yaml': text }))).toEqual(expected)
})

test('a route backend that allows only its own namespace is reported', async () => {
  const ingress = object(
    'networking.k8s.io/v1',
    'Ingress',
    'web',
    '{defaultBackend: {service: {name: web, port: {number: 80}}}}',
  )
  const closed = policy('{podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}')
  expect(codes(await check({ 'a.yaml': web + service() + ingress + closed }))).toContain('check.backend-blocked')
})

test.each([
  ['a deleted Service', web, ['change.service-port-removed']],
  ['a changed node port', web + service('web', 30081), ['change.service-port-removed']],
  ['no change', web + service(), []],
])('comparison with a base for %s', async (_title, text, expected) => {
  expect(codes(await check({ 'a.yaml': text }, { 'a.yaml': web + service() }))).toEqual(expected)
})

test('a quoted string can continue in the column of its key', () => {
  const { value } = parseCluster(
    'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  annotations:\n    note: "one\n    two"\n',
  )
  expect(value.configMaps.get('default/a')?.meta.annotations).toEqual({ note: 'one two' })
})

test('a misspelled Service port field is reported', () => {
  const { findings } = parseCluster(service().replace('port: 80,', 'port: 80, protocoll: UDP,'))
  expect(findings.map(({ code }) => code)).toContain('manifest.unknown-field')
})

test('a list can close in the column of its key', () => {
  const { value } = parseCluster(
    'apiVersion: v1\nkind: Service\nmetadata: {name: a}\nspec:\n  ports: [\n    {port: 80},\n  ]\n',
  )
  expect(value.services.get('default/a')?.ports).toMatchObject([{ port: 80 }])
})

test('a kind is complete only in the namespaces that were exported', () => {
  const { value } = parseCluster(service().replace('name: web,', 'name: web, uid: a,'))
  expect(completenessOf(value, 'Service', 'shop')).toBe('complete')
  expect(completenessOf(value, 'Service', 'other')).toBe('partial')
  expect(completenessOf(value, 'Pod', 'shop')).toBe('partial')
})
