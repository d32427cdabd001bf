/** References between objects that an edit can break, and the severity of each break in new and in changed objects. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { CheckResult } from '#diagnosis/checks/check-cluster'
import { addressesInText } from '#objects/model/declared-address'
import { runWords } from '../support/run-words'

type Files = Readonly<Record<string, string>>

function writeTree(files: Files | string): string {
  const directory = mkdtempSync(join(tmpdir(), 'references-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, '.git'))
  for (const [name, text] of Object.entries(typeof files === 'string' ? { 'all.yaml': files } : files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true })
    writeFileSync(join(directory, name), text)
  }
  return directory
}

async function check(files: Files | string, base: Files | string = {}): Promise<CheckResult> {
  const flags = ['--base', writeTree(base)]
  return JSON.parse((await runWords(['check', '--from', writeTree(files), ...flags, '-o', 'json'])).out)
}

const problems = ({ findings }: CheckResult): string =>
  findings.flatMap(({ severity, code }) => (severity === 'info' ? [] : `${severity} ${code}`)).join(', ')
const object = (apiVersion: string, kind: string, name: string, spec: string, meta = ''): string =>
  `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: ${name}, namespace: shop${meta}}\n${kind === 'ConfigMap' ? 'data' : 'spec'}: ${spec}\n`
const workload = (app: string, container: string, pod = '', kind = 'Deployment', spec = ''): string =>
  object(
    'apps/v1',
    kind,
    app,
    `{${spec}selector: {matchLabels: {app: ${app}}}, template: {metadata: {labels: {app: ${app}, track: stable}}, spec: {${pod}containers: [{name: main, ${container}}]}}}`,
  )
const service = (name: string, ports: string, spec = `selector: {app: ${name}}`): string =>
  object('v1', 'Service', name, `{${spec}, ports: [${ports}]}`, `, labels: {tier: ${name}}`)
const policy = (name: string, spec: string): string => object('networking.k8s.io/v1', 'NetworkPolicy', name, spec)
const istio = (kind: string, name: string, spec: string): string => object('networking.istio.io/v1', kind, name, spec)

const web =
  workload('web', 'ports: [{name: http, containerPort: 8080}], readinessProbe: {httpGet: {port: http}}') +
  service('web', '{name: site, port: 80, targetPort: 8080}')
const client = (container: string, pod = ''): string => workload('client', container, pod)
const variables = object('v1', 'ConfigMap', 'settings', '{WEB_HOSTNAME: web, WEB_PORT: "80", host: web, port: "80"}')
const fromKey = (name: string, key: string): string =>
  `{name: ${name}, valueFrom: {configMapKeyRef: {name: settings, key: ${key}}}}`
const mounted = (text: string): string =>
  client('ports: []', 'volumes: [{name: files, configMap: {name: files}}], ') +
  object('v1', 'ConfigMap', 'files', JSON.stringify({ 'app.conf': text }))

const extras = {
  nothing: '',
  ServiceMonitor: object(
    'monitoring.coreos.com/v1',
    'ServiceMonitor',
    'scrape',
    '{selector: {matchLabels: {tier: "web"}}, endpoints: [{port: site}]}',
  ),
  PodMonitor: object(
    'monitoring.coreos.com/v1',
    'PodMonitor',
    'scrape',
    '{selector: {matchLabels: {app: web}}, podMetricsEndpoints: [{port: "http"}]}',
  ),
  Istio:
    istio('Gateway', 'edge', '{servers: [{hosts: ["*/*.example.com"]}]}') +
    istio('DestinationRule', 'web', '{host: web, subsets: [{name: old, labels: {track: "stable"}}]}') +
    istio(
      'VirtualService',
      'web',
      '{hosts: [shop.example.com], gateways: [edge, mesh], http: [{route: [{destination: {host: web.shop.svc.cluster.local, subset: old, port: {number: 80}}}]}]}',
    ),
  HTTPRoute:
    object(
      'gateway.networking.k8s.io/v1',
      'Gateway',
      'edge',
      '{listeners: [{name: http, hostname: "*.example.com", allowedRoutes: {namespaces: {from: All}}}]}',
    ).replace('shop', 'infra') +
    object(
      'gateway.networking.k8s.io/v1',
      'HTTPRoute',
      'web',
      '{hostnames: [shop.example.com], parentRefs: [{namespace: infra, name: edge}], rules: [{backendRefs: [{name: web, port: 80}]}]}',
    ),
  IngressRoute: object(
    'traefik.io/v1alpha1',
    'IngressRoute',
    'web',
    '{routes: [{services: [{name: web, port: site}, {name: api@internal}, {name: split, kind: TraefikService}]}]}',
  ),
  HTTPProxy: object('projectcontour.io/v1', 'HTTPProxy', 'web', '{routes: [{services: [{name: "web", port: 80}]}]}'),
  Route: object('route.openshift.io/v1', 'Route', 'web', '{to: {kind: Service, name: web}, port: {targetPort: 8080 }}'),
  envFrom: variables + client('envFrom: [{configMapRef: {name: settings}}]'),
  configMapKeyRef: variables + client(`env: [${fromKey('API_HOST', 'host')}, ${fromKey('API_PORT', 'port')}]`),
  flags: client('args: [--web-host=web, --web-port, "80"]', 'dnsPolicy: ClusterFirst, '),
  expansion: client('env: [{name: P, value: "80"}, {name: URL, value: "http://web:$(P)/"}]'),
  script: client('command: [sh, -c, "until curl http://web:80/ready; do sleep 1; done"]'),
  proxy: mounted('location / {\n  proxy_pass http://web:80;\n}'),
  file: mounted('backend = "http://web:80/api"'),
  peers:
    workload(
      'store',
      'ports: [{containerPort: 7000}], args: [--join=store-0.peers:7000]',
      '',
      'StatefulSet',
      'serviceName: peers, ',
    ) + service('peers', '{port: 7000}', 'clusterIP: None, selector: {app: store}'),
  api: workload('api', 'ports: [{containerPort: 8080}]') + service('api', '{port: 8080}'),
}

