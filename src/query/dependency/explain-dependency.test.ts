import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { nodeIps } from '#model/node'
import { parseInputs } from '../analyze'
import { queryCheck } from '../check'
import { queryAllowRule } from './allow-rule'
import { describeProblem } from './describe-problem'
import { explainDependency, parseQuestion } from './explain-dependency'
import { connectionMatcher } from './select-dependency'

const demo = ['cluster', 'ingress', 'policies']
  .map((name) => readFileSync(`samples/demo/${name}.yaml`, 'utf8'))
  .join('---\n')
const contextOf = (text = demo) => parseInputs({ manifests: [{ name: 'demo', text }] })
const problemsOf = (context) => runWithProgress(queryCheck({ context })).findings
const explain = (request, text = demo) => {
  const context = contextOf(text)
  return explainDependency(parseQuestion(context, request), { context, problems: problemsOf(context) })
}
const failedStage = (request, text?) => explain(request, text).stages.find(({ status }) => status === 'failed')

test.each([
  'shop/catalog',
  'catalog',
  'shop/svc/catalog:80',
  'shop/Deployment/catalog:8080',
  'catalog.shop.svc.cluster.local',
  'http://catalog.shop/items',
  '10.96.0.40',
])('%s names the same dependency, which passes every stage that the objects show', (to) => {
  const { title, status, sentence, stages } = explain({ source: 'shop/web', to })
  expect([title, status]).toEqual(['shop/web → shop/catalog 80/TCP', 'ok'])
  expect(sentence).toContain('Not checked: response')
  expect(stages.slice(0, 4).map((one) => `${one.stage} ${one.status}`)).toEqual([
    'name ok',
    'service ok',
    'policy ok',
    'pods ok',
  ])
})

test.each([
  ['name', /no Service shop\/catalogue/, { source: 'shop/web', to: 'catalogue.shop.svc' }, []],
  [
    'name',
    /time out/,
    { source: 'shop/web', to: 'shop/catalog' },
    ['k8s-app: kube-dns } }\n      ports', 'k8s-app: other } }\n      ports'],
  ],
  ['service', /has no port 81; it has 80/, { source: 'shop/web', to: 'shop/catalog:81' }, []],
  ['policy', /shop\/db-access isolates/, { source: 'analytics/report', to: 'shop/db' }, []],
  ['pods', /has app=reports/, { to: 'report.analytics' }, []],
  ['pods', /has app=reports/, { to: 'shop.example.com/reports' }, []],
  ['route', /no rule matches/, { to: 'https://other.example.com/' }, []],
])('the %s stage fails with %s', (stage, text, request, [before = '', after = '']) => {
  expect(failedStage(request, demo.replaceAll(before || '\0', after))).toMatchObject({
    stage,
    text: expect.stringMatching(text),
  })
})

test('a policy for one external address is unknown until traffic shows the address of the name', () => {
  const [context, request] = [contextOf(), { source: 'payments/gateway', to: 'https://api.bank.example' }]
  const policyWith = (observed) =>
    explainDependency(parseQuestion(context, request), { context, problems: [], observed }).stages.find(
      ({ stage }) => stage === 'policy',
    )?.status
  expect(policyWith(undefined)).toBe('unknown')
  expect(policyWith({ connections: 1, addresses: ['198.51.100.80'] })).toBe('ok')
  expect(policyWith({ connections: 0, addresses: ['198.51.100.81'] })).toBe('failed')
})

test('a declared name without a Service fails only if check reports it', () => {
  const text = demo.replaceAll('http://catalog"', 'http://assistant:80"')
  expect(explain({ source: 'shop/web', to: 'shop/svc/assistant' }, text).status).toBe('unknown')
})

test('a Service without a source lists its callers, and an unknown name gets a suggestion', () => {
  expect(explain({ to: 'db.shop.svc.cluster.local' }).callers.map((id) => id.split('/')[2])).toEqual([
    'report',
    'db-backup',
    'catalog',
    'checkout',
  ])
  expect(() => explain({ to: 'shop/catalg' })).toThrow(/did you mean shop\/catalog/)
})

test('each problem links to a page that fails', () => {
  const context = contextOf()
  const links = problemsOf(context)
    .filter(({ severity }) => severity !== 'info')
    .flatMap((one) => describeProblem(context, one).dependencies)
  expect(links.map(({ title }) => title)).toEqual(['http://shop.example.com/reports', 'analytics/report → shop/db'])
  for (const { question } of links) expect(explain(question).status).toBe('failed')
})

test('the offered rule allows the denied connection in each direction that denies it, and nothing else', () => {
  const request = { source: 'analytics/report', to: 'shop/svc/cache' }
  const { yaml = '' } = queryAllowRule(contextOf(), request)
  expect(yaml.match(/name: allow.*/g)).toEqual([
    'name: allow-report-to-cache-6379',
    'name: allow-cache-from-report-6379',
  ])
  const after = contextOf(`${demo}---\n${yaml}`)
  expect(queryAllowRule(after, request).isDenied).toBe(false)
  for (const other of [{ source: 'shop/web' }, { to: 'shop/cache-0:22' }, { to: 'shop/svc/db' }])
    expect(queryAllowRule(after, { ...request, ...other }).isDenied).toBe(true)
})

test('no rule is offered if an admin policy would still deny the connection', () => {
  const admin = `---
apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata: { name: closed }
spec: { priority: 1, subject: { namespaces: {} }, ingress: [{ action: Deny, from: [{ namespaces: {} }] }] }
`
  const rule = queryAllowRule(contextOf(demo + admin), { source: 'shop/web', to: 'shop/svc/catalog' })
  expect(rule).toEqual({ isDenied: true, note: expect.stringContaining('AdminNetworkPolicy closed') })
})

test('the failures of a host-network proxy are those that its backend recorded from its node', () => {
  const context = contextOf()
  const [hop] = parseQuestion(context, { to: 'https://shop.example.com/' }).hops
  const [proxy] = hop.clients
  const nodes = [...context.cluster.nodes.values()]
  const [own, other] = [true, false].map((isOwn) => nodes.find(({ meta }) => (meta.name === proxy.nodeName) === isOwn))
  const matches = connectionMatcher(context, { ...hop, clients: [{ ...proxy, hostNetwork: true }] })
  const from = (source: string) => matches({ source, destination: hop.addresses[0], port: hop.port, protocol: 'TCP' })
  expect([nodeIps(own)[0], nodeIps(other)[0], '203.0.113.9'].map(from)).toEqual([true, false, false])
})
