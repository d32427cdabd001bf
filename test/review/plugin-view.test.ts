/** Every command evaluates a connection as the detected plugin sees it, and the review writes rules that pass. */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { runWords } from '../support/run-words'

const cases = 'test/policy/platforms'
const root = mkdtempSync(join(tmpdir(), 'plugin-view-'))
afterAll(() => rmSync(root, { recursive: true }))

/** A copy of a case. `edit` changes its objects. */
function platform(name: string, edit = (objects: string) => objects, editPolicy = (text: string) => text) {
  const folder = mkdtempSync(join(root, name))
  cpSync(join(cases, name), folder, { recursive: true })
  const [objects, policies, flows] = ['objects.yaml', 'policies', 'flows.jsonl'].map((one) => join(folder, one))
  const own = readFileSync(objects, 'utf8')
  const common = own.includes('name: kubernetes') ? '' : `${readFileSync(join(cases, 'common.yaml'), 'utf8')}---\n`
  writeFileSync(objects, edit(common + own))
  for (const file of existsSync(policies) ? readdirSync(policies) : [])
    writeFileSync(join(policies, file), editPolicy(readFileSync(join(policies, file), 'utf8')))
  const from = () => ['--from', objects, ...(existsSync(policies) ? ['--from', policies] : [])]
  const run = (...words: string[]) => runWords([...words, ...from()])
  const review = async (...words: string[]) => {
    const input = ['-n', 'shop', '--flows', flows, '--from', objects, '-o', 'json']
    const { out, err } = await runWords(['policy', 'review', policies, ...input, ...words])
    expect(out, err).not.toBe('')
    return JSON.parse(out)
  }
  return {
    run,
    review,
    flows,
    items: async (kind: string) =>
      (await review()).items.filter((one) => one.kind === kind && one.section !== 'baseline').map(({ title }) => title),
    /** Allows every denied item, and those that only appear under the new rules. */
    async allow() {
      await review('--allow', 'all')
      const denied = (await review()).items.filter(({ kind }) => kind === 'denied')
      if (denied.length > 0) await review(...denied.flatMap(({ id }) => ['--allow', id]))
    },
    status: async (...words: string[]) => (await run('policy', 'eval', ...words)).code,
    text: () =>
      readdirSync(policies)
        .map((file) => readFileSync(join(policies, file), 'utf8'))
        .join('---\n'),
  }
}

const egress =
  (rule: string, type = 'Egress') =>
  (objects: string) =>
    `${objects}---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: own, namespace: shop, labels: {app.kubernetes.io/managed-by: Helm}, annotations: {meta.helm.sh/release-name: base, meta.helm.sh/release-namespace: shop}}
spec: {podSelector: {}, policyTypes: [${type}], ${type.toLowerCase()}: [${rule}]}
`

test.each([
  ['eks-api', 'controller', 'default/svc/kubernetes:443'],
  ['eks', 'web', 'shop/svc/db:5432'],
  ['eks', 'web', 'default/svc/kubernetes:443'],
  ['node-dns', 'web', '10.96.0.10:53/udp'],
  ['node-cache', 'db', '10.96.0.10:53/tcp'],
  ['node-cache', 'db', '169.254.20.10:53/udp'],
  ['eks-auto', 'db', '10.96.0.10:53/udp'],
  ['redirect', 'db', 'kube-system/ds/node-local-dns:53/udp'],
  ['ambient', 'web', 'shop/svc/export:8080'],
  ['own-url', 'web', 'https://sso.example.com'],
  ['gke', 'web', 'default/svc/kubernetes:443'],
  ['dataplane-v2', 'web', 'shop/deploy/cart:8080'],
  ['external-name', 'web', 'ledger:443'],
  ['dns-list', 'web', 'api.cards.example.net:443'],
  ['no-dns-rule', 'web', 'api.cards.example.net:443'],
  ['no-proxy', 'web', 'api.cards.example.net:443'],
])('%s: the written policies let %s reach %s', async (name, client, destination) => {
  const { allow, run, items } = platform(name)
  await allow()
  expect([...(await items('denied')), ...(await items('unused'))]).toEqual([])
  const [to, protocol = 'tcp'] = destination.split(/\/(?=udp$|tcp$)/)
  const isName = /^[a-z][\w.]*:\d+$/.test(to)
  const words = isName
    ? ['explain', `shop/${client}`, to]
    : ['policy', 'eval', `shop/deploy/${client}`, to, '--proto', protocol]
  expect((await run(...words)).out).toMatch(isName ? /✓ policy +allowed by/ : /^ALLOWED/)
  expect((await run('check')).out).not.toMatch(/dns-blocked|dependency-blocked|dependency-unresolved/)
})

