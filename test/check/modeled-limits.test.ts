/** A model answers only for what it models, and every command sees the pod that a redirect leads to. */
import { describe, expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { checkCluster } from '#diagnosis/checks/check-cluster'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { statusesOf } from '../support/call-statuses'
import { type App, coreDns, deployment, object, platform, stock, till } from '../support/cilium-shop'
import { addresses, entranceCluster, networkPolicy, outsideClient, podsOf } from '../support/entrance-cluster'
import { contextOf } from '../support/shop-objects'

const codesOf = (items: readonly object[]): readonly string[] =>
  runWithProgress(checkCluster(contextOf(items))).findings.flatMap(({ code, severity }) =>
    severity === 'info' ? [] : code,
  )

const all = (status: string) => ({ path: status, eval: status, explain: status, check: status })

describe.each([
  [
    'an address',
    '192.0.2.80:7000',
    { addressMatcher: { ip: '192.0.2.80', toPorts: [{ port: '7000', protocol: 'TCP' }] } },
  ],
  ['a Service', '10.43.2.5:7000', { serviceMatcher: { namespace: 'store', serviceName: 'stock' } }],
])('a local redirect of %s', (_name, to, redirectFrontend) => {
  const cacheAt = (ip: string): App => ({ namespace: 'store', name: 'cache', ip, port: 80, labels: { app: 'cache' } })
  const cache = cacheAt('10.42.1.7')
  const redirectBackend = {
    localEndpointSelector: { matchLabels: cache.labels },
    toPorts: [{ port: '80', protocol: 'TCP' }],
  }
  const statuses = (backend: App, policy: object, isEnabled = true) => {
    const objects = [
      ...platform({ 'enable-local-redirect-policy': `${isEnabled}` }),
      ...deployment(till, { env: { STOCK_URL: `http://${to}` } }),
      ...deployment(stock),
      ...deployment(backend).slice(0, 2),
      object('cilium.io/v2', 'CiliumLocalRedirectPolicy', 'store/cache', {
        spec: { redirectFrontend, redirectBackend },
      }),
      policy,
    ]
    return statusesOf(objects, 'store/till', to)
  }
  const closed = networkPolicy(cache, { policyTypes: ['Ingress'] })

  test('fails if its pod admits nobody', () => {
    expect(statuses(cache, closed)).toEqual(all('failed'))
  })

  test('works with an egress rule for its pod', () => {
    const egress = [{ to: [podsOf(cache)], ports: [{ port: 80 }] }]
    expect(statuses(cache, networkPolicy(till, { policyTypes: ['Egress'], egress }))).toEqual(all('ok'))
  })

  test('has no effect on a node without its pod, or while the feature is off', () => {
    expect([statuses(cacheAt('10.42.2.7'), closed), statuses(cache, closed, false)]).toEqual([all('ok'), all('ok')])
  })
})

describe('a layer 2 announcement of Cilium with externalTrafficPolicy: Local', () => {
  const announcedBy = (spec: object): readonly object[] => [
    ...entranceCluster({ platform: 'Cilium with a tunnel', service: { externalTrafficPolicy: 'Local' } }),
    object('cilium.io/v2alpha1', 'CiliumL2AnnouncementPolicy', 'all', { spec: { loadBalancerIPs: true, ...spec } }),
  ]
  const statuses = (objects: readonly object[]) =>
    Object.values(statusesOf(objects, outsideClient, addresses['a load balancer']))

  test('is unknown if a node without a pod can announce the address', () => {
    expect(statuses(announcedBy({}))).toEqual(['unknown', 'unknown', 'unknown'])
    expect(codesOf(announcedBy({}))).toContain('platform.load-balancer-backend')
  })

  test('does not concern a Service that it does not select', () => {
    expect(statuses(announcedBy({ serviceSelector: { matchLabels: { public: 'yes' } } }))).toEqual(['ok', 'ok', 'ok'])
  })
})

test.each([
  ['kube-dns', 'k8s-dns-kube-dns:1.23.0', '10.43.2.5', 'failed'],
  ['kube-dns', 'k8s-dns-kube-dns:1.23.0', 'None', 'ok'],
  ['CoreDNS', 'coredns:1.12.0', '10.43.2.5', 'ok'],
])('under %s (%s), the name of a pod below the ClusterIP %s is %s', (_name, image, clusterIP, status) => {
  const ports = ['UDP', 'TCP'].map((protocol) => ({ containerPort: 53, protocol }))
  const dns = deployment(coreDns, { spec: { containers: [{ name: 'dns', image, ports }] } })
  const objects = [
    ...platform().filter((one) => !/"name":"(?:coredns|kube-dns)/.test(JSON.stringify(one))),
    ...dns,
    ...deployment(till, { env: { STOCK_URL: 'http://stock-0.stock:7000' } }),
    ...deployment(stock, { spec: { hostname: 'stock-0', subdomain: 'stock' } }).slice(0, 2),
    object('v1', 'Service', 'store/stock', {
      spec: { clusterIP, selector: stock.labels, ports: [{ port: stock.port }] },
    }),
  ]
  expect(codesOf(objects).includes('check.dependency-unresolved')).toBe(status === 'failed')
  const context = contextOf(objects)
  const question = parseQuestion(context, { source: 'store/till', to: 'stock-0.stock:7000' })
  expect(answerQuestion(context, question).answer.status).toBe(status)
})

test('a call that only a rule for its ClusterIP is meant for has its own cause and fix, beside blocked DNS', () => {
  const egress = [{ to: [{ ipBlock: { cidr: '10.43.2.5/32' } }], ports: [{ port: stock.port }] }]
  const context = contextOf([
    ...entranceCluster({ platform: 'Calico with iptables', address: '10.43.2.5:7000' }),
    networkPolicy(till, { policyTypes: ['Egress'], egress }),
  ])
  const { findings } = runWithProgress(checkCluster(context))
  expect(findings.map(({ code }) => code)).toContain('policy.dns-blocked')
  expect(findings.find(({ code }) => code === 'check.dependency-blocked')).toMatchObject({
    message: expect.stringContaining('The rule for 10.43.2.5/32 cannot match'),
    hint: expect.stringMatching(/allow egress to .*store\/stock/),
  })
})
