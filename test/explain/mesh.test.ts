/** Verdicts for connections that a mesh handles. */
import { expect, test } from 'vitest'
import { analyzeDocuments, base, networkPolicy, object, pod } from '../support/query-objects'

const main = { name: 'main', image: 'app', ports: [{ containerPort: 8080 }] }
const proxies = { sidecar: 'istio-proxy', linkerd: 'linkerd-proxy' }
function member(key: string, ip: string, mode: string) {
  const { metadata, ...rest } = pod(key, ip, {
    containers: [main, ...(mode in proxies ? [{ name: proxies[mode], image: 'proxy' }] : [])],
  })
  return {
    ...rest,
    metadata: { ...metadata, annotations: mode === 'ambient' ? { 'ambient.istio.io/redirection': 'enabled' } : {} },
  }
}
const security = (kind: string, key: string, spec: object) => object('security.istio.io/v1', kind, key, { spec })
const strict = security('PeerAuthentication', 'istio-system/strict', { mtls: { mode: 'STRICT' } })
const authorize = (spec: object) => security('AuthorizationPolicy', 'shop/authz', spec)
const tls = (mode: string) =>
  object('networking.istio.io/v1', 'DestinationRule', 'shop/tls', {
    spec: { host: 'backend', trafficPolicy: { tls: { mode } } },
  })
const onlyPort = (port: number) => networkPolicy('shop/port', { podSelector: {}, ingress: [{ ports: [{ port }] }] })
const fromShop = { from: [{ source: { namespaces: ['shop'] } }] }
const admin = authorize({ action: 'DENY', rules: [{ to: [{ operation: { paths: ['/admin*'] } }] }] })
const registryOnly = object('v1', 'ConfigMap', 'istio-system/istio', {
  data: { mesh: 'outboundTrafficPolicy: {mode: REGISTRY_ONLY}' },
})

function cluster(ends: string, extra: readonly object[]) {
  const [client = '', server = client] = ends.split(' ')
  const others = base.filter(({ kind }) => kind !== 'Pod')
  return analyzeDocuments([
    ...others,
    member('shop/web', '10.244.1.5', client),
    member('shop/api', '10.244.2.8', server),
    ...extra,
  ])
}

test.each([
  ['sidecar', [strict], 'allowed', undefined],
  ['none sidecar', [strict], 'denied', 'strict'],
  ['sidecar none', [strict], 'allowed', undefined],
  [
    'none sidecar',
    [
      strict,
      security('PeerAuthentication', 'shop/port', {
        selector: { matchLabels: { app: 'api' } },
        portLevelMtls: { 8080: { mode: 'PERMISSIVE' } },
      }),
    ],
    'allowed',
    undefined,
  ],
  ['sidecar none', [tls('ISTIO_MUTUAL')], 'denied', 'tls'],
  ['sidecar', [strict, tls('DISABLE')], 'denied', 'tls'],
  ['sidecar', [authorize({})], 'denied', 'authz'],
  ['sidecar', [authorize({ rules: [fromShop] })], 'allowed', undefined],
  ['none sidecar', [authorize({ rules: [fromShop] })], 'denied', 'authz'],
  ['sidecar', [authorize({ rules: [{ to: [{ operation: { ports: ['80'] } }] }] })], 'denied', 'authz'],
  ['sidecar', [admin], 'unknown', 'authz'],
  ['sidecar', [authorize({ action: 'CUSTOM', rules: [{}] })], 'unknown', 'authz'],
  ['sidecar', [onlyPort(8080)], 'allowed', undefined],
  ['ambient', [onlyPort(8080)], 'dropped', 'port'],
  ['ambient', [onlyPort(15008), strict], 'allowed', undefined],
  ['linkerd', [], 'allowed', undefined],
  [
    'linkerd',
    [object('policy.linkerd.io/v1beta3', 'Server', 'shop/server', { spec: { podSelector: {}, port: 8080 } })],
    'unknown',
    'server',
  ],
])('case %#, %s: path and evaluate agree', (ends, extra, kind, name) => {
  const analysis = cluster(ends, extra)
  const request = { source: 'shop/web', to: 'shop/svc/backend' }
  const { verdict } = analysis.path(request).request
  expect(verdict.kind).toBe(kind)
  if (name !== undefined) expect(JSON.stringify(verdict)).toContain(`"name":"${name}"`)
  expect(analysis.evaluate(request).allowed).toBe(kind === 'unknown' ? null : kind === 'allowed')
})

test.each([
  ['http://backend/admin/users', [admin], 'denied'],
  ['http://backend.shop.svc.cluster.local/', [admin], 'allowed'],
  ['https://api.example.com/', [], 'allowed'],
  ['https://api.example.com/', [registryOnly], 'denied'],
])('the URL %s decides', (to, extra, kind) => {
  expect(cluster('sidecar', extra).path({ source: 'shop/web', to }).request.verdict.kind).toBe(kind)
})

test.each([
  ['ambient', 15008, false],
  ['ambient', 9999, true],
  ['linkerd', 4143, false],
  ['none', 15008, true],
])('with %s and a rule for only port %i, check reports a Service that denies everyone: %s', (ends, port, isClosed) => {
  const { findings } = cluster(ends, [onlyPort(port)]).check()
  expect(findings.some(({ code }) => code === 'explain.policy-denies-all')).toBe(isClosed)
})

test('a mesh-wide STRICT policy leaves check quiet and complete', () => {
  expect(cluster('sidecar', [strict]).check()).toMatchObject({ status: 'ok' })
})