test.each(Object.entries(extras))('the unchanged objects with %s have no problems', async (_name, text) => {
  expect(problems(await check(web + text))).toBe('')
})

const portMissing = 'check.dependency-port-missing'

test.each<[keyof typeof extras, string, string, string, string]>([
  ['ServiceMonitor', 'name: site', 'name: www', 'error', 'check.monitor-port-missing'],
  ['ServiceMonitor', 'tier: "web"', 'tier: wbe', 'error', 'check.monitor-selects-nothing'],
  ['ServiceMonitor', 'tier: web', 'tier: front', 'info', 'check.monitor-selects-nothing'],
  ['ServiceMonitor', 'scrape, namespace: shop', 'scrape, namespace: ops', 'warning', 'check.monitor-selects-nothing'],
  ['PodMonitor', 'port: "http"', 'port: site', 'error', 'check.monitor-port-missing'],
  ['Istio', 'number: 80', 'number: 8080', 'error', 'route.port-missing'],
  ['Istio', 'host: web.shop', 'host: wbe.shop', 'error', 'route.backend-missing'],
  ['Istio', 'subset: old', 'subset: new', 'error', 'check.subset-missing'],
  ['Istio', 'track: "stable"', 'track: canary', 'warning', 'check.subset-empty'],
  ['Istio', '[edge,', '[egde,', 'error', 'check.gateway-missing'],
  ['Istio', '{name: edge,', '{name: public,', 'info', 'check.gateway-missing'],
  ['Istio', 'shop.example.com', 'shop.example.org', 'error', 'check.route-not-accepted'],
  ['HTTPRoute', 'from: All', 'from: Same', 'error', 'check.route-not-accepted'],
  ['HTTPRoute', 'shop.example.com', 'example.com', 'error', 'check.route-not-accepted'],
  ['HTTPRoute', '{name: edge,', '{name: public,', 'info', 'check.gateway-missing'],
  ['IngressRoute', 'name: site', 'name: www', 'error', 'route.port-missing'],
  ['HTTPProxy', 'name: "web"', 'name: web-svc', 'error', 'route.backend-missing'],
  ['Route', 'targetPort: 8080 ', 'targetPort: 80', 'error', 'route.port-missing'],
  ['envFrom', 'WEB_PORT: "80"', 'WEB_PORT: "81"', 'error', portMissing],
  ['configMapKeyRef', 'port: "80"', 'port: "81"', 'error', portMissing],
  ['flags', '"80"', '"8080"', 'error', portMissing],
  ['flags', 'dnsPolicy: ClusterFirst', 'hostNetwork: true', 'error', 'check.dependency-unresolved'],
  ['flags', '{selector: {app: web}', '{clusterIP: None, selector: {app: web}', 'error', portMissing],
  ['expansion', '"80"', '"8080"', 'error', portMissing],
  ['script', 'web:80/', 'web:8080/', 'warning', portMissing],
  ['proxy', 'web:80;', 'web:8080;', 'error', portMissing],
  ['proxy', '//web:', '//wbe:', 'error', 'check.dependency-missing'],
  ['file', 'port: 80,', 'port: 81,', 'warning', portMissing],
  ['peers', 'serviceName: peers', 'serviceName: web', 'error', 'check.dependency-unresolved'],
  ['api', '{selector: {app: api}', '{selector: {app: web}', 'warning', 'check.wrong-workload'],
  ['nothing', 'name: http', 'name: main', 'error', 'check.probe-port-undeclared'],
  ['nothing', 'port: http', 'port: 80', 'warning', 'check.probe-port-undeclared'],
  ['nothing', 'port: http', 'port: 9000', 'info', 'check.probe-port-undeclared'],
  [
    'nothing',
    'readinessProbe',
    'args: [--listen=127.0.0.1:8080], readinessProbe',
    'warning',
    'check.listen-port-differs',
  ],
])(
  'with %s, changing %s to %s has severity %s in new objects, and is one error as a change',
  async (extra, from, to, severity, code) => {
    const base = web + extras[extra]
    expect(base).toContain(from)
    const changed = base.replace(from, to)
    expect((await check(changed)).findings).toContainEqual(expect.objectContaining({ severity, code }))
    expect(problems(await check(changed, base))).toBe(`error ${code}`)
    expect(problems(await check(changed, changed))).toBe('')
  },
)

