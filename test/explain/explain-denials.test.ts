/** `explain` answers for the connection that was asked, and its fix allows that connection and no other. */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { runWords } from '../support/run-words'

/** `files` are names in test/policy/lines. `added` is further YAML. */
async function run(words: readonly string[], files: string, added = '') {
  const inputs = files
    .split(' ')
    .flatMap((name) => ['-f', `test/policy/lines/${name.endsWith('-log') ? name : `${name}.yaml`}`])
  const stdin = (async function* () {
    yield Buffer.from(added)
  })()
  const { out, code } = await runWords([...words, ...inputs, ...(added ? ['-f', '-'] : []), '-o', 'json'], { stdin })
  return { code, ...JSON.parse(out) }
}

/** A source precedes ` <- `. */
async function explain(question: string, files = '', added = '') {
  const { code, verdict } = await run(['explain', ...question.split(' <- ')], `cluster ${files}`.trim(), added)
  return { code, ...verdict, lead: verdict.causes[0]?.finding }
}

const toApiServer = 'dial tcp 10.96.0.1:443: i/o timeout'
const ofZtunnel =
  'src.addr=10.244.3.4:58592 src.workload="web" src.namespace="books" src.identity="spiffe://cluster.local/ns/books/sa/default" dst.addr=10.244.2.5:15008 error="connection timed out"'

describe.each([
  [
    toApiServer,
    'deny dns timeout-log',
    /TCP 6443/,
    'egress for books/web',
    /168.10.1\/32.*168.10.2\/32.*168.10.3\/32/s,
  ],
  [toApiServer, 'inside timeout-log', /TCP 6443/, 'egress for books/web', /6443/],
  [
    'getaddrinfo EAI_AGAIN api',
    'deny lookup-log',
    /cluster DNS/,
    'DNS and egress for books/web, and ingress for books/api',
    /kube-dns/,
  ],
  [
    'books/web <- getaddrinfo EAI_AGAIN api',
    'deny',
    /cluster DNS/,
    'DNS and egress for books/web, and ingress',
    /kube-dns/,
  ],
  ['books/web <- api:80', 'deny', /cluster DNS/, 'DNS and egress for books/web, and ingress', /8080/],
  ['books/web <- 10.96.0.1:443', 'deny dns one-server', /^some connections fail/, 'egress', /168.10.3\/32/],
  [`books/web <- ${toApiServer}`, 'deny dns one-server cilium', /TCP 6443/, 'egress', /kube-apiserver/],
  [
    'books/web <- Failed to connect to login.example.com port 443: Connection timed out',
    'deny dns office',
    /ingress-nginx/,
    'egress',
    /namespaceSelector/,
  ],
  [
    'books/web <- Post "https://cards.example.net/": dial tcp 198.51.100.30:443: i/o timeout',
    'deny dns office',
    /198.51.100.30/,
    'egress',
    /100.30\/32/,
  ],
  [
    'books/web <- connect to cards.example.net:443 timed out',
    'deny dns cilium',
    /no egress to cards\.example\.net/,
    'DNS and egress',
    /matchName: cards/,
  ],
  [ofZtunnel, 'deny', /15008 to pod books\/api/, 'egress for books/web, and ingress', /15008/],
  [
    'identity/login <- connect ETIMEDOUT 10.96.0.30:80',
    'deny',
    /from pod identity\/login/,
    'ingress for books/api',
    /namespaceSelector/,
  ],
  [
    'books/web <- Error from server: dial tcp 10.96.0.30:80: i/o timeout',
    'deny',
    /books\/web for egress/,
    'egress for books/web',
    /8080/,
  ],
])('%s, with %s', (question, files, cause, lacking, rule) => {
  test('names the denial of that connection, and a rule that ends it and opens nothing else', async () => {
    const { code, level, lead, causes } = await explain(question, files)
    expect([code, level]).toEqual([1, 'cause'])
    expect(lead.message).toMatch(cause)
    expect(lead.hint).toContain(`allow ${lacking}`)
    expect(lead.policy).toMatch(rule)
    expect(lead.command).toContain('policy review DIR -n books')
    expect(new Set(causes.map(({ stage }) => stage)).size).toBe(causes.length)
    const objects = files.replace(/ \S+-log/, '')
    const asked = question.includes(' <- ') ? question : `books/web <- ${question}`
    expect((await explain(asked, objects, lead.policy)).causes.filter(({ finding }) => finding.isDenial)).toEqual([])
    const others = [
      ['books/api', '10.96.0.1:443'],
      ['books/api', '198.51.100.30:443'],
      ['books/web', 'books/api:9102'],
      ['ingress-nginx/controller', 'books/api:8080'],
    ]
    for (const ends of files.startsWith('deny') ? others : others.slice(0, 2))
      expect((await run(['policy', 'eval', ...ends], `cluster ${objects}`, lead.policy)).allowed, ends.join()).toBe(
        false,
      )
  })
})

