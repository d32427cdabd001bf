import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { analyze } from '#query/analyze'
import {
  analyzeDocuments,
  app,
  base,
  flowsFrom,
  networkPolicy,
  object,
  pod,
  withBase,
  yamlOf,
} from '../../../test/support/query-objects'
import { ingress } from '../../../test/support/shop-objects'
import type { CheckResult } from './check-cluster'

const codes = ({ findings }: CheckResult) =>
  findings.filter(({ severity }) => severity !== 'info').map(({ code }) => code)
const files = (...documents: object[]) => [{ name: 'change.yaml', text: yamlOf(documents) }]
const service = (name: string, spec: object = {}) =>
  object('v1', 'Service', `shop/${name}`, {
    spec: { selector: { app: name }, ports: [{ port: 80, targetPort: 'http' }], ...spec },
  })
const deployment = (name: string, { port = 'http', replicas = 1, hostNetwork = false } = {}) =>
  object('apps/v1', 'Deployment', `shop/${name}`, {
    spec: {
      replicas,
      selector: app(name),
      template: {
        metadata: { labels: { app: name } },
        spec: { hostNetwork, containers: [{ name: 'main', ports: [{ name: port, containerPort: 8080 }] }] },
      },
    },
  })
const allow = (target: string, peer: object) =>
  networkPolicy(`shop/${target}`, { podSelector: app(target), ingress: [{ from: [peer] }] })
const sample = (name: string) =>
  readdirSync(`samples/${name}`).map((file) => ({ name: file, text: readFileSync(`samples/${name}/${file}`, 'utf8') }))

describe('check', () => {
  test('gives no warning for valid manifests with operator-managed, host-network and zero-replica workloads', () => {
    const result = analyzeDocuments([
      object('monitoring.coreos.com/v1', 'Prometheus', 'shop/metrics', { spec: { replicas: 2 } }),
      service('metrics'),
      allow('metrics', { podSelector: app('web') }),
      deployment('web'),
      service('web', { type: 'LoadBalancer', externalTrafficPolicy: 'Local' }),
      allow('web', { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'ingress' } } }),
      deployment('exporter', { hostNetwork: true }),
      service('exporter', { clusterIP: 'None' }),
      allow('exporter', { podSelector: app('metrics') }),
      deployment('idle', { replicas: 0 }),
      service('idle'),
      service('kubelet', { selector: {} }),
    ]).check({ failOn: 'warning' })
    expect(codes(result)).toEqual([])
    expect(result.status).toBe('ok')
  })

  test('does not report a Service that selects an Argo Rollout’s pods, but reports one that selects nothing', () => {
    const cluster = withBase([
      { ...deployment('cart'), apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' },
      service('cart'),
      service('typo'),
    ])
    expect(cluster.check().findings.filter(({ severity }) => severity === 'error')).toMatchObject([
      { object: { name: 'typo' } },
    ])
    expect(cluster.explain({ service: 'shop/cart' }).coverage.gaps).toEqual([])
  })

  test('reports a root cause as one finding, with its consequences as related findings', () => {
    const result = withBase([deployment('cart', { port: 'web' }), service('cart')]).check()
    expect(codes(result)).toEqual(['explain.target-port-in-no-pod'])
    expect(result.findings[0]?.related.map(({ code }) => code)).toContain('explain.no-endpoints')
  })

  test.each(['shop', 'policies', 'demo', 'cilium'])('finds every error that explain finds in samples/%s', (name) => {
    const cluster = analyze({ manifests: sample(name) })
    const found = cluster
      .check()
      .findings.flatMap((one) => [one, ...one.related])
      .map(({ message }) => message)
    const services = new Set(
      cluster.matrix({ services: true }).flatMap(({ dst }) => /^(.*)\[Service\]$/.exec(dst)?.[1] ?? []),
    )
    expect(services.size).toBeGreaterThan(0)
    const errors = [...services]
      .flatMap((key) => cluster.explain({ service: key }).findings)
      .filter(({ severity }) => severity === 'error')
    expect(found).toEqual(expect.arrayContaining(errors.map(({ message }) => message)))
  })

  test('finds a policy that blocks all clients or only some backends', () => {
    expect(codes(withBase([networkPolicy('shop/deny', { podSelector: {} })]).check())).toEqual([
      'explain.policy-denies-all',
    ])
    const canary = pod('shop/canary', '10.244.1.9')
    canary.metadata.labels = { app: 'api', track: 'canary' }
    const deny = networkPolicy('shop/deny', { podSelector: { matchLabels: { track: 'canary' } } })
    expect(codes(withBase([canary, deny]).check())).toEqual(['explain.policy-backends-differ'])
  })

  test('suppresses findings by an ignore pattern, an annotation or the namespace filter', () => {
    const broken = service('typo')
    const cluster = withBase([broken])
    expect(cluster.check({ ignore: ['explain.*=shop/other'] }).status).toBe('failed')
    expect(cluster.check({ ignore: ['explain.no-endpoints=shop/*'] })).toMatchObject({
      status: 'ok',
      summary: { suppressed: 1 },
    })
    expect(cluster.check({ namespace: 'ops' }).status).toBe('ok')
    expect(() => cluster.check({ namespace: 'opps' })).toThrow('namespace opps')
    expect(() => cluster.check({ ignore: ['no-endpoints'] })).toThrow('CODE')
    for (const typo of ['explain.no-endpoint', 'expalin.*=shop/typo'])
      expect(() => cluster.check({ ignore: [typo] })).toThrow('matches no finding code')
    expect(cluster.check({ ignore: ['route.port-missing'] }).status).toBe('failed')
    const metadata = { ...broken.metadata, annotations: { 'portolan.dev/ignore': 'policy.*, explain.no-endpoints' } }
    expect(codes(withBase([{ ...broken, metadata }]).check())).toEqual([])
  })

  test('an unsupported policy makes the result unknown', () => {
    expect(
      withBase([object('crd.antrea.io/v1beta1', 'NetworkPolicy', 'shop/x', { spec: { ingress: [{}] } })]).check()
        .status,
    ).toBe('unknown')
  })
})