const renamed = (text: string): string =>
  text.replace('Service\nmetadata: {name: web,', 'Service\nmetadata: {name: front,')
const removal = 'change.service-port-removed'

test.each([
  ['is renamed and no client changes', web, renamed(web), `warning ${removal}`],
  ['gets another port and no client changes', web, web.replace('port: 80,', 'port: 81,'), `warning ${removal}`],
  ['moves away from its pods', web, web.replace('shop, labels', 'default, labels'), `error ${removal}`],
  ['is no longer headless', extras.peers, extras.peers.replace('clusterIP: None, ', ''), `error ${removal}`],
  ['is deleted with its pods', web + extras.api, web, `warning ${removal}`],
  ['is renamed and its client follows', web + extras.flags, renamed(web) + extras.flags.replace('=web', '=front'), ''],
  [
    'is renamed and its client does not follow',
    web + extras.flags,
    renamed(web) + extras.flags,
    'error check.dependency-missing',
  ],
  [
    'has its workload scaled to zero',
    web,
    web.replace('{selector: {match', '{replicas: 0, selector: {match'),
    'warning check.not-verified',
  ],
])('a Service that %s gives at most one problem', async (_title, base, changed, expected) => {
  expect(problems(await check(changed, base))).toBe(expected)
})

test('a route in a unit without Services is compared with the Services of the other units', async () => {
  const tree = (routes: string): Files => ({ 'a/web.yaml': web, 'b/web.yaml': web, 'edge/x/routes.yaml': routes })
  const wrong = extras.Istio.replace('number: 80', 'number: 8080')
  expect(problems(await check(tree(extras.Istio)))).toBe('')
  expect(problems(await check(tree(wrong)))).toBe('warning route.port-missing')
  expect(problems(await check(tree(wrong), tree(extras.Istio)))).toBe('error route.port-missing')
})