test('the hop from the proxy gives an isolated client no tick', async () => {
  const { stages } = await explain('books/web <- https://login.example.com/', 'deny dns office')
  expect(stages.find(({ stage }) => stage === 'policy').status).toBe('skipped')
})

test('a range that can contain an unknown address leaves a doubt, which names the policies', async () => {
  const { status, lead } = await explain('books/web <- cards.example.net:443', 'deny dns office')
  expect([status, lead.message]).toEqual(['unknown', expect.stringContaining('NetworkPolicy books/office')])
})

test.each([
  ['an unknown client', 'Get "http://10.244.2.5:9102/metrics": context deadline exceeded', 'deny'],
  ['an unknown address', 'books/web <- connect to cards.example.net:443 timed out', 'deny dns'],
])('%s gets no rule', async (_title, question, files) => {
  const { causes } = await explain(question, files)
  expect(causes.length).toBeGreaterThan(0)
  expect(JSON.stringify(causes.map(({ finding }) => [finding.hint, finding.policy]))).not.toMatch(
    /in NetworkPolicy|apiVersion/,
  )
})

test('a selector that picks the wrong pods is the cause, and not their port', async () => {
  const text =
    'connect() failed (111: Connection refused) while connecting to upstream, upstream: "http://10.244.3.7:8888/", host: "door.example.com"'
  expect((await explain(text, 'selector')).causes.map(({ finding }) => finding.code)).toEqual(['check.wrong-workload'])
})

test('the proxy sends the plain HTTP of a request over HTTPS', async () => {
  const { lead } = await explain('$ curl https://login.example.com/\nClient sent an HTTP request to an HTTPS server.')
  expect(lead.message).toContain('a proxy for login.example.com sends plain HTTP')
})

test('a policy is only a candidate for a text that can be the reply of the server', async () => {
  const { verdict } = await run(['explain', 'shop/web', 'db:5432 ERROR: deadlock detected'], 'replied')
  expect([verdict.level, ...verdict.causes.map(({ role }) => role)]).toEqual(['facts', 'hop', 'candidate'])
})

test('the policy stage says that HTTP rules were not evaluated', async () => {
  const policy = `${readFileSync('test/policy/lines/cilium.yaml', 'utf8')}
---
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: api, namespace: books}
spec: {endpointSelector: {}, ingress: [{toPorts: [{ports: [{port: '8080', protocol: TCP}], rules: {http: [{path: /}]}}]}]}
`
  const { stages } = await explain('books/web <- api:80', '', policy)
  expect(stages.find(({ stage }) => stage === 'policy').text).toContain('were not evaluated')
})

test('a failed lookup of a Service with several ports opens none of them', async () => {
  const service =
    'apiVersion: v1\nkind: Service\nmetadata: {name: both, namespace: books}\nspec: {clusterIP: 10.96.9.9, selector: {app: api}, ports: [{name: a, port: 8080}, {name: b, port: 8084}]}\n'
  const { lead } = await explain('books/web <- getaddrinfo EAI_AGAIN both', 'deny', service)
  expect(lead.hint).toMatch(/^allow DNS for books\/web .*Also allow the port/)
  expect(lead.policy).not.toMatch(/808\d/)
})
