/** Plans and judges `--probe` for given results of its attempts. The incident lab tests the same with real packets. */

import { expect, test } from 'vitest'
import { describeProbes } from '#diagnosis/probes/describe-probes'
import { isTraceOfProbe } from '#objects/reports/attempt'
import { errorOfPhrase } from '#objects/reports/connection-error'
import { queryExplain } from '#query/dependency/explain'
import {
  type Case,
  closed,
  inside,
  lookup,
  lost,
  nodePort,
  noShell,
  outside,
  refused,
  reply,
  runProbe,
  timedOut,
  unknownName,
  webOn,
} from '../support/probe-cases'
import { event, logOf } from '../support/reported-objects'
import { admit, live, manifest, running, service } from '../support/shop-objects'

function probe(given: Case) {
  const { context, question, plans, results, observations } = runProbe(given)
  const { verdict } = queryExplain({ ...context, observations }, question, { isProbed: true }).result
  const { status, headline, causes } = verdict
  const [cause] = causes
  const reason = cause && cause.status !== 'ok' ? [`Cause: ${cause.finding.message}`, `Fix: ${cause.finding.hint}`] : []
  return { status, lines: [headline, ...reason], ...describeProbes(plans, results) }
}

const rewrite = {
  annotations: { 'nginx.ingress.kubernetes.io/rewrite-target': '/x' },
  to: 'http://shop.example.com/api',
}

