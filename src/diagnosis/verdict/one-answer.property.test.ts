/** Every front end gives one answer for a connection, and an unrelated object changes none. */

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { examineCluster } from '#diagnosis/checks/check-cluster'
import { QueryError } from '#diagnosis/context/query-error'
import { queryPath } from '#diagnosis/path/path'
import { explainRequest, queryExplain } from '#query/dependency/explain'
import { describeAnswers } from '#query/dependency/explain-dependency'
import { parseQuestion } from '#query/dependency/parse-question'
import { declaredMap } from '#query/map/declared-map'
import { objectNode } from '#query/map/network-map'
import { recordedCauseOf } from '#query/map/recorded-cause'
import { failsBeforePacket, verdictOfPath, withVerdict } from '#query/path/path-verdict'
import { queryEvaluate } from '#query/policy/evaluate'
import { queryDns } from '#query/service/dns'
import * as shop from '../../../test/support/shop-objects'

const { admit, alias, egress, ingress, manifest, nginx, policy, service, toApp, toDns, workload } = shop
/** The first choice is the sound one, and the most frequent. */
const mostly = (sound, ...others) =>
  fc.oneof({ arbitrary: fc.constant(sound), weight: 2 }, { arbitrary: fc.constantFrom(...others), weight: 1 })
const istio = (kind: string, spec: object) => manifest('security.istio.io/v1', kind, 'default', { spec })
const corefile = (...plugins: string[]) =>
  manifest('v1', 'ConfigMap', 'kube-system/coredns', { data: { Corefile: `.:53 {\n${plugins.join('\n')}\n}` } })
const fromEdge = {
  from: [{ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'edge' } } }, { podSelector: {} }],
}

const shapes = fc.record({
  url: mostly(
    'http://api:80',
    'http://api.shop:80',
    'http://api.shop.svc.cluster.local:80',
    'http://backend:80',
    'http://backend:8080',
    'http://api:8080',
    'http://apj:80',
    'http://stock.corp.example:80',
  ),
  client: mostly(
    {},
    { pod: { dnsPolicy: 'Default' } },
    { replicas: 2 },
    { pod: { dnsPolicy: 'None', dnsConfig: { nameservers: ['10.96.0.10'] } } },
  ),
  server: mostly(
    {},
    { replicas: 0 },
    { env: { LISTEN_ADDR: '127.0.0.1:8080' } },
    { container: { readinessProbe: { httpGet: { port: 'none' } } } },
    { labels: { app: 'other' } },
  ),
  service: mostly(
    {},
    { ports: [{ port: 80, targetPort: 8080, protocol: 'UDP' }] },
    { ports: [{ port: 80, targetPort: 'none' }] },
    { clusterIP: 'None' },
    { type: 'NodePort' },
    { type: 'LoadBalancer' },
    { type: 'LoadBalancer', loadBalancerSourceRanges: ['192.0.2.0/24'] },
    { selector: undefined },
  ),
  second: mostly(
    [],
    [
      workload('next', { labels: { app: 'api', track: 'next' } }),
      policy('next', { podSelector: { matchLabels: { track: 'next' } } }),
    ],
  ),
  aliasTarget: mostly('api.shop.svc.cluster.local', 'gone.shop.svc.cluster.local'),
  ingressPolicy: mostly(
    [],
    [admit('api', 'web')],
    [admit('api', 'admin')],
    [policy('api', { podSelector: shop.app('api'), ingress: [fromEdge] })],
    [policy('api', { podSelector: shop.app('api'), ingress: [{ ports: [{ port: 80 }] }] })],
  ),
  egressPolicy: mostly(
    [],
    [egress('web', toApp('api'), toDns)],
    [egress('web', toApp('api'))],
    [egress('web', toDns)],
    [egress('web')],
  ),
  route: mostly(
    [ingress('shop', 'api')],
    [ingress('shop', 'api', { port: 81 })],
    [ingress('shop', 'backend')],
    [ingress('shop', 'gone')],
  ),
  corefile: mostly(
    [],
    corefile('kubernetes cluster.local', 'forward . /etc/resolv.conf'),
    corefile('kubernetes cluster.local'),
    corefile('forward . /etc/resolv.conf'),
    corefile('rewrite name stock.corp.example api.shop.svc.cluster.local', 'kubernetes cluster.local'),
  ),
  replicas: mostly(['ready', 'ready'], ['ready', 'unready'], ['ready']),
  replicaPolicy: mostly([], [admit('db', 'web')], [admit('db', 'db')]),
  error: fc.constantFrom(
    'connection refused',
    'i/o timeout',
    'no such host',
    'x509: certificate has expired',
    'status 503',
    'request failed',
  ),
  proxy: fc.constantFrom([], [nginx()]),
  dns: fc.constantFrom([], shop.clusterDns(), shop.clusterDns(['unready'])),
  mesh: mostly(
    undefined,
    [],
    [istio('PeerAuthentication', { mtls: { mode: 'STRICT' } })],
    [istio('AuthorizationPolicy', {})],
  ),
})

