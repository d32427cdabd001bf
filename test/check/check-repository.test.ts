import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { printCheck } from '#cli/check/print-check'
import { changedConnections } from '#diagnosis/checks/change/changed-connections'
import { totalChangeCount } from '#diagnosis/checks/change/stream-changes'
import { type CheckResult, checkCluster } from '#diagnosis/checks/check-cluster'
import type { RepositoryTree } from '#diagnosis/checks/repository-coverage'
import { createContext } from '#diagnosis/context/context'
import { buildCluster } from '#objects/manifests/build-cluster'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { completenessOf } from '#objects/model/completeness'
import { checkUnits } from '#query/check-units'
import { progressFromOptions } from '#sources/read-text'
import { findUnits } from '#sources/repository/find-units'
import { readRepository } from '#sources/repository/read-repository'
import { runWords } from '../support/run-words'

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

async function treeOf(files: Files): Promise<RepositoryTree> {
  const directory = writeTree(files)
  const { units, skipped } = await readRepository(await findUnits(directory), {
    options: {},
    progress: progressFromOptions({}),
  })
  return {
    skipped,
    units: units.map(({ name, text, sources }) => {
      const { value, findings } = buildCluster(text.value)
      return {
        name,
        sources,
        context: createContext({ cluster: value, findings: [...text.findings, ...findings] }),
      }
    }),
  }
}

const check = async (files: Files, base?: Files): Promise<CheckResult> =>
  runWithProgress(checkUnits(await treeOf(files), {}, base && (await treeOf(base))))
/** Without a base, only a contradiction is above a note. */
const checkAdded = (files: Files): Promise<CheckResult> => check(files, {})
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

test('two versions of a manifest are checked separately, and a kustomization with a remote base is skipped', async () => {
  const result = await check({
    'a.yaml': web + service(),
    'b.yaml': web + service(),
    'package.json': '{"name": "shop"}',
    'remote/kustomization.yaml': 'resources: ["https://example.invalid/base"]',
  })
  expect(codes(result)).toEqual([])
  expect(result.units).toMatchObject({ checked: ['plain manifests', 'b.yaml'], skipped: [{ name: 'remote' }] })
})

test('a repository with only unsupported kinds has the status unknown', async () => {
  const result = await check({ 'a.yaml': object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'web', '{}') })
  expect(result).toMatchObject({ status: 'unknown', skippedKinds: ['HelmRelease'] })
})

test.each([
  ['a Service whose pods are not in the repository', service(), []],
  [
    'a selector typo beside a custom resource',
    web + service('wbe') + object('example.com/v1', 'Database', 'db', '{}'),
    ['check.selector-typo'],
  ],
  [
    'a policy that allows egress only to its own namespace',
    web + policy('{podSelector: {}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]}'),
    ['policy.dns-blocked'],
  ],
  [
    'an unresolved variable in a CIDR',
    web + policy(`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: "\${OFFICE}"}}]}]}`),
    [],
  ],
])('check gives the expected findings for %s', async (_title, text, expected) => {
  expect(codes(await check({ 'a.yaml': text }))).toEqual(expected)
})

test('an Ingress backend whose policy allows only its own namespace is reported as blocked', async () => {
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
  ['an unchanged repository', web + service(), []],
])('check --base gives the expected findings for %s', async (_title, text, expected) => {
  expect(codes(await check({ 'a.yaml': text }, { 'a.yaml': web + service() }))).toEqual(expected)
})

test('a quoted YAML string can continue at the indentation of its key', () => {
  const { value } = parseCluster(
    'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  annotations:\n    note: "one\n    two"\n',
  )
  expect(value.configMaps.get('default/a')?.meta.annotations).toEqual({ note: 'one two' })
})

test('a misspelled Service port field is reported', () => {
  const { findings } = parseCluster(service().replace('port: 80,', 'port: 80, protocoll: UDP,'))
  expect(findings.map(({ code }) => code)).toContain('manifest.unknown-field')
})