test('env overrides an address from envFrom', async () => {
  const text = extras.envFrom
    .replace('"80"', '"81"')
    .replace('envFrom', 'env: [{name: WEB_PORT, value: "80"}], envFrom')
  expect(problems(await check(web + text))).toBe('')
})

test.each([
  ['upstream app { server web:80; }\nproxy_pass http://app;', ['web:80 in a']],
  ['# proxy_pass http://old:80;', []],
  ['image: redis:70', []],
  ['url: postgres://user:secret@db/shop', ['db in a']],
  ['listen: "localhost:8080"', []],
])('the text %j has the addresses %j', (text, expected) => {
  expect(addressesInText('a', text).flatMap(({ setting, needs }) => (needs ? [] : setting))).toEqual(expected)
})

const denyAll = policy('deny', '{podSelector: {}}')

test.each([
  ['its subject', '{podSelector: {matchLabels: {app: wbe}}, ingress: [{}]}', 'policy.selects-nothing'],
  [
    'a peer',
    '{podSelector: {matchLabels: {app: web}}, ingress: [{from: [{podSelector: {matchLabels: {app: cleint}}}]}]}',
    'policy.peer-matches-nothing',
  ],
])('a policy with a typo in %s gives one finding for all denials', async (_title, spec, code) => {
  expect(problems(await check(web + extras.flags + denyAll + policy('allow', spec)))).toBe(`error ${code}`)
})

test.each([
  ['metrics', '', ''],
  ['metrics', workload('prometheus', 'ports: []'), ''],
  ['site', '', 'warning explain.policy-denies-all'],
])('a denied port named %s is a warning unless only a scraper needs it (%#)', async (name, more, expected) => {
  expect(problems(await check(web.replace('site', name) + client('ports: []') + denyAll + more))).toBe(expected)
})

test.each([
  ['ports: []', ''],
  [
    'env: [{name: URL, value: "postgres://db.example.com"}]',
    'error check.dependency-blocked, warning policy.isolates-by-accident',
  ],
  ['env: [{name: URL, value: "https://pay.example.com"}]', 'warning policy.isolates-by-accident'],
])('Egress in policyTypes without rules, for a container with %s, gives %j', async (container, expected) => {
  const rule = policy('client', '{podSelector: {}, policyTypes: [Ingress, Egress], ingress: [{}]}')
  expect(problems(await check(client(container) + rule))).toBe(expected)
})

test('a webhook may name the namespace into which manifests without one are installed', async () => {
  const hook = `---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks: [{rules: [{operations: [CREATE], resources: [pods]}], clientConfig: {service: {namespace: mesh, name: web, port: 80}}}]
`
  expect(problems(await check(web.replaceAll(', namespace: shop', '') + hook))).toBe('')
  expect(problems(await check(web + hook))).toBe('warning platform.api-backend-unreachable')
})

test.each([
  ['targetPort: 8080', 'targetPort: 81'],
  ['targetPort: 8080', 'targetPort: other'],
  ['{selector: {app: web}', '{selector: {app: wbe}'],
  ['---', `${policy('out', '{podSelector: {}, egress: [{ports: [{port: 443}]}]}')}---`],
])('findings name no generated pod or cluster IP after %s changes (%#)', async (from, to) => {
  const found = (await check(web.replace(from, to))).findings.filter(({ severity }) => severity !== 'info')
  expect(found).not.toEqual([])
  expect(JSON.stringify(found)).not.toMatch(/web-\w{10}-\w{5}|\b10\.\d+\.\d+\.\d+/)
})