const objectsOf = (shape) => [
  shop.namespace('shop', shape.mesh ? { 'istio-injection': 'enabled' } : {}),
  workload('web', { env: { API_URL: shape.url }, ...shape.client }),
  workload('admin'),
  workload('api', shape.server),
  {
    ...service('api', shape.service),
    ...(shape.service.type === 'LoadBalancer' && { status: { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } } }),
  },
  shop.running('db', { states: shape.replicas, spec: { serviceName: 'db' } }),
  service('db', { clusterIP: 'None', ports: [{ port: 8080 }] }),
  shape.replicaPolicy,
  shape.corefile,
  shape.service.selector === undefined && 'selector' in shape.service
    ? shop.slice('api', 8080, { addresses: ['192.0.2.7'] })
    : [],
  alias('backend', shape.aliasTarget),
  ...[shape.second, shape.ingressPolicy, shape.egressPolicy, shape.route, shape.proxy, shape.dns, shape.mesh ?? []],
]

const unrelated = fc.constantFrom(
  [workload('payment-gateway', { ports: [7000] })],
  [workload('tools/ingress-debug'), service('tools/ingress-debug')],
  [workload('tools/job'), policy('tools/closed', { podSelector: {}, policyTypes: ['Ingress', 'Egress'] })],
  [service('tools/orphan')],
  [workload('ledger'), service('ledger', { selector: { app: 'ledgers' } })],
  [workload('report', { env: { DB_URL: 'postgres://archive:5432' } }), egress('report')],
  [ingress('tools/other', 'absent', { host: 'other.example.com' })],
)

const unlessRefused = (query) => {
  try {
    return query()
  } catch (error) {
    if (error instanceof QueryError) return 'unknown'
    throw error
  }
}