test.each<[string, string, Case]>([
  ['a healthy URL', 'ok', {}],
  ['a CDN', 'ok', { entrance: { address: '203.0.113.1' } }],
  ['a private entrance', 'ok', { entrance: { ...lost, address: '10.0.0.1', published: ['10.0.0.1'] } }],
  ['a machine behind an HTTP proxy', 'ok', { entrance: { ...lost, proxies: { http: 'proxy:3128' } } }],
  ['a proxy that rejects only port-forward', 'ok', { proxy: { status: 400 } }],
  [
    'a rewrite behind a login',
    'ok',
    { ...rewrite, entrance: { status: 401 }, proxy: { status: 401 }, backend: { status: 500 } },
  ],
  ['a backend that fails only on loopback', 'ok', { ...inside, client: {}, backend: { status: 500 } }],
  ['an API server that reaches no pod, and is not the client', 'ok', { to: 'shop/web', apiServer: lost }],
  [
    'a port that never answers',
    'warning',
    { to: 'shop/web', backend: { error: errorOfPhrase('read-timeout'), isConnected: true } },
  ],
  ['a node port without a route to it', 'unknown', nodePort({ skipped: 'no route' })],
  ['a blocked node port', 'failed', nodePort({ ...lost, networks: ['192.168.0.9/24'] })],
  ['a load balancer that answers no one', 'failed', { entrance: lost, controls: [[/./, lost]] }],
  ['a public name that does not exist', 'failed', { entrance: unknownName }],
  ['a name with an old address', 'failed', { entrance: { address: '203.0.113.1', status: 404 } }],
  [
    'a load balancer without the PROXY header',
    'failed',
    { entrance: { status: 400 }, proxy: { hasProxyHeader: true } },
  ],
  ['a proxy without the route', 'failed', { entrance: { status: 404 }, proxy: { status: 404 } }],
  ['a body that stalls on the way', 'failed', { ...inside, client: { stall: { received: 0, announced: 90_000 } } }],
  [
    'a policy that denies all egress',
    'failed',
    {
      ...outside,
      client: { error: errorOfPhrase('dns-failure') },
      objects: [
        manifest('networking.k8s.io/v1', 'NetworkPolicy', 'deny', {
          spec: { podSelector: {}, policyTypes: ['Egress'] },
        }),
      ],
    },
  ],
  [
    'a second workload behind the Service',
    'failed',
    {
      proxy: { status: 502 },
      pods: { 'jobs-0': closed },
      objects: [running('jobs', { nodes: ['b'], labels: { app: 'web' } })],
    },
  ],
  ['a write that fails', 'failed', { method: 'POST', entrance: { status: 500 } }],
  ['a backend that fails', 'failed', { entrance: { status: 500 }, proxy: { status: 500 }, backend: { status: 500 } }],
  [
    'a lost hop behind a proxy without a shell',
    'failed',
    {
      ...timedOut,
      controls: [
        [/^(proxy|client)/, noShell],
        [/>proxy/, lost],
      ],
    },
  ],
  ['a timeout without any control', 'failed', { ...timedOut, controls: [[/./, noShell]] }],
  ['a timeout with a sound network', 'failed', timedOut],
  ['a lost hop between the nodes', 'failed', { ...inside, controls: [[/^(client|neighbor)/, lost]] }],
  ['a Service address that fails', 'failed', inside],
  ['one client that fails', 'failed', { ...inside, controls: [[/^client/, lost]] }],
  ['one unreachable replica', 'failed', { ...inside, controls: [[/>web-1/, lost]] }],
  [
    'a listener on loopback, without sockets',
    'failed',
    { ...inside, client: refused, hasSockets: false, controls: [[/./, refused]] },
  ],
  [
    'an API server that cannot reach its server',
    'failed',
    { to: 'error trying to reach service: dial tcp 10.96.0.2:80: i/o timeout', apiServer: lost },
  ],
  [
    'a pasted timeout without a client',
    'failed',
    { to: 'dial tcp 10.96.0.2:80: i/o timeout', controls: [[/^(client|neighbor)/, lost]] },
  ],
  [
    'a source whose DNS server fails for a route',
    'failed',
    {
      source: 'shop/client',
      entrance: { ...unknownName, nameservers: ['10.0.0.53'] },
      controls: [[/>10.0.0.53/, lost]],
    },
  ],
  ['pods that cannot leave', 'failed', { ...outside, controls: [[/^(?!agent)/, lost]] }],
  ['a node that cannot leave', 'failed', { ...outside, controls: [[/^(?!web)/, lost]] }],
  ['a server that no one reaches', 'failed', { ...outside, controls: [[/./, lost]] }],
  ['a DNS server of its own', 'failed', { ...lookup('10.0.0.53'), controls: [[/>10.0.0.53/, lost]] }],
  [
    'two DNS servers that differ',
    'failed',
    { ...lookup('10.96.0.10', '10.0.0.53'), controls: [[/>10.0.0.53/, reply('NXDOMAIN')]] },
  ],
  ['a search domain that fails', 'failed', { ...lookup('10.96.0.10'), controls: [[/corp.test/, reply('SERVFAIL')]] }],
  ['an upstream DNS server that fails', 'failed', { ...lookup('10.96.0.10'), controls: [[/pay/, reply('SERVFAIL')]] }],
])('%s is %s', (_, expected, given) => {
  const { status, lines } = probe(given)
  expect(status, lines.join('\n')).toBe(expected)
  expect(lines).toMatchSnapshot()
})

test.each<[string, Case]>([
  ['a healthy URL gets no control', {}],
  ['a write goes only through the entrance', { to: 'http://shop.example.com/refund', method: 'POST' }],
  ['a write goes only from the source', { ...inside, client: {}, to: 'http://web/refund', method: 'PUT' }],
  ['a write without a client is not sent', { to: 'http://web.shop/refund', method: 'PUT' }],
  ['a pasted path is not sent', { to: 'POST http://shop.example.com/reset/abc?token=1 returned 500' }],
  ['a proxy behind the end of TLS gets plain HTTP', { to: 'https://shop.example.com/' }],
  ['pods that a policy denies make no control', { ...inside, objects: [admit('web', 'client')] }],
  ['a denied client gets an allowed one as its control', { ...inside, objects: [admit('web', 'neighbor')] }],
  ['controls stay in the namespaces of the path', { ...outside, usesAllNamespaces: false }],
])('%s', (_, given) => {
  const { sent, notTried } = probe(given)
  expect({ sent, notTried }).toMatchSnapshot()
})