test('a YAML flow list can close at the indentation of its key', () => {
  const { value } = parseCluster(
    'apiVersion: v1\nkind: Service\nmetadata: {name: a}\nspec:\n  ports: [\n    {port: 80},\n  ]\n',
  )
  expect(value.services.get('default/a')?.ports).toMatchObject([{ port: 80 }])
})

test('an export is treated as complete only for the kinds and namespaces that it contains', () => {
  const { value } = parseCluster(service().replace('name: web,', 'name: web, uid: a,'))
  expect(completenessOf(value, 'Service', 'shop')).toBe('complete')
  expect(completenessOf(value, 'Service', 'other')).toBe('partial')
  expect(completenessOf(value, 'Pod', 'shop')).toBe('partial')
})

const flux = (name: string, spec: string): string =>
  object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', name, spec)
const remoteRelease = (name: string): string =>
  object(
    'helm.toolkit.fluxcd.io/v2',
    'HelmRelease',
    name,
    '{chart: {spec: {chart: a, sourceRef: {kind: HelmRepository}}}}',
  )

test('the status is unknown if most of a repository’s deployment units are skipped', async () => {
  const result = await check({ 'a.yaml': web + service() + remoteRelease('db') + remoteRelease('cache') })
  expect(result).toMatchObject({ status: 'unknown', units: { isMostlySkipped: true } })
  expect(result.units?.skipped.map(({ name }) => name)).toEqual(['HelmRelease shop/db', 'HelmRelease shop/cache'])
})

test('a YAML file that only resembles a manifest is ignored, but a broken manifest is an error', async () => {
  const note = 'apiVersion: release-notes/v2\nkind: bug-fix\nnotes: |\n  kind: Gateway\n  metadata: {}\n'
  expect(codes(await check({ 'a.yaml': web + service(), 'note.yaml': note }))).toEqual([])
  expect((await check({ 'a.yaml': web, 'b.yaml': service().replace('Service', 'service') })).status).toBe('failed')
  expect((await check({ 'a.yaml': web, 'b.yaml': service().replace('}]}', '') })).status).toBe('failed')
})

test('directories that Flux deploys to one cluster are checked together, with targetNamespace and variables', async () => {
  const entry = (app: string): string =>
    flux('pods', '{path: ./pods, targetNamespace: live}') +
    flux('services', `{path: ./services/, targetNamespace: live, postBuild: {substitute: {APP: ${app}}}}`)
  const result = await check({
    'clusters/prod/apps.yaml': entry('wbe'),
    'clusters/test/apps.yaml': entry('web'),
    'pods/web.yaml': web,
    'services/web.yaml': service(`"\${APP}"`),
  })
  expect(result.units?.checked).toEqual(['clusters/prod', 'clusters/test'])
  expect(result.findings.filter(({ severity }) => severity === 'error')).toMatchObject([
    { code: 'explain.no-endpoints', object: { namespace: 'live', name: 'web' } },
  ])
})

test('Flux Kustomizations that deploy each other are checked once', async () => {
  const result = await check({
    'a/a.yaml': flux('b', '{path: b}') + web,
    'b/b.yaml': flux('a', '{path: a}') + service(),
  })
  expect(result).toMatchObject({ status: 'ok', checked: { services: 1, pods: 1 } })
})

test('a second version of one manifest does not stop the directory’s other files from being checked together', async () => {
  const result = await check({ 'service.yaml': service('wbe'), 'web.yaml': web, 'web-v2.yaml': web })
  expect(codes(result)).toEqual(['explain.no-endpoints'])
})

test('a Service whose selector does not match the workload of the same name is an error', async () => {
  expect((await check({ 'a.yaml': web + service('frontend') })).status).toBe('failed')
})

test('a finding in several copies of a manifest is reported once', async () => {
  const { findings } = await check({ 'a.yaml': web + service('wbe'), 'b.yaml': web + service('wbe') })
  expect(findings.filter(({ severity }) => severity === 'error').map(({ evidence }) => evidence.at(-1))).toEqual([
    expect.stringMatching(/^also in .*b\.yaml$/),
  ])
})