describe('the AWS agent', () => {
  const toPort80 = (objects: string) => objects.replace('{port: 5432, targetPort', '{port: 80, targetPort')
  test.each([
    ['the selector of the Service', '{to: [{podSelector: {matchLabels: {app: db}}}], ports: [{port: 5432}]}', 0],
    ['more labels than that selector', '{to: [{podSelector: {matchLabels: {app: db, tier: data}}}]}', 1],
    ['a selector on the Service port', '{to: [{podSelector: {}}], ports: [{port: 80}]}', 1],
    ['the ClusterIP and its port', '{to: [{ipBlock: {cidr: 10.96.1.20/32}}], ports: [{port: 80}]}', 0],
    ['the address of the backend', '{to: [{ipBlock: {cidr: 10.244.0.0/16}}]}', 1],
    ['any peer on the target port', '{ports: [{port: 5432}]}', 1],
  ])('evaluates a rule for %s before DNAT', async (_title, rule, expected) => {
    const { status, run, flows } = platform('eks', (objects) => egress(rule)(toPort80(objects)))
    expect(await status('shop/deploy/web', 'shop/svc/db:80')).toBe(expected)
    expect((await run('path', 'shop/deploy/web', '10.96.1.20:80')).code).toBe(expected)
    expect((await run('explain', 'shop/web', '10.96.1.20:80')).code).toBe(expected)
    const { out, err } = await run('policy', 'matrix', '--services')
    expect(/shop\/web\S+ .*shop\/db\[Service\]/.test(out)).toBe(expected === 0)
    expect(err).toContain('evaluates egress at the ClusterIP')
    writeFileSync(flows, readFileSync(flows, 'utf8').split('\n')[0].replace('"port":5432}', '"port":80}'))
    expect((await run('policy', 'audit', '--flows', flows)).code).toBe(expected)
  })

  test('gets rules from the generator that it matches', async () => {
    const { run, flows } = platform('eks')
    const { out, code: status } = await run('generate', 'networkpolicy', '-n', 'shop', '--flows', flows)
    expect([status, out.includes('10.96.0.1/32'), out.includes('192.168.0.9/32')]).toEqual([0, true, false])
  })
})

test.each(['gke', 'dataplane-v2'])('%s: GKE gets no CiliumNetworkPolicy', async (name) => {
  const { allow, text } = platform(name)
  await allow()
  expect([...new Set(text().match(/^kind: .*Policy/gm))]).toEqual(['kind: NetworkPolicy'])
})

test('a link-local resolver on Dataplane V2 gets an ipBlock, and is unknown until the user accepts it', async () => {
  const { allow, review, flows, text } = platform('dataplane-v2')
  const pod = {
    namespace: 'shop',
    name: 'web-1',
    workload: { kind: 'Deployment', name: 'web' },
    labels: { app: 'web' },
  }
  const row = { firstSeen: '2026-11-16T02:00:00Z', lastSeen: '2026-11-16T02:00:00Z', hits: 1, decision: 'ALLOW' }
  const ends = {
    pod: { ...pod, address: '10.244.1.12', port: 0 },
    peer: { kind: null, address: '169.254.20.10', port: 53 },
  }
  writeFileSync(flows, JSON.stringify({ ...row, ...ends, protocol: 'UDP', direction: 'EGRESS' }))
  await allow()
  const { status, items } = await review()
  expect([status, text()]).toEqual(['unknown', expect.stringContaining('169.254.20.10/32')])
  expect(JSON.stringify(items)).toContain('Cilium may treat 169.254.20.10 as the node')
})