const flux = (kind: string, name: string, spec: string): string =>
  object(
    `${kind === 'HelmRelease' ? 'helm' : kind === 'Kustomization' ? 'kustomize' : 'source'}.toolkit.fluxcd.io/v1`,
    kind,
    name,
    spec,
  )

test('a Kustomization follows an ArtifactGenerator into the repository', async () => {
  const copy = '{from: "@git/apps/live/**", to: "@artifact/live/"}'
  const entry =
    object(
      'source.extensions.fluxcd.io/v1beta1',
      'ArtifactGenerator',
      'split',
      `{artifacts: [{name: apps, copy: [${copy}]}]}`,
    ) +
    flux(
      'Kustomization',
      'apps',
      '{sourceRef: {kind: ExternalArtifact, name: apps}, path: ./live, targetNamespace: live}',
    )
  const result = await check({ 'entry.yaml': entry, 'apps/live/web.yaml': web.replace('name: http', 'name: main') })
  expect(result.units?.skipped).toEqual([])
  expect(result.findings[0]?.object?.namespace).toBe('live')
})

test.each([
  [
    'OCIRepository',
    '{url: "oci://registry.invalid/charts/wiki", ref: {tag: 1.2.3}}',
    'helm pull oci://registry.invalid/charts/wiki --version 1.2.3',
  ],
  [
    'HelmRepository',
    '{url: "https://charts.invalid"}',
    "helm pull wiki --repo https://charts.invalid --version '>=1.0'",
  ],
  ['HelmRepository', '{url: "https://charts.invalid/$(id)"}', undefined],
])('a release from the %s %s lists the command that pulls its chart', async (kind, source, pull) => {
  const reference = `{kind: ${kind}, name: charts}`
  const spec =
    kind === 'OCIRepository'
      ? `{chartRef: ${reference}}`
      : `{chart: {spec: {chart: wiki, version: ">=1.0", sourceRef: ${reference}}}}`
  const { units } = await check(flux(kind, 'charts', source) + flux('HelmRelease', 'wiki', spec))
  expect(units?.skipped.map((one) => one.pull)).toEqual([pull])
})

test('a --charts directory that does not exist is an input error', async () => {
  const tree = writeTree(web)
  const { code, err } = await runWords(['check', '--from', tree, '--charts', join(tree, 'none')])
  expect([code, err]).toEqual([2, expect.stringContaining('--charts')])
})

test('a subset from either of two files that define a DestinationRule is accepted', async () => {
  const other = istio('DestinationRule', 'web', '{host: web, subsets: [{name: next}]}')
  expect(problems(await check({ 'a.yaml': web + extras.Istio, 'b.yaml': other }))).toBe('')
})

const database = workload('db', 'ports: [{containerPort: 5432}]')
const dbService = service('db', '{port: 5432}')
const dbClient = (address: string): string => client(`env: [{name: DB_ADDR, value: "${address}"}]`)
const headless = service('web', '{port: 9999}', 'clusterIP: None, selector: {app: web}')
const server = workload('web', 'ports: [{name: http, containerPort: 8080}], readinessProbe: {httpGet: {port: http}}')
const role = (verb: string): string =>
  `---\n{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: hub, namespace: shop}, rules: [{resources: [pods], verbs: [${verb}]}]}\n`
const isolated = (app: string): string => policy('isolated', `{podSelector: {matchLabels: {app: ${app}}}}`)
const allowPorts = policy(
  'web',
  '{podSelector: {matchLabels: {app: web}}, ingress: [{ports: [{port: http}, {port: tls}]}]}',
)