test('a target port that only some of the selected pods declare asks for a narrower selector', async () => {
  const withPort = (port: number): string =>
    web.replace('[{name: web}]', `[{name: web, ports: [{containerPort: ${port}}]}]`)
  const other = withPort(81).replace('name: web', 'name: other')
  const service = object('v1', 'Service', 'web', '{selector: {app: web}, ports: [{port: 80}]}')
  const { findings } = await checkAdded({ 'a.yaml': withPort(80) + other + service })
  expect(findings.find(({ code }) => code === 'explain.target-port-undeclared').hint).toMatch(/^narrow the selector/)
})

test.each([
  ['one undeclared target port is a warning', '{name: a, port: 81}', ['explain.target-port-undeclared']],
  ['several undeclared target ports are only notes', '{name: a, port: 81}, {name: b, port: 82}', []],
])('%s', async (_title, ports, expected) => {
  const pods = web.replace('[{name: web}]', '[{name: web, ports: [{containerPort: 80}]}]')
  const text = pods + object('v1', 'Service', 'web', `{selector: {app: web}, ports: [${ports}]}`)
  expect(codes(await checkAdded({ 'a.yaml': text }))).toEqual(expected)
})

test('a wrong targetPort gives one error that names the right port, also if a policy allows only that port', async () => {
  const pods = web.replace('[{name: web}]', '[{name: web, ports: [{containerPort: 7070}, {containerPort: 9090}]}]')
  const client = web
    .replaceAll('web', 'cart')
    .replace('{name: cart}]', '{name: cart, env: [{name: WEB_ADDR, value: "web:80"}]}]')
  const rules = policy('{podSelector: {matchLabels: {app: web}}, ingress: [{ports: [{port: 7070}, {port: 9090}]}]}')
  const files = (port: number): Files => ({
    'a.yaml':
      pods +
      client +
      rules +
      object(
        'v1',
        'Service',
        'web',
        `{selector: {app: web}, ports: [{name: a, port: 80, targetPort: ${port}}, {name: b, port: 9090}]}`,
      ),
  })
  const hints = ({ findings }: CheckResult): readonly unknown[] =>
    findings.filter(({ severity }) => severity !== 'info').map(({ hint }) => hint)
  expect(hints(await check(files(7071), files(7070)))).toEqual([expect.stringMatching(/^restore targetPort 7070/)])
  expect(hints(await check(files(7071)))).toEqual([expect.stringMatching(/^set targetPort to 7070/)])
})

test('a DeploymentConfig provides the pods of a Service', () => {
  const config = web.replace('apps/v1', 'apps.openshift.io/v1').replace('Deployment', 'DeploymentConfig')
  expect(
    codes(runWithProgress(checkCluster(createContext({ cluster: parseCluster(config + service()).value })))),
  ).toEqual([])
})

const shop = web + service()
const mail = shop.replaceAll('web', 'mail').replace('30080', '30025')

test.each([
  ['a deleted directory', { 'a/a.yaml': shop }, ['change.service-port-removed']],
  ['a deleted directory whose objects another one also has', { 'b/a.yaml': shop + mail }, []],
  ['a renamed directory', { 'a/a.yaml': shop, 'c/a.yaml': shop + mail }, []],
  ['a Service that moves to another directory', { 'a/a.yaml': shop + mail, 'b/a.yaml': shop }, []],
])('check --base across several directories gives the expected findings for %s', async (_title, files, expected) => {
  expect(codes(await check(files, { 'a/a.yaml': shop, 'b/a.yaml': shop + mail }))).toEqual(expected)
})

test('an unchanged Service without pods passes check --base', async () => {
  expect((await check({ 'a.yaml': service() }, { 'a.yaml': service() })).status).toBe('ok')
})