test.each([
  ['{"level":"warn","msg":"rejected connection","remote-addr":"127.0.0.1:51234"}', true],
  ['[error] directory index of "/www/" is forbidden, client: 127.0.0.1, server: web', true],
  ['10.244.1.4 - - "GET / HTTP/1.1" 400 0 "-" "portolan"', true],
  ['error: cache at 127.0.0.1:6379 is read-only', false],
])('%s is the trace of a probe: %s', (line, expected) => {
  expect(isTraceOfProbe(line)).toBe(expected)
})

test('a failed lookup leaves the lead to the fault that the objects show', () => {
  const objects = [running('db'), live(service('peers', { clusterIP: 'None', selector: { app: 'db' } }))]
  const { lines } = probe({ source: 'shop/client', to: 'db-0.peers:80', objects, client: unknownName })
  expect(lines).toMatchInlineSnapshot(`
    [
      "shop/client cannot reach db-0.peers:80: the name does not resolve",
      "Cause: StatefulSet shop/client calls db-0.peers:80, but pod db-0 has no name in Service shop/peers: the serviceName of StatefulSet shop/db is not set",
      "Fix: use the same Service in the address and in serviceName",
    ]
  `)
})

test.each<[string, Case]>([
  ['a client', inside],
  ['the proxy', timedOut],
])('a backend’s status 500 does not explain why %s cannot connect', (_who, given) => {
  const { lines } = probe({ ...given, backend: { status: 500 }, controls: [[/^(client|neighbor|proxy)/, lost]] })
  expect(lines[0]).toContain('traffic from a to b is lost')
})

test('two clients that lose a single backend show the nodes, although it answers 500 and they log timeouts', () => {
  const { lines } = probe({
    ...inside,
    objects: [webOn('b'), { ...webOn('bb')[2], status: { phase: 'Succeeded' } }],
    backend: { status: 500, slowSeconds: 2 },
    logs: { 'shop/client-0': logOf('ERROR dial tcp 10.96.0.2:80: i/o timeout', [50, 40, 30, 20, 10, 2]) },
    controls: [[/^(client|neighbor)/, lost]],
  })
  expect(lines).toMatchInlineSnapshot(`
    [
      "shop/client cannot reach shop/web:80: traffic from a to b is lost",
      "Cause: pods on a cannot reach pods on b; pod shop/client-0 cannot connect to pod shop/web-0, although the policies allow it, and neither can pod shop/neighbor-0",
      "Fix: allow VXLAN on UDP 8472, which Flannel uses by default, between a and b, and check the routes and the network plugin on both",
    ]
  `)
})

test.each([
  ['a response', 'http://web/', 'ok'],
  ['only an open port', 'db:5432', 'warning'],
])('a client that keeps logging another error, and gets %s from %s, is %s', (_result, to, status) => {
  const objects = [
    running('db'),
    live(service('db', { clusterIP: '10.96.0.7', ports: [{ port: 5432, targetPort: 8080 }] })),
  ]
  const logs = { 'shop/client-0': logOf('ERROR the report has no title', [50, 40, 30, 20, 10, 2]) }
  expect(probe({ source: 'shop/client', to, objects, logs }).status).toBe(status)
})

test('an answer from the pods alone says that no client was tried', () => {
  expect(probe({ to: 'http://10.96.0.2/' }).lines).toMatchInlineSnapshot(`
    [
      "Service shop/web:80: no fault found. Only the pods were tried; name a SOURCE to try the way to them",
    ]
  `)
  expect(probe({ ...inside, client: {} }).lines).toMatchInlineSnapshot(`
    [
      "shop/client → shop/web:80: no fault found",
    ]
  `)
})

const atService = { ...inside, client: { ...lost, address: '10.96.0.2' } }
const alone = [running('neighbor', { nodes: ['b'] })]
const upstreamLog = logOf(
  '[ERROR] plugin/errors: 2 pay.example.net. A: read udp 10.244.0.2:4000->192.168.0.53:53: i/o timeout',
)