describe('a name under Cilium', () => {
  test.each(['dns-list', 'no-dns-rule'])('%s: is denied while its lookup does not pass the proxy', async (name) => {
    const { items, run } = platform(name)
    expect(await items('denied')).toContain('shop/web → api.cards.example.net:443')
    expect((await run('explain', 'shop/web', 'api.cards.example.net:443')).code).toBe(1)
  })

  test('extends a list of lookups by that name alone', async () => {
    const { allow, text } = platform('dns-list')
    await allow()
    expect(text()).toMatch(/dns:[-[{\s]+matchName: api.cards.example.net/)
    expect(text()).not.toContain("matchPattern: '*'")
  })

  test('is unknown while the list refuses the queries of the search list, at which musl stops', async () => {
    const { allow, items } = platform('dns-list')
    await allow()
    expect(await items('unseen')).toContain('the C library of shop/web is unknown')
    const open = platform('no-dns-rule')
    await open.allow()
    expect((await open.items('unseen')).join()).not.toContain('C library')
  })

  test('is the name of the alias that the pod asks for', async () => {
    const { allow, text } = platform('external-name')
    await allow()
    expect(text().match(/matchName: [\w.-]+/g)).toEqual(['matchName: ledger.shop.svc.cluster.local'])
  })

  test.each([
    ['kube-dns', 1],
    ['node-local-dns', 0],
  ])('behind a local redirect, a DNS rule for %s gives status %i', async (server, expected) => {
    const { run } = platform(
      'redirect',
      (objects) => `${objects}---
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: web, namespace: shop}
spec:
  endpointSelector: {}
  egress:
  - toFQDNs: [{matchName: api.example.net}]
  - toEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: kube-system}}]
  - toEndpoints: [{matchLabels: {io.kubernetes.pod.namespace: kube-system, k8s-app: ${server}}}]
    toPorts: [{ports: [{port: '53'}], rules: {dns: [{matchPattern: '*'}]}}]
`,
    )
    expect((await run('explain', 'shop/web', 'api.example.net:443', '--ignore-unsupported')).code).toBe(expected)
  })
})

describe('a lookup', () => {
  const withUrl = (url: string) => (objects: string) => objects.replaceAll('https://api.cards.example.net', url)
  const onlyNames = (pattern: string) => (text: string) => text.replaceAll('*.*.svc.cluster.local', pattern)
  const withDns = (spec: string) => (objects: string) =>
    objects.replaceAll(
      /\n( +)containers:\n +- name: main\n +image: registry.example\/web/g,
      (all, indent) => `\n${indent}${spec.replaceAll('\n', `\n${indent}`)}${all}`,
    )
  const withCache = (objects: string) => `${objects}---
apiVersion: v1
kind: Pod
metadata: {name: node-local-dns-1, namespace: kube-system, uid: c, labels: {k8s-app: node-local-dns}}
spec:
  nodeName: n1
  hostNetwork: true
  containers: [{name: node-cache, image: 'registry.k8s.io/dns/k8s-dns-node-cache:1.26.4', args: [-localip, 169.254.20.10]}]
status: {phase: Running, podIP: 192.168.0.1, conditions: [{type: Ready, status: 'True'}]}
`
  const publicDns = withDns('dnsPolicy: None\ndnsConfig: {nameservers: [8.8.8.8]}')

  test.each(['db', 'db.shop.svc.cluster.local'])('of the Service %s must pass the DNS proxy', async (host) => {
    const { review, run, allow, items, text } = platform(
      'dns-list',
      withUrl(`postgres://${host}:5432/x`),
      onlyNames('*.example.net'),
    )
    expect(JSON.stringify((await review()).items)).toContain('refuses the lookup of db.shop.svc.cluster.local')
    const { code, out } = await run('explain', 'shop/web', `${host}:5432`)
    expect([code, out]).toEqual([1, expect.stringMatching(/dns:\s+- matchName: db.shop.svc.cluster.local/)])
    expect((await run('check')).out).toContain('does not resolve')
    await allow()
    expect(await items('denied')).toEqual([])
    expect(text()).toMatch(/dns:[-[{\s]+matchName: db.shop.svc.cluster.local/)
    expect(JSON.stringify(await review())).not.toContain('cancels the list')
    expect((await run('explain', 'shop/web', `${host}:5432`)).code).toBe(0)
  })

  test.each([
    ['db', false],
    ['db.shop.svc.cluster.local', true],
  ])('of %s first tries a refused name: %s', async (host, isRefused) => {
    const { allow, items } = platform('dns-list', withUrl(`postgres://${host}:5432/x`), onlyNames('*.example.net'))
    await allow()
    expect(JSON.stringify(await items('unseen')).includes('C library')).toBe(isRefused)
  })

  test('of a Service that no setting names is unknown while the DNS proxy refuses it', async () => {
    const toDb = (text: string) =>
      `${onlyNames('*.example.net')(text).trimEnd().replace('  - {}', '  - fromEndpoints: [{}]')}\n  - toEndpoints: [{matchLabels: {app: db}}]\n`
    const { review, items, text } = platform('dns-list', undefined, toDb)
    const item = (await review()).items.find(({ title }) => title === 'shop/web → shop/db:5432')
    expect(item).toMatchObject({
      kind: 'unseen',
      evidence: expect.arrayContaining([expect.stringContaining('refuses the lookup of db.shop.svc')]),
    })
    await review('--allow', item.id)
    expect(await items('unseen')).not.toContain(item.title)
    expect(text()).toContain('matchName: db.shop.svc.cluster.local')
  })

  test.each([
    ['NodeLocal DNSCache', withCache, '169.254.20.10/32'],
    ['the nameserver of dnsPolicy None', publicDns, '8.8.8.8/32'],
  ])('at %s is not seen by a DNS rule for kube-dns', async (_title, edit, cidr) => {
    const plain = (text: string) =>
      `${onlyNames('*')(text).trimEnd()}\n  - {toCIDR: [${cidr}], toPorts: [{ports: [{port: '53'}]}]}\n  - toFQDNs: [{matchName: api.cards.example.net}]\n`
    const { items, run, allow } = platform('dns-list', edit, plain)
    expect(await items('denied')).toContain('shop/web → api.cards.example.net:443')
    expect((await run('explain', 'shop/web', 'api.cards.example.net:443')).code).toBe(1)
    await allow()
    expect(await items('denied')).toEqual([])
    expect((await run('explain', 'shop/web', 'api.cards.example.net:443')).code).toBe(0)
  })

  test.each([
    ['dnsPolicy None', publicDns, 'shop/web → its nameserver 8.8.8.8:53/UDP and TCP', 1],
    [
      'a further nameserver',
      withDns('dnsConfig: {nameservers: [127.0.0.1, 10.9.0.2]}'),
      'shop/web → its nameserver 10.9.0.2:53/UDP and TCP',
      0,
    ],
    ['NodeLocal DNSCache', withCache, '2 workloads → cluster DNS:53/UDP and TCP', 1],
  ])('needs the server of %s', async (_title, edit, title, status) => {
    const toAll = (text: string) => `${onlyNames('*')(text).trimEnd()}\n  - toPorts: [{ports: [{port: '443'}]}]\n`
    const { items, run, allow } = platform('dns-list', edit, toAll)
    expect(await items('denied')).toContain(title)
    expect((await run('explain', 'shop/web', 'api.cards.example.net:443')).code).toBe(status)
    await allow()
    expect([...(await items('denied')), ...(await items('fragile'))]).toEqual([])
    expect((await run('explain', 'shop/web', 'api.cards.example.net:443')).code).toBe(0)
  })

  test('with dnsPolicy Default goes to a server that is unknown', async () => {
    const { items } = platform('dns-list', withDns('dnsPolicy: Default'))
    expect(await items('unseen')).toContain('shop/web → the nameserver of its node:53/UDP')
  })
})

test('two Linkerd proxies connect on port 4143', async () => {
  const { allow, text, status } = platform('ambient', (objects) =>
    objects.replaceAll(
      /(\n {2}containers:\n)(?= {2}- name: (?:web|export))/g,
      '$1  - {name: linkerd-proxy, image: proxy}\n',
    ),
  )
  await allow()
  expect(text()).toContain('port: 4143')
  expect(await status('shop/deploy/web', 'shop/svc/export:8080')).toBe(0)
})

test('a load balancer in the network of the pods keeps its address', async () => {
  const { allow, text } = platform('vpc-client')
  await allow()
  expect(text()).toContain('10.0.3.17/32')
  expect(text()).not.toContain('world')
})

test.each([
  ['node-cache', '10.0.0.0/8', ['any pod → every pod of shop, every port']],
  ['node-cache', '10.244.1.10/32', []],
  ['redirect', '10.0.0.0/8', []],
])('%s: a rule for %s is open if the engine matches pods by address', async (name, cidr, expected) => {
  const { items } = platform(name, egress(`{from: [{ipBlock: {cidr: ${cidr}}}]}`, 'Ingress'))
  expect((await items('open')).filter((title) => title.includes('→'))).toEqual(expected)
})

test('a pod that calls its own Service needs a rule', async () => {
  const { items, run, flows } = platform('node-cache', egress('', 'Ingress'))
  const flow = JSON.parse(readFileSync(flows, 'utf8').split('\n')[0])
  const pod = { ...flow.backend, port: 0, labels: { app: 'db', tier: 'data' } }
  writeFileSync(flows, JSON.stringify({ ...flow, pod }))
  expect(await items('denied')).toContain('shop/db → shop/db:5432')
  expect((await run('policy', 'audit', '--flows', flows)).code).toBe(1)
  expect((await run('explain', 'shop/deploy/db', 'db:5432')).code).toBe(1)
})

test.each([
  ['dns-widened', /cancels the list of allowed lookups in CiliumNetworkPolicy shop\/web/, (objects: string) => objects],
  [
    'redirect',
    /request rules of CiliumNetworkPolicy shop\/db were not evaluated/,
    (objects: string) => `${objects}---
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: db, namespace: shop, labels: {app.kubernetes.io/managed-by: Helm}, annotations: {meta.helm.sh/release-name: base, meta.helm.sh/release-namespace: shop}}
spec: {endpointSelector: {}, ingress: [{toPorts: [{ports: [{port: '80', protocol: TCP}], rules: {http: [{path: /}]}}]}]}
`,
  ],
])('%s: the review warns that %s', async (name, expected, edit) => {
  expect(JSON.stringify(await platform(name, edit).review())).toMatch(expected)
})

test('kube-router: a rule that it also applies to the other direction is no unused rule', async () => {
  const { allow, items, flows } = platform('node-cache', (objects) => objects.replaceAll('calico-node', 'kube-router'))
  const flow = JSON.parse(readFileSync(flows, 'utf8').split('\n')[0])
  const pod = { ...flow.pod, name: 'dump-1', workload: { kind: 'CronJob', name: 'dump' }, labels: { app: 'dump' } }
  writeFileSync(
    flows,
    [flow, { ...flow, pod: { ...pod, address: '10.244.1.77' } }].map((one) => JSON.stringify(one)).join('\n'),
  )
  await allow()
  expect(await items('unused')).toEqual([])
})
