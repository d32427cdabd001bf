/** Common mistakes in manifests, and the severity that `check` gives each of them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { CheckResult } from '#diagnosis/checks/check-cluster'
import { addressesIn } from '#objects/model/declared-address'
import { runWords } from '../support/run-words'

function writeTree(files: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'faults-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, '.git'))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  return directory
}

async function check(...words: readonly string[]): Promise<CheckResult> {
  return JSON.parse((await runWords(['check', ...words, '-o', 'json'])).out)
}

const problems = ({ findings }: CheckResult): readonly string[] =>
  findings.flatMap(({ severity, code }) => (severity === 'info' ? [] : `${severity} ${code}`))
const object = (apiVersion: string, kind: string, name: string, spec: string): string =>
  `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: ${name}, namespace: shop}\nspec: ${spec}\n`
const pods = (app: string, container: string): string =>
  `selector: {matchLabels: {app: ${app}}}, template: {metadata: {labels: {app: ${app}}}, spec: {containers: [{name: main, ${container}}]}}`
const policy = (name: string, spec: string): string => object('networking.k8s.io/v1', 'NetworkPolicy', name, spec)
const namespace = (name: string): string => `namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ${name}}}`
const dns = `{to: [{${namespace('kube-system')}, podSelector: {matchLabels: {k8s-app: kube-dns}}}], ports: [{port: 53, protocol: UDP}, {port: 53}]}`
const shop = [
  object(
    'apps/v1',
    'Deployment',
    'web',
    `{${pods('web', 'ports: [{containerPort: 8080}], readinessProbe: {tcpSocket: {port: 8080}}, env: [{name: DB_URL, value: "postgres://user@db:5432/shop"}]')}}`,
  ),
  object('apps/v1', 'StatefulSet', 'store', `{serviceName: peers, ${pods('store', 'ports: [{containerPort: 5432}]')}}`),
  object('v1', 'Service', 'web', '{selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}'),
  object('v1', 'Service', 'db', '{selector: {app: store}, ports: [{port: 5432, targetPort: 5432}]}'),
  object('v1', 'Service', 'peers', '{clusterIP: None, selector: {app: store}}'),
  object('networking.k8s.io/v1', 'Ingress', 'web', '{defaultBackend: {service: {name: web, port: {number: 80}}}}'),
  policy(
    'web',
    `{podSelector: {matchLabels: {app: web}}, ingress: [{from: [{${namespace('ingress-nginx')}}], ports: [{port: 8080}]}], egress: [${dns}, {to: [{podSelector: {}}]}]}`,
  ),
  policy(
    'store',
    '{podSelector: {matchLabels: {app: store}}, ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]}',
  ),
].join('')

function shopWith(from: string, to: string): string {
  expect(shop).toContain(from)
  return writeTree({ 'shop.yaml': shop.replace(from, to) })
}

test('the sample application has no problems before any fault is added', async () => {
  expect(problems(await check('--from', shopWith('', '')))).toEqual([])
})

const webPeer = 'from: [{podSelector: {matchLabels: {app: web}}}]'

test.each([
  ['a typo in a dependency’s host name', '@db:', '@bd:', 'error check.dependency-missing'],
  ['a wrong port in a dependency’s address', 'db:5432', 'db:5433', 'error check.dependency-port-missing'],
  ['a Service renamed with a suffix', '{name: db,', '{name: db-svc,', 'error check.dependency-missing'],
  [
    'a renamed route backend',
    'Service\nmetadata: {name: web,',
    'Service\nmetadata: {name: site,',
    'error route.backend-missing',
  ],
  ['a renamed headless Service', '{name: peers,', '{name: members,', 'warning check.dependency-missing'],
  [
    'a wrong targetPort of a probed container',
    'targetPort: 8080',
    'targetPort: 80',
    'error explain.target-port-undeclared',
  ],
  [
    'a protocol mismatch',
    'targetPort: 5432',
    'targetPort: 5432, protocol: UDP',
    'error explain.target-port-undeclared',
  ],
  [
    'a listen port argument that no Service targets',
    'ports: [{containerPort: 8080}],',
    'ports: [{containerPort: 8080}], args: [-port, "9090"],',
    'warning check.listen-port-differs',
  ],
  ['a missing selector', '{selector: {app: web}, ports', '{ports', 'warning check.not-verified'],
  ['a misspelled field', 'targetPort: 5432', 'targetport: 5432', 'error manifest.unknown-field'],
  ['a misindented field', 'ports: [{containerPort: 5432}]', 'containerPort: 5432', 'error manifest.unknown-field'],
  ['a policy that denies a dependency', webPeer, webPeer.replace('web', 'store'), 'error check.dependency-blocked'],
  ['a typo in a policy peer', webPeer, webPeer.replace('web', 'wbe'), 'error policy.peer-matches-nothing'],
  ['a policy that allows DNS over TCP only', '{port: 53, protocol: UDP}, ', '', 'error policy.dns-blocked'],
  ['a policy that allows DNS over UDP only', ', {port: 53}]', ']', 'warning policy.dns-blocked'],
  ['a typo in the DNS namespace', 'kube-system', 'kube-sytem', 'error policy.dns-blocked'],
  ['a typo in the DNS label', 'kube-dns', 'kubedns', 'error policy.dns-blocked'],
  [
    'a namespaceSelector on a label that kube-system lacks',
    'kubernetes.io/metadata.name: kube-system',
    'name: kube-system',
    'warning check.peer-mistake',
  ],
  ['a typo in the ingress controller’s namespace', 'ingress-nginx', 'ingress-ngnix', 'error check.backend-blocked'],
  [
    'a policy that allows the Service port instead of the target port',
    'ports: [{port: 8080}]',
    'ports: [{port: 80}]',
    'error policy.no-such-port',
  ],
  [
    'two policy peers written as one',
    'from: [{podSelector',
    `from: [{${namespace('backup')}, podSelector`,
    'warning check.peer-mistake',
  ],
  [
    'one policy peer written as two',
    ', podSelector: {matchLabels: {k8s-app',
    '}, {podSelector: {matchLabels: {k8s-app',
    'warning check.peer-mistake',
  ],
])('%s is reported in new and in changed objects', async (_title, from, to, expected) => {
  const tree = shopWith(from, to)
  expect(problems(await check('--from', tree, '--base', writeTree({})))).toContain(expected)
  expect(problems(await check('--from', tree)).join()).not.toContain('warning')
  const changed = problems(await check('--from', tree, '--base', shopWith('', '')))
  expect(changed.map((one) => one.split(' ')[1])).toContain(expected.split(' ')[1])
})

test.each([
  [
    'a Service that an environment variable refers to is renamed',
    '{name: db,',
    '{name: postgres,',
    'error check.dependency-missing',
  ],
  ['a targetPort stops matching', 'targetPort: 5432', 'targetPort: 3306', 'error explain.target-port-undeclared'],
])('the error is reported only with --base if %s', async (_title, from, to, expected) => {
  const tree = shopWith(from, to)
  expect(problems(await check('--from', tree))).not.toContain(expected)
  expect(problems(await check('--from', tree, '--base', shopWith('', '')))).toContain(expected)
})

test('an address that lacks the Service’s name prefix is a note, or an error if it worked in --base', async () => {
  const tree = (prefix: string): string =>
    writeTree({
      'shop.yaml': [
        object('apps/v1', 'Deployment', `${prefix}web`, `{${pods('web', 'args: ["--api=http://api"]')}}`),
        object('apps/v1', 'Deployment', `${prefix}api`, `{${pods('api', 'ports: [{containerPort: 80}]')}}`),
        object('v1', 'Service', `${prefix}api`, '{selector: {app: api}, ports: [{port: 80}]}'),
      ].join(''),
    })
  expect(problems(await check('--from', tree('dev-')))).toEqual([])
  expect(problems(await check('--from', tree('dev-'), '--base', tree('')))).toContain('error check.dependency-missing')
})

test.each([
  ['http', 'edge', []],
  ['web', 'edge', ['error route.listener-missing']],
  ['web', 'elsewhere', []],
])('an HTTPRoute for listener %s of Gateway %s gives the findings %j', async (section, gateway, expected) => {
  const version = 'gateway.networking.k8s.io/v1'
  const route = `{parentRefs: [{name: ${gateway}, sectionName: ${section}}], rules: [{backendRefs: [{name: web, port: 80}]}]}`
  const objects =
    object(version, 'Gateway', 'edge', '{gatewayClassName: nginx, listeners: [{name: http, port: 80}]}') +
    object(version, 'HTTPRoute', 'web', route)
  expect(problems(await check('--from', writeTree({ 'shop.yaml': shop + objects })))).toEqual(expected)
})

test('an unchanged Job with generateName causes no connection changes against --base', async () => {
  const job = object('batch/v1', 'Job', 'migrate', `{${pods('job', 'ports: []')}}`).replace('{name:', '{generateName:')
  const [tree, base] = [writeTree({ 'shop.yaml': shop + job }), writeTree({ 'shop.yaml': shop + job })]
  expect((await check('--from', tree, '--base', base)).change?.connections).toEqual([])
})

test('a finding names the workload of a manifest, not a generated pod name', async () => {
  const { findings } = await check('--from', shopWith(webPeer, webPeer.replace('web', 'wbe')))
  expect(findings.find(({ code }) => code === 'policy.peer-matches-nothing')?.message).toContain('Deployment shop/web')
})

test('an external host that the egress policy leaves out is denied', async () => {
  const found = problems(await check('--from', shopWith('@db:', '@db.example.com:')))
  expect(found).toEqual(['error check.dependency-blocked'])
})

test.each([
  ['a dependency on a Service that is not in the repository', '@db:', '@warehouse:'],
  [
    'an undeclared port that an argument names',
    'ports: [{containerPort: 5432}]',
    'ports: [{containerPort: 9187}], args: [--port=5432]',
  ],
  ['an extra, unused port in a policy rule', 'ports: [{port: 8080}]', 'ports: [{port: 8080}, {port: 8443}]'],
])('%s is not a problem', async (_title, from, to) => {
  expect(problems(await check('--from', shopWith(from, to)))).toEqual([])
})

test.each([
  ['URL', 'https://api/v1', [{ host: 'api', port: 443 }]],
  [
    'BROKERS',
    'a:9092,b:9092',
    [
      { host: 'a', port: 9092 },
      { host: 'b', port: 9092 },
    ],
  ],
  ['DB_HOST', 'db', [{ host: 'db' }]],
  ['MODE', 'db', []],
  ['IMAGE', 'postgres:16', [{ needs: 'port' }]],
  ['URL', 'http://localhost:80', []],
])('the addresses in %s=%s are recognized', (setting, value, expected) => {
  expect(addressesIn(setting, value)).toMatchObject(expected)
})

const release = object('helm.toolkit.fluxcd.io/v2', 'HelmRelease', 'wiki', '{}')
const wiki = object(
  'networking.k8s.io/v1',
  'Ingress',
  'wiki',
  '{defaultBackend: {service: {name: wiki, port: {number: 80}}}}',
)
const ciliumPeer =
  '{endpointSelector: {}, egress: [{toEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: kube-system, k8s-app: kube-dns}}]}]}'

test.each([
  [
    'an unresolved variable in a CIDR',
    policy('office', `{podSelector: {}, ingress: [{from: [{ipBlock: {cidr: "\${OFFICE}"}}]}]}`),
  ],
  ['a backend that a HelmRelease can create', release + wiki],
  ['a Cilium peer in another namespace', object('cilium.io/v2', 'CiliumNetworkPolicy', 'dns', ciliumPeer)],
])('%s is not reported when files are given individually', async (_title, text) => {
  const tree = writeTree({
    'a.yaml': object('apps/v1', 'Deployment', 'web', `{${pods('web', 'ports: []')}}`),
    'b.yaml': text,
  })
  expect(problems(await check('--from', join(tree, 'a.yaml'), '--from', join(tree, 'b.yaml')))).toEqual([])
})

test('policy matrix reads a repository despite a kustomization that it cannot render, and names it', async () => {
  const tree = writeTree({ 'shop.yaml': shop, 'tool/kustomization.yaml': 'resources: ["https://example.invalid/a"]' })
  const { code, out, err } = await runWords(['policy', 'matrix', '--from', tree])
  expect(code).toBe(0)
  expect(out).toContain('shop/web[Deployment] => shop/store[StatefulSet]')
  expect(err).toContain('(tool)')
})

test('a kustomization with a remote patch is not rendered', async () => {
  const kustomization = 'patches: [{path: "https://example.invalid/a.yaml"}]'
  const { units } = await check('--from', writeTree({ 'a/kustomization.yaml': kustomization }))
  expect(units?.skipped).toMatchObject([{ name: 'a', reason: expect.stringContaining('is not in the repository') }])
})

test.each([
  ['{list: {elements: [{path: apps/a}]}}', '{{path}}'],
  ['{git: {directories: [{path: "apps/*"}, {path: apps/b, exclude: true}]}}', '{{ .path.path }}'],
])(
  'an ApplicationSet with the generator %s has its directory checked in the destination namespace',
  async (generator, path) => {
    const spec = `{generators: [${generator}], template: {spec: {source: {path: "${path}"}, destination: {namespace: live}}}}`
    const broken = shop.replaceAll(', namespace: shop', '').replace('db:5432', 'db:5433')
    const tree = writeTree({
      'set.yaml': object('argoproj.io/v1alpha1', 'ApplicationSet', 'apps', spec),
      'apps/a/shop.yaml': broken,
      'apps/b/other.yaml': release,
    })
    const { findings } = await check('--from', tree)
    expect(findings[0]).toMatchObject({ code: 'check.dependency-port-missing', object: { namespace: 'live' } })
  },
)

test('Flux substituteFrom takes its variables from a ConfigMap in the repository', async () => {
  const spec = '{path: shop, postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}}'
  const settings = '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {PORT: "5433"}}\n'
  const entry = object('kustomize.toolkit.fluxcd.io/v1', 'Kustomization', 'shop', spec) + settings
  const tree = writeTree({ 'entry.yaml': entry, 'shop/shop.yaml': shop.replace('db:5432', `db:\${PORT}`) })
  expect(problems(await check('--from', tree))).toEqual(['error check.dependency-port-missing'])
})

test('policy diff reports no added connection when a new policy only restricts a DaemonSet’s pods', async () => {
  const nodes = [1, 2, 3].map(
    (index) =>
      `---\n{apiVersion: v1, kind: Node, metadata: {name: n${index}}, status: {addresses: [{type: InternalIP, address: 10.0.0.${index}}], conditions: [{type: Ready, status: "True"}]}}\n`,
  )
  const agent = object('apps/v1', 'DaemonSet', 'agent', `{${pods('agent', 'ports: []')}}`).replace(
    'containers:',
    'hostNetwork: true, containers:',
  )
  const base = nodes.join('') + agent + object('apps/v1', 'Deployment', 'web', `{${pods('web', 'ports: []')}}`)
  const rule = policy(
    'web',
    '{podSelector: {matchLabels: {app: web}}, ingress: [{from: [{ipBlock: {cidr: 10.0.0.2/32}}]}]}',
  )
  const tree = writeTree({ 'old.yaml': base, 'new.yaml': base + rule })
  const { out } = await runWords(['policy', 'diff', join(tree, 'old.yaml'), join(tree, 'new.yaml'), '-o', 'json'])
  expect(out).toContain('[Pod]')
  expect(out).not.toContain('"added"')
})

test('a directory with only policies is checked against the workloads of its sibling directories', async () => {
  const web = object('apps/v1', 'Deployment', 'web', `{${pods('web', 'ports: []')}}`)
  const rule = policy('web', '{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: wbe}}}]}]}')
  const tree = writeTree({ 'stable/web.yaml': web, 'canary/web.yaml': web, 'policies/web.yaml': rule })
  expect(problems(await check('--from', tree))).toEqual(['error policy.peer-matches-nothing'])
})

test.each([
  ['app: db', 'app: postgres', ['warning change.not-verified']],
  ['targetPort: sql', 'targetPort: db', ['warning change.not-verified']],
  ['app: db, role: primary', 'app: db', []],
])(
  'for a Service whose pods are not in the input, changing "%s" to "%s" gives the expected findings',
  async (from, to, expected) => {
    const text = object(
      'v1',
      'Service',
      'db',
      '{selector: {app: db, role: primary}, ports: [{port: 5432, targetPort: sql}]}',
    )
    const [base, tree] = [writeTree({ 'a.yaml': text }), writeTree({ 'a.yaml': text.replace(from, to) })]
    expect(problems(await check('--from', tree, '--base', base))).toEqual(expected)
  },
)

test('a policy that allows egress only to the API server is not reported as blocking DNS', async () => {
  const controller = object('apps/v1', 'Deployment', 'controller', `{${pods('controller', 'ports: []')}}`)
  const rule = policy('api', '{podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 6443}]}]}')
  expect(problems(await check('--from', writeTree({ 'a.yaml': controller + rule })))).toEqual([])
})

test('a single file with a policy and no pods is not a problem', async () => {
  const rule = policy('web', `{podSelector: {matchLabels: {app: store}}, ingress: [{${webPeer}}]}`)
  expect(problems(await check('--from', join(writeTree({ 'a.yaml': rule }), 'a.yaml')))).toEqual([])
})