test.each([
  ['a database without a Service', web + database, 'warning check.service-missing'],
  ['a database with a Service', web + database + dbService, ''],
  ['a database in a unit without Services', database, ''],
  ['a database sidecar', web + workload('app', 'ports: [{containerPort: 5432}]}, {name: other'), ''],
  ['a placeholder port of a headless Service', server + headless + dbClient('web:8080'), ''],
  [
    'a used, undeclared port of a headless Service',
    server + headless + dbClient('web:9999'),
    'error explain.target-port-undeclared',
  ],
  ['a policy for pods that a Role can create', web + isolated('notebook') + role('create'), ''],
  [
    'a policy for pods that no Role can create',
    web + isolated('notebook') + role('get'),
    'warning policy.selects-nothing',
  ],
  ['a misspelled policy beside such a Role', web + isolated('wbe') + role('create'), 'warning policy.selects-nothing'],
  ['an unused port name in a policy that covers every port', web + allowPorts, ''],
  [
    'an unused port name in a policy that misses a port',
    web.replace('8080}]', '8080}, {name: https, containerPort: 8443}]') + allowPorts,
    'warning policy.no-such-port',
  ],
  ['a duplicate key in a container', web.replace('name: main', 'image: a, image: b, name: main'), ''],
  [
    'a duplicate network field',
    web.replace('ports: [{name: site', 'ports: [], ports: [{name: site'),
    'warning manifest.duplicate-key',
  ],
])('the severity of %s follows from the evidence', async (_title, manifests, expected) => {
  const result = await check(manifests)
  expect(problems(result)).toBe(expected)
  expect(result.checked.pods).toBeGreaterThan(0)
})

test('a deleted database Service is one warning with a base', async () => {
  expect(problems(await check(web + database, web + database + dbService))).toBe('warning change.service-port-removed')
})

test('a Flux variable in a port field becomes a number', async () => {
  const result = await check({
    'flux.yaml': object(
      'kustomize.toolkit.fluxcd.io/v1',
      'Kustomization',
      'web',
      '{path: web, postBuild: {substitute: {PORT: "8080"}}}',
    ),
    'web/app.yaml': web.replaceAll('8080', `"\${PORT}"`),
  })
  expect(result).toMatchObject({ status: 'ok', summary: { warnings: 0 }, checked: { services: 1 } })
})

test('a workload with a variable in a port is not checked, and can supply the pods of its Service', async () => {
  const result = await check(web.replace('containerPort: 8080', `containerPort: "\${PORT}"`))
  expect(problems(result)).toBe('')
  expect(result.findings.map(({ code }) => code)).toContain('source.unresolved-variable')
})

test('a workload with a variable in replicas is checked', async () => {
  const result = await check(web.replace('spec: {selector', `spec: {replicas: "\${REPLICAS}", selector`))
  expect(result).toMatchObject({ status: 'ok', summary: { warnings: 0 }, checked: { pods: 1 } })
})

test('a template that is not valid YAML is reported as not checked', async () => {
  const { findings } = await check({ 'web.yaml': web, 'db.yaml': `${database}{{- end }}\n` })
  expect(findings.filter(({ code }) => code === 'source.unresolved-variable')).toMatchObject([
    { severity: 'info', origin: { file: expect.stringContaining('db.yaml') } },
  ])
})

test.each([
  [
    'HelmRelease',
    'helm.toolkit.fluxcd.io/v2',
    '{chart: {spec: {chart: cache, sourceRef: {kind: HelmRepository}, valuesFiles: [large.yaml]}}}',
  ],
  ['Application', 'argoproj.io/v1alpha1', '{source: {chart: cache, helm: {valueFiles: [large.yaml]}}}'],
])('the value file of a remote chart in a %s is not read from the repository', async (kind, apiVersion, spec) => {
  const tree = writeTree({ 'release.yaml': object(apiVersion, kind, 'cache', spec), 'large.yaml': 'size: 3' })
  const { out } = await runWords(['check', '--from', tree, '--charts', writeTree({}), '-o', 'json'])
  expect(JSON.parse(out).units.skipped).toMatchObject([
    { reason: expect.stringContaining('large.yaml is inside its chart') },
  ])
})