test.each<[string, Case, RegExp]>([
  [
    'two clients on it fail',
    { ...atService, controls: [[/neighbor-0>10\.96/, lost]] },
    /the Service address fails on a$/,
  ],
  ['another client on it works', atService, /only this client fails$/],
  ['it has no second client', { ...atService, objects: alone }, /the Service address fails for this client$/],
  [
    'only the server itself fails',
    { ...atService, source: 'shop/web', objects: [webOn('aa')] },
    /hairpin traffic is lost$/,
  ],
  [
    'one client misses another node',
    { ...inside, objects: alone, controls: [[/^client/, lost]] },
    /packets from a pod on a to one on b are lost$/,
  ],
])('a node is blamed only with a second client: %s', (_title, given, expected) =>
  expect(probe(given).lines[0]).toMatch(expected),
)

test('the controls follow a failed lookup to the connection of cluster DNS that fails', () => {
  const controls: Case['controls'] = [
    [/^client-0>192\.168\.0\.53/, lost],
    [/^client-0>10\.96\.0\.10 pay/, reply('SERVFAIL')],
  ]
  const { lines } = probe({
    ...lookup('10.96.0.10'),
    usesAllNamespaces: true,
    logs: { 'kube-system/coredns-0': upstreamLog },
    controls,
  })
  expect(lines.join('\n')).toMatch(/cannot reach 192\.168\.0\.53:53, but the host network of a can.*masquerades/s)
})

test('one success does not clear an error whose path was not sent', () => {
  const { context, question, observations } = runProbe({
    source: 'shop/client',
    to: 'GET http://web:80/v1/s3cr3t failed: timed out',
  })
  const { status, causes } = queryExplain({ ...context, observations }, question, { isProbed: true }).result.verdict
  expect([status, causes[0].finding.evidence, causes[0].finding.command]).toEqual([
    'unknown',
    ['the probe met no failure, but it tried each hop only once, and did not send the path in the text'],
    'portolan explain shop/StatefulSet/client http://web:80/PATH --probe',
  ])
})

test('the Event of a load balancer leads if the attempt at it times out', () => {
  const warning = event('Service proxy', 'SyncLoadBalancerFailed', 'Error syncing load balancer: quota', { count: 7 })
  const ofEdge = {
    ...warning,
    metadata: { ...warning.metadata, namespace: 'edge' },
    involvedObject: { ...warning.involvedObject, namespace: 'edge' },
  }
  const { status, lines } = probe({ entrance: lost, controls: [[/./, lost]], objects: [ofEdge], logs: {} })
  expect([status, lines[1]]).toEqual(['failed', expect.stringContaining('SyncLoadBalancerFailed')])
})

test('the error of an HTTPS call that NO_PROXY does not cover has the proxy as its cause', () => {
  const proxy = 'http://proxy.corp.test:3128'
  const env = { HTTP_PROXY: proxy, HTTPS_PROXY: proxy, NO_PROXY: 'localhost', WEB_URL: 'https://web:80' }
  const { context, question, observations } = runProbe({
    source: 'shop/client',
    to: 'Get "https://web:80/": Service Unavailable',
    objects: [running('client', { nodes: ['a'], env })],
    logs: { 'shop/client-0': logOf('ERROR Get "https://web:80/": Service Unavailable') },
    client: { proxies: { http: proxy, https: proxy, except: 'localhost' } },
  })
  const { level, causes } = queryExplain({ ...context, observations }, question, { isProbed: true }).result.verdict
  expect([level, causes[0].role, causes[0].finding.hint]).toEqual([
    'cause',
    undefined,
    expect.stringMatching(/^add web/),
  ])
  expect(JSON.stringify(causes)).toMatch(/HTTPS_PROXY/)
  expect(causes.filter(({ role }) => role === 'unrelated')).toEqual([])
})