describe('Ingress and Gateway API routes', () => {
  const ingress = (backend: object) =>
    object('networking.k8s.io/v1', 'Ingress', 'shop/front', { spec: { rules: [{ http: { paths: [{ backend }] } }] } })
  const valid = ingress({ service: { name: 'backend', port: { name: 'http' } } })
  const route = object('gateway.networking.k8s.io/v1', 'HTTPRoute', 'ops/front', {
    spec: { rules: [{ backendRefs: [{ name: 'backend', namespace: 'shop', port: 80 }] }] },
  })
  const grant = (kind: string) =>
    object('gateway.networking.k8s.io/v1beta1', 'ReferenceGrant', 'shop/ops', {
      spec: {
        from: [{ group: 'gateway.networking.k8s.io', kind, namespace: 'ops' }],
        to: [{ group: '', kind: 'Service' }],
      },
    })

  test.each([
    [[], [valid]],
    [[], [ingress({ service: { name: 'redirect', port: { name: 'use-annotation' } } })]],
    [[], [route, grant('HTTPRoute')]],
    [['route.port-missing'], [ingress({ service: { name: 'backend', port: { number: 8080 } } })]],
    [['route.port-missing'], [ingress({ serviceName: 'backend', servicePort: 'https' })]],
    [['route.reference-not-permitted'], [route, grant('GRPCRoute')]],
  ])('check and explain both give the findings %j for route %#', (expected, objects) => {
    const cluster = withBase(objects)
    expect(codes(cluster.check())).toEqual(expected)
    expect(cluster.explain({ service: 'shop/backend' }).findings.map(({ code }) => code)).toEqual(expected)
  })

  test('reports a missing backend', () => {
    expect(codes(withBase([ingress({ service: { name: 'gone', port: { number: 80 } } })]).check())).toEqual([
      'route.backend-missing',
    ])
  })

  test.each([
    ['TCP 8080', allow('api', { namespaceSelector: {} })],
    ['unknown TCP 8080', allow('api', { podSelector: app('web') })],
    [undefined, networkPolicy('shop/deny', { podSelector: {} })],
  ])('the matrix shows the connection from an Ingress to its backend as "%s"', (conn, policy) => {
    expect(
      withBase([valid, policy])
        .matrix({ ingress: true })
        .find(({ src }) => src === 'shop/front[Ingress]')?.conn,
    ).toBe(conn)
  })
})