test('a new policy that affects only some pods of a DaemonSet is not reported as opening a connection', async () => {
  const node = (name: string, ip: string): string =>
    `---\napiVersion: v1\nkind: Node\nmetadata: {name: ${name}}\nstatus: {addresses: [{type: InternalIP, address: ${ip}}], conditions: [{type: Ready, status: "True"}]}\n`
  const agent = web.replaceAll('web', 'agent').replace('Deployment', 'DaemonSet')
  const base = [
    ...['a', 'b', 'c'].map((name, index) => node(name, `10.0.0.${index + 1}`)),
    web,
    agent.replace('containers:', 'hostNetwork: true, containers:'),
  ].join('')
  const rule = policy('{podSelector: {matchLabels: {app: web}}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.2/32}}]}]}')
  const { connections = [] } = (await check({ 'a.yaml': base + rule }, { 'a.yaml': base })).change ?? {}
  expect(connections.filter(({ src }) => src.endsWith('[Pod]'))).not.toEqual([])
  expect(connections.filter(({ change }) => change === 'added')).toEqual([])
})

test.each([
  [service().replace('port: 80,', 'port: 80, containerPort: 80,'), 'spec.ports[0].containerPort'],
  [web.replace('{name: web}]', '{name: web, port: []}]'), 'spec.template.spec.containers[0].port'],
  [web.replace('containers:', 'hostnetwork: true, newFeature: true, containers:'), 'spec.template.spec.hostnetwork'],
  [object('networking.k8s.io/v1', 'Ingress', 'web', '{rules: [{paths: []}]}'), 'spec.rules[0].paths'],
])('an unknown manifest field is reported with its path (case %#)', (text, path) => {
  expect(parseCluster(text).findings.filter(({ code }) => code === 'manifest.unknown-field')).toMatchObject([{ path }])
})

const tenants = (text: string): string =>
  Array.from({ length: 12 }, (_, index) => text.replaceAll('shop', `t${index}`)).join('')
const denyIngress = policy('{podSelector: {}}')

test('a large change is summarized by namespace', async () => {
  const result = await check({ 'a.yaml': tenants(web + denyIngress) }, { 'a.yaml': tenants(web) })
  const text = printCheck(result, { isWide: false, hasColor: false, width: 100 })
  expect(text).toContain('for 144 connections')
  expect(text).toContain('Connections by namespace\n  t0: 0 opened, 12 closed, 0 changed\n')
})

test('changed connections beyond the listing limit are counted, and every responsible policy is still reported', () => {
  const contextOf = (text: string) => createContext({ cluster: parseCluster(tenants(text)).value })
  const { connections, unlisted, closed } = changedConnections(contextOf(web), contextOf(web + denyIngress), {
    limit: 5,
  })
  expect([connections.length, totalChangeCount(unlisted), closed.length]).toEqual([5, 139, 12])
})

test('two directories that Flux deploys together count as two checked units against the skipped ones', async () => {
  const entry = flux('a', '{path: a}') + flux('b', '{path: b}') + remoteRelease('db') + remoteRelease('cache')
  expect((await check({ 'entry.yaml': entry, 'a/a.yaml': shop, 'b/b.yaml': mail })).status).toBe('ok')
})

const cilium = (spec: string): string => object('cilium.io/v2', 'CiliumNetworkPolicy', 'rules', spec)
const database = object('example.com/v1', 'Database', 'db', '{}')

test.each([
  [
    'a typo in a podSelector, next to a custom resource',
    database + policy('{podSelector: {matchLabels: {app: wbe}}, ingress: [{}]}'),
    ['policy.selects-nothing'],
  ],
  [
    'a typo in a Cilium endpointSelector',
    cilium('{endpointSelector: {matchLabels: {app: wbe}}, ingress: [{fromEntities: [all]}]}'),
    ['policy.selects-nothing'],
  ],
  [
    'a typo in a Cilium peer',
    cilium('{endpointSelector: {}, ingress: [{fromEndpoints: [{matchLabels: {app: wbe}}]}]}'),
    ['policy.peer-matches-nothing'],
  ],
  [
    'a Cilium peer that is not in the repository',
    cilium('{endpointSelector: {}, ingress: [{fromEndpoints: [{matchLabels: {app: proxy}}]}]}'),
    [],
  ],
])('a selector is reported only if it looks like a typo: %s', async (_title, text, expected) => {
  expect(codes(await checkAdded({ 'a.yaml': web + text }))).toEqual(expected)
})