test('the summary gives the reason if an unsupported policy makes the result unknown', async () => {
  const tree = writeTree(web + object('crd.antrea.io/v1beta1', 'NetworkPolicy', 'deny', '{}'))
  const { out } = await runWords(['check', '--from', tree])
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(/^UNKNOWN No problems in .*; some objects cannot be evaluated/)
})

test('each duplicate key is reported at its line, and its last value is used', async () => {
  const { findings } = await check(
    `${server}---\napiVersion: v1\nkind: Service\nmetadata: {name: web, namespace: shop}\nspec:\n  selector: {app: wbe}\n  selector: {app: web}\n  ports: []\n  ports: [{port: 8080}]\n`,
  )
  expect(
    findings.filter(({ severity }) => severity !== 'info').map(({ code, origin }) => `${code} ${origin?.line}`),
  ).toEqual(['manifest.duplicate-key 12', 'manifest.duplicate-key 14'])
})

const canary = (spec: string): string => object('flagger.app/v1beta1', 'Canary', 'rollout', spec)
const alias = (host: string): string => object('v1', 'Service', 'alias', `{type: ExternalName, externalName: ${host}}`)
const annotated = (ports: string): string =>
  server.replace('track: stable}', `track: stable}, annotations: {proxy.example.com/ports: "${ports}"}`)
const podMonitor = (port: string): string => extras.PodMonitor.replace('"http"', port)
const proxied = service('web', '{port: 80, targetPort: proxy}')

test.each([
  ['a Service that a Canary creates', server + dbClient('web:80') + canary('{targetRef: {name: web}}'), ''],
  [
    'the primary Service of a Canary',
    web + workload('web-primary', 'ports: []') + dbClient('web-primary:80') + canary('{targetRef: {name: web}}'),
    '',
  ],
  [
    'a Service that a Canary creates under another name',
    server + dbClient('web:80') + canary('{targetRef: {name: web}, service: {name: site}}'),
    'error check.dependency-missing',
  ],
  ['an alias of a Service in an absent namespace', web + alias('charts.metrics.svc.cluster.local'), ''],
  ['a misspelled alias', web + alias('wbe.shop.svc.cluster.local'), 'error explain.external-name-unknown'],
  ['an alias without svc', web + alias('web.shop.cluster.local'), 'error explain.external-name-unknown'],
  ['a port name from an annotation', annotated('admin:9901,proxy:8443') + proxied + podMonitor('admin'), ''],
  ['a port name that the annotation lacks', annotated('admin:9901') + proxied, 'error explain.target-port-in-no-pod'],
  ['a monitor of the Istio sidecar', web + podMonitor('http-envoy-prom'), ''],
])(
  'an object that can come from outside the repository is an error only with evidence: %s',
  async (_title, text, expected) => {
    expect(problems(await check(text))).toBe(expected)
  },
)

test('an alias whose target is deleted is an error with a base', async () => {
  const kept = web + alias('db.shop.svc.cluster.local')
  expect(problems(await check(kept, kept + database + dbService))).toContain('error explain.external-name-unknown')
})

const twoPorts = workload('web', 'ports: [{containerPort: 8080}, {containerPort: 8081}]')
const extraPort = service('web', '{name: a, port: 8080}, {name: b, port: 8081}, {name: c, port: 8443}')

test.each([
  ['nothing uses it', twoPorts + extraPort, ''],
  ['an address uses it', twoPorts + extraPort + dbClient('web:8443'), 'warning explain.target-port-undeclared'],
  [
    'a container port has no Service port',
    twoPorts.replace('8081}', '8081}, {containerPort: 9443}') + extraPort,
    'warning explain.target-port-undeclared',
  ],
])(
  'an undeclared third port of a Service is a note only if it is extra and unused: %s',
  async (_title, text, expected) => {
    expect(problems(await check(text))).toBe(expected)
  },
)

test('the broken documents of one file are one error', async () => {
  expect(problems(await check(`${web}---\na: [\n---\nb: [\n`))).toBe('error manifest.broken-document')
})