describe('check with a change', () => {
  test.each(['shop', 'policies', 'demo', 'cilium'])('applying samples/%s to itself changes nothing', (name) => {
    const result = analyze({ manifests: sample(name) }).check({ apply: sample(name) })
    expect(codes(result)).toEqual([])
    expect(result.change).toMatchObject({ resolved: [], connections: [] })
  })

  test('catches a renamed container port without modifying the cluster', () => {
    const cluster = withBase([deployment('cart'), service('cart')])
    expect(codes(cluster.check({ apply: files(deployment('cart', { port: 'web' })) }))).toEqual([
      'explain.target-port-in-no-pod',
    ])
    expect(codes(cluster.check())).toEqual([])
  })

  test('a pod label change that closes a connection is reported even when recorded flows are given', () => {
    const client = pod('shop/web', '10.244.1.5')
    client.metadata.labels = { app: 'renamed' }
    const result = withBase([allow('api', { podSelector: app('web') })]).check({
      apply: files(client),
      flows: flowsFrom('shop/web'),
    })
    expect(codes(result)).toContain('change.connection-closed')
  })

  test('a policy that blocks DNS is an error even if no DNS flow was recorded', () => {
    const dns = object('v1', 'Pod', 'kube-system/coredns', {
      spec: { containers: [{ name: 'dns', ports: [{ containerPort: 53, protocol: 'UDP' }] }] },
      status: { phase: 'Running', podIP: '10.244.1.53' },
    })
    Object.assign(dns.metadata, { labels: { 'k8s-app': 'kube-dns' } })
    const deny = object('networking.k8s.io/v1', 'NetworkPolicy', 'kube-system/deny', { spec: { podSelector: {} } })
    const { findings } = withBase([dns]).check({ apply: files(deny), flows: flowsFrom('shop/web') })
    expect(findings).toContainEqual(expect.objectContaining({ code: 'change.connection-closed', severity: 'error' }))
  })

  test('a renamed container port is one finding, however many Services use it', () => {
    const cluster = withBase([
      deployment('cart'),
      service('cart'),
      service('alias', { selector: { app: 'cart' } }),
      deployment('pay'),
      service('pay'),
    ])
    const result = cluster.check({
      apply: files(deployment('cart', { port: 'web' }), deployment('pay', { port: 'web' })),
    })
    expect(result.summary.errors).toBe(2)
    expect(result.findings[0]?.related.map(({ object }) => object?.name)).toContain('cart')
  })

  const allPods = allow('api', { namespaceSelector: {} })
  const podsAnd = (rule: object) =>
    networkPolicy('shop/api', { podSelector: app('api'), ingress: [{ from: [{ namespaceSelector: {} }] }, rule] })
  const block = (cidr: string) => podsAnd({ from: [{ ipBlock: { cidr } }] })

  test.each([{ type: 'NodePort' }, { type: 'LoadBalancer' }, { externalIPs: ['198.51.100.1'] }])(
    'warns if a policy cuts off the external clients of a Service with the spec %j',
    (spec) => {
      const check = (after: object, ...before: object[]) =>
        withBase([service('api', spec), ...before]).check({ apply: files(after) })
      expect(check(allPods).findings[0]).toMatchObject({
        code: 'change.connection-closed',
        object: { kind: 'NetworkPolicy' },
        message: expect.stringContaining('external clients of Service shop/api'),
      })
      expect(codes(check(podsAnd({ ports: [{ port: 8080 }] })))).toEqual([])
      expect(codes(check(block('192.0.2.0/25'), block('192.0.2.0/24')))).toEqual(['change.connection-closed'])
      expect(codes(check(block('192.0.2.0/24'), block('192.0.2.0/25')))).toEqual([])
    },
  )

  test.each([
    ['node-a', '192.168.7.11'],
    ['node-b', '192.168.7.12'],
  ])('a host-network pod on %s neither causes nor hides a finding', (nodeName, ip) => {
    const agent = pod('ops/agent', ip, { hostNetwork: true, nodeName })
    const replica = pod('shop/replica', '10.244.1.9')
    replica.metadata.labels = { app: 'api' }
    expect(codes(withBase([agent, replica]).check({ apply: files(allPods) }))).toEqual([])
    expect(codes(withBase([agent, networkPolicy('shop/deny', { podSelector: {} })]).check())).toEqual([
      'explain.policy-denies-all',
    ])
    expect(codes(withBase([agent, replica, block('192.168.7.0/24')]).check({ apply: files(allPods) }))).toEqual([
      'change.connection-closed',
    ])
  })

  test('the warning about a closed connection stays if the recorded flows cover only other workloads', () => {
    const result = withBase([]).check({
      apply: files(allow('web', { podSelector: app('api') })),
      flows: flowsFrom('shop/web'),
    })
    expect(codes(result)).toEqual(['change.connection-closed'])
    expect(result.findings[0]?.message).toContain('no flows to Pod shop/web are recorded')
  })

  test('denying egress is not a warning for a workload that has only incoming flows', () => {
    const apply = files(networkPolicy('shop/api', { podSelector: app('api'), policyTypes: ['Egress'] }))
    const cluster = withBase([])
    expect(cluster.check({ apply }).findings[0]?.hint).toContain('allow egress to the destinations')
    expect(codes(cluster.check({ apply, flows: flowsFrom('shop/web') }))).toEqual([])
  })

  test('policies that keep every declared dependency close the other connections in one finding', () => {
    const shop = deployment('shop')
    const env = ['cart', 'pay'].map((name) => ({ name: `${name.toUpperCase()}_ADDR`, value: `${name}:80` }))
    shop.spec.template.spec.containers[0].env = env
    const cluster = analyzeDocuments([shop, ...['cart', 'pay'].flatMap((name) => [deployment(name), service(name)])])
    const check = (payClient: string) =>
      cluster.check({
        apply: files(allow('cart', { podSelector: app('shop') }), allow('pay', { podSelector: app(payClient) })),
      })
    expect(check('shop').findings.filter(({ severity }) => severity !== 'info')).toMatchObject([
      { hint: expect.stringContaining('no declared dependency is denied'), related: [{ object: { name: 'pay' } }] },
    ])
    expect(codes(check('cart'))).toContain('check.dependency-blocked')
    expect(JSON.stringify(check('cart'))).not.toContain('no declared dependency is denied')
  })

  test('lists resolved problems and does not fail on existing ones', () => {
    const result = withBase([service('cart'), service('typo')]).check({ apply: files(deployment('cart')) })
    expect(result).toMatchObject({ status: 'ok', change: { existing: 1, resolved: [{ object: { name: 'cart' } }] } })
  })

  test('a tighter policy gives a warning, or an error if it denies recorded traffic', () => {
    const policy = allow('api', { podSelector: app('web') })
    const apply = files(policy)
    const cluster = analyzeDocuments(base)
    expect(codes(cluster.check({ apply }))).toEqual(['change.connection-closed'])
    expect(cluster.check({ apply }).change?.connections).toContainEqual({
      change: 'removed',
      src: 'ops/probe[Pod]',
      dst: 'shop/api[Pod]',
      before: 'All Connections',
    })
    expect(codes(cluster.check({ apply, flows: flowsFrom('ops/probe') }))).toEqual(['change.traffic-denied'])
    expect(codes(cluster.check({ apply, flows: flowsFrom('shop/web') }))).toEqual([])
    expect(codes(withBase([policy]).check({ apply, flows: flowsFrom('ops/probe') }))).toEqual([])
  })
})