test.each([
  ['alternatives', { 'b.yaml': shop }],
  ['JSON files that are not manifests', { 'package.json': '{"name": "shop"}', 'seed.json': '{id: 1}\n{id: 2}\n' }],
  [
    'an unresolved variable',
    { 'b.yaml': policy(`{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: "\${OFFICE}"}}]}]}`) },
  ],
])('a plain directory with %s has no problems', async (_title, files) => {
  const directory = writeTree({ 'a.yaml': shop, ...files })
  expect(await runWords(['check', '--from', directory, '--fail-on', 'warning'])).toMatchObject({ code: 0 })
})

test('a plain directory with an invalid policy fails', async () => {
  const invalid = policy('{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: office}}]}]}')
  expect(await runWords(['check', '--from', writeTree({ 'a.yaml': shop + invalid })])).toMatchObject({ code: 1 })
})

test('a Service without pods fails the check whether or not the directory has an unrelated file', async () => {
  const service =
    '{apiVersion: v1, kind: Service, metadata: {name: mail, namespace: shop}, spec: {selector: {app: mailer}, ports: [{port: 25}]}}'
  const files = { 'a.yaml': shop, 'b.yaml': service }
  for (const extra of [{}, { 'package.json': '{"name": "shop"}' }])
    expect(await runWords(['check', '--from', writeTree({ ...files, ...extra })])).toMatchObject({ code: 1 })
})

const dnsRule = (namespace: string): string =>
  `{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${namespace}}}}], ports: [{port: 5353, protocol: UDP}, {port: 5353}]}`
const egress = (...rules: readonly string[]): string =>
  policy(`{podSelector: {}, policyTypes: [Egress], egress: [${rules}]}`)
const ranges = (cidr: string): string =>
  `{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [10.0.0.0/8]}}, {ipBlock: {cidr: ${cidr}}}]}`

test.each([
  ['DNS on port 5353 of OpenShift', egress(dnsRule('openshift-dns')), []],
  ['port 5353 in kube-system', egress(dnsRule('kube-system')), ['policy.dns-blocked']],
  ['an empty deny rule', cilium('{endpointSelector: {}, ingressDeny: [{}]}'), []],
  ['one host inside an exception', egress(ranges('10.1.2.3/32')), []],
  ['a range that cancels an exception', egress(ranges('10.0.0.0/8')), ['policy.overlapping-ranges']],
  [
    'a policy for the pods of a release that is not rendered',
    cilium('{endpointSelector: {matchLabels: {app: webhook}}, ingress: [{fromEntities: [cluster]}]}') +
      object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'hooks', '{}'),
    [],
  ],
])('check gives the expected findings for a policy with %s', async (_title, text, expected) => {
  expect(codes(await checkAdded({ 'a.yaml': web + text }))).toEqual(expected)
})

test('a broken document does not hide a selector typo in another file', async () => {
  const broken = `${web.replaceAll('web', 'mail')}${web.replaceAll('web', 'blog')}\n-----\n${web.replaceAll('web', 'news').slice(4)}`
  const { out } = await runWords(['check', writeTree({ 'a.yaml': web + service('wbe'), 'b.yaml': broken })])
  expect(out).toContain('[check.selector-typo]')
})

test('a renamed workload lists no connections if there are no policies', async () => {
  const other = web.replaceAll('web', 'blog')
  const result = await check({ 'a.yaml': web + other.replaceAll('blog', 'news') }, { 'a.yaml': web + other })
  expect(result.change?.connections).toEqual([])
})

const named = web.replace('{name: web}]', '{name: web, ports: [{name: http, containerPort: 80}]}]')
const twoPorts = (fields: string): string =>
  object(
    'v1',
    'Service',
    'web',
    `{${fields} selector: {app: web}, ports: [{name: a, port: 80, targetPort: http}, {name: b, port: 81, targetPort: rpc}]}`,
  )