/** What each front end says of the call from web to its API_URL, and of the URL of the Ingress. */
function answersOf(objects, { url, error }) {
  const context = shop.contextOf(objects, { datapath: 'iptables' })
  const { result, groups } = runWithProgress(examineCluster(context))
  const members = groups.flatMap((group) => group.members)
  const { edges } = declaredMap(context, groups)
  const explain = (request) =>
    queryExplain(context, parseQuestion(context, request), { isBrief: true }).result.verdict.status
  const page = (request) => describeAnswers(context, request).status
  const map = (from: string) => {
    const own = edges.filter((edge) => edge.from.includes(from))
    // The map has an edge for each workload behind a Service, and the call fails if all of them do.
    const isFailed = own.length > 0 && own.every(({ problem }) => problem?.severity === 'error')
    return isFailed ? 'failed' : own.every(({ verdict }) => verdict === 'allowed') ? 'ok' : 'unsure'
  }
  // `check` is read as its user would: by the objects that its errors name.
  const check = (name: string) =>
    members.some(
      ({ finding: { severity, object, affects = [] } }) =>
        severity === 'error' && (`${object?.kind} shop/${object?.name}` === name || affects.includes(name)),
    )
      ? 'failed'
      : 'unsure'
  const [web, api] = ['web', 'api'].map((name) => objectNode('shop', { kind: 'Deployment', name }))
  const recorded = recordedCauseOf(context, { from: web, to: api, port: '8080/TCP' }, 'unanswered').cause
  const direct = { source: 'shop/deploy/web', to: 'shop/deploy/api:8080' }
  const call = { source: 'shop/deploy/web', to: url }
  const entry = { to: 'http://shop.example.com/' }
  const verdict = verdictOfPath(context, call)
  const path =
    verdict && failsBeforePacket(context, call, verdict)
      ? 'failed'
      : unlessRefused(() => withVerdict(queryPath(context, call), verdict).status)
  // A policy that allows the connection says nothing of the other stages. One of two backends may deny it.
  const denial = (request) =>
    unlessRefused(() =>
      queryEvaluate(context, request).answers.every(({ answer }) => answer.allowed === false) ? 'failed' : 'unsure',
    )
  const lookup = (pod: string, name: string) =>
    queryDns(context, { pod, name }).status === 'failed' ? 'failed' : 'unsure'
  const replica = { source: 'shop/pod/db-0', to: 'db-1.db:8080' }
  const outside = { source: '198.51.100.7', to: 'shop/svc/api:80' }
  const pasted = (source, to: string) => {
    const {
      status,
      causes: [{ role, stage, finding }],
    } = explainRequest(context, { source, to }, { isBrief: true }).result.verdict
    return { status, role, stage, code: finding.code, message: finding.message }
  }
  return {
    status: result.status,
    call: {
      check: check('Deployment shop/web'),
      explain: explain(call),
      page: page(call),
      map: map('Deployment/web'),
      path,
      policy: denial(call),
      dns: lookup(call.source, new URL(url).hostname),
    },
    replica: {
      explain: explain(replica),
      page: page(replica),
      policy: denial(replica),
      dns: lookup(replica.source, 'db-1.db'),
    },
    outside: {
      explain: explain(outside),
      page: page(outside),
      path: unlessRefused(() => withVerdict(queryPath(context, outside), verdictOfPath(context, outside)).status),
    },
    lines: [pasted(call.source, `Get "${url}/v1": ${error}`), pasted(undefined, `GET ${entry.to}cart: ${error}`)],
    entry: {
      check: check('Ingress shop/shop'),
      explain: explain(entry),
      page: page(entry),
      map: map('shop.example.com'),
    },
    timeout: recorded === 'denied' ? explain(direct) : undefined,
    workload: explain({ to: 'shop/deploy/web' }),
    service: explain({ to: 'shop/svc/api' }),
  }
}

const numRuns = 250 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)
const seed = Number(process.env.PORTOLAN_SEED ?? 1)

test(`no two front ends contradict each other, and an unrelated object changes no verdict (seed ${seed})`, () => {
  const seen = new Set<string>()
  fc.assert(
    fc.property(shapes, unrelated, (shape, added) => {
      const { status, ...answers } = answersOf(objectsOf(shape), shape)
      for (const one of [answers.call, answers.entry, answers.replica, answers.outside]) {
        const statuses = Object.values(one)
        expect(statuses.includes('ok') && statuses.includes('failed'), JSON.stringify(one)).toBe(false)
        expect(one.page).toBe(one.explain)
        if (one.map === 'failed') expect([status, one.explain]).toEqual(['failed', 'failed'])
        seen.add(one.explain)
      }
      for (const [line, asked] of [
        [answers.lines[0], answers.call],
        [answers.lines[1], answers.entry],
      ]) {
        expect(['failed', 'unknown']).toContain(line.status)
        if (asked.explain === 'ok') expect(['check.observed-failure', 'coverage.gap']).toContain(line.code)
        if (shape.error.startsWith('x509')) expect(line.role).toBe('hop')
        if (shape.error === 'no such host') expect(['name', 'pods']).toContain(line.stage)
      }
      // Where top blames a policy for a recorded timeout, explain fails too.
      expect([undefined, 'failed']).toContain(answers.timeout)
      const isBroken = answers.call.map === 'failed'
      if (isBroken) expect(answers.workload).toBe('failed')
      if (isBroken && shape.url.startsWith('http://api')) expect(answers.service).toBe('failed')
      const { status: _status, ...after } = answersOf([...objectsOf(shape), added], shape)
      // One more pod changes the assumed nodes of the others, and with them the way of a packet from outside.
      expect({ ...after, outside: { ...after.outside, path: answers.outside.path } }).toEqual(answers)
    }),
    { numRuns, seed, includeErrorInReport: true },
  )
  expect([...seen]).toEqual(expect.arrayContaining(['ok', 'warning', 'failed']))
})