const onPorts = (...ports: number[]) => ({
  ports: ports.map((port) => ({ name: `p${port}`, port, targetPort: 'http' })),
})

test.each([
  [onPorts(80), onPorts(81), true],
  [{ type: 'LoadBalancer' }, { type: 'ClusterIP' }, true],
  [onPorts(80), onPorts(80, 81), false],
  [{ type: 'NodePort' }, { type: 'LoadBalancer' }, false],
  [{ clusterIP: 'None' }, { clusterIP: 'None', ...onPorts(81) }, false],
])('changing a Service from %j to %j is reported as removing a port: %s', (before, after, isReported) => {
  const result = analyzeDocuments([deployment('web'), service('web', before)]).check({
    apply: files(service('web', after)),
  })
  expect(codes(result)).toEqual(isReported ? ['change.service-port-removed'] : [])
})

test('a policy that cannot be decided is listed as not checked, for the namespaces that it concerns', () => {
  const fromEdge = allow('web', { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'edge' } } })
  const site = [deployment('web'), service('web'), ingress('shop', 'web'), pod('ops/probe', '10.244.1.9')]
  const cluster = analyzeDocuments([...site, fromEdge])
  expect(cluster.check().notChecked).toEqual([
    'whether policies let Ingress shop/shop reach shop/web, because NetworkPolicy shop/web admits only some clients, and the pods of the proxy are not identified',
  ])
  expect(cluster.check({ namespace: 'ops' }).notChecked).toBeUndefined()
  expect(analyzeDocuments(site).check().notChecked).toBeUndefined()
})