const other = object('v1', 'Service', 'gate', '{selector: {app: gate}, ports: [{port: 80}]}')
const template =
  'apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: gate}\nspec:\n  replicas: {{replicas}}\n  {{more}}\n'

test.each<[string, Files, readonly string[]]>([
  ['an unused port name of a headless Service', { 'a.yaml': named + twoPorts('clusterIP: None,') }, []],
  ['an unused port name of a ClusterIP Service', { 'a.yaml': named + twoPorts('') }, ['explain.target-port-in-no-pod']],
  ['a name with a placeholder', { 'a.yaml': web.replace('name: web,', 'name: "web-{{id}}",') }, []],
  ['a Service without pods', { 'a.yaml': web + other }, ['explain.no-endpoints']],
  ['a Service whose pods can be in a template', { 'a.yaml': web + other, 'b.yaml': template }, []],
  [
    'a repeated key with the same value',
    { 'a.yaml': service().replace('type: NodePort,', 'selector: {app: web}, type: NodePort,') },
    [],
  ],
  [
    'a repeated key with another value',
    { 'a.yaml': service().replace('type: NodePort,', 'selector: {app: db}, type: NodePort,') },
    ['manifest.duplicate-key'],
  ],
])('check demands proof for %s', async (_title, files, expected) => {
  expect(codes(await checkAdded(files))).toEqual(expected)
})

const blocks = (...cidrs: readonly string[]): string =>
  policy(
    `{podSelector: {}, ingress: [{from: [{podSelector: {}}, ${cidrs.map((cidr) => `{ipBlock: {cidr: ${cidr}}}`)}]}]}`,
  )
const ownPods = '{to: [{podSelector: {}}]}'
const dns =
  '{to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}, podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}, {port: 53}]}'

test.each([
  ['delete 10.2.0.0/16', blocks('10.0.0.0/8', '10.2.0.0/16'), blocks('10.0.0.0/8')],
  ['allow egress to the pods in namespace kube-system', egress(ownPods), egress(ownPods, dns)],
  [
    'omit it to match every peer',
    cilium('{endpointSelector: {}, ingress: [{fromEndpoints: [], toPorts: [{ports: [{port: "80"}]}]}]}'),
    cilium('{endpointSelector: {}, ingress: [{toPorts: [{ports: [{port: "80"}]}]}]}'),
  ],
  ['write policyTypes: [Egress]', policy('{podSelector: {}, egress: [{}]}'), egress('{}')],
])('the fix "%s" closes no connection', async (hint, before, after) => {
  const files = (text: string): Files => ({ 'a.yaml': web + web.replaceAll('web', 'blog') + service() + text })
  const hints = async (text: string): Promise<string> =>
    (await check(files(text))).findings.map((one) => one.hint).join('\n')
  expect(await hints(before)).toContain(hint)
  expect(await hints(after)).not.toContain(hint)
  const { change } = await check(files(after), files(before))
  expect(change?.connections.filter((one) => one.before !== undefined)).toEqual([])
})

test('a policy that cannot be decided in a unit is listed as not checked', async () => {
  const route = object(
    'networking.k8s.io/v1',
    'Ingress',
    'web',
    '{ingressClassName: nginx, defaultBackend: {service: {name: web, port: {number: 80}}}}',
  )
  const fromEdge = object(
    'networking.k8s.io/v1',
    'NetworkPolicy',
    'web',
    '{podSelector: {}, ingress: [{from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: edge}}}]}]}',
  )
  const site = web + object('v1', 'Service', 'web', '{selector: {app: web}, ports: [{port: 80}]}') + route
  expect((await check({ 'app.yaml': site })).notChecked).toBeUndefined()
  for (const result of [
    await check({ 'app.yaml': site + fromEdge }),
    await checkAdded({ 'app.yaml': site + fromEdge }),
  ])
    expect(result.notChecked).toEqual([
      expect.stringMatching(/^whether policies let Ingress .*, because NetworkPolicy/),
    ])
})
