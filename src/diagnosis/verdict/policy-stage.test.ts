/** What an answer says about the policy that decides a request. */
import { expect, test } from 'vitest'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { authorization, meshPod } from '../../../test/support/mesh-objects'
import { admit, contextOf, ingress, nginx, policy, service, workload } from '../../../test/support/shop-objects'

function ask(source: string | undefined, to: string, objects: unknown[]) {
  const context = contextOf(objects, { namespace: 'shop' })
  return answerQuestion(context, parseQuestion(context, { source, to })).answer
}
const mesh = [meshPod('web', 'sidecar'), meshPod('api', 'sidecar'), service('api')]
const allowAll = authorization({ rules: [{}] })

test.each([
  [[], 'no policy restricts it'],
  [[allowAll], 'allowed by AuthorizationPolicy shop/authz'],
  [[allowAll, admit('api', 'web')], 'allowed by NetworkPolicy shop/api-in and AuthorizationPolicy shop/authz'],
])('a passed policy stage in a mesh names what allows the connection (%#)', (policies, text) => {
  expect(ask('web', 'api:80', [mesh, policies]).stages).toContainEqual({ stage: 'policy', status: 'ok', text })
})

test('a rule for paths behind a rewrite is unknown, and the fix asks for no more input', () => {
  const annotations = { 'nginx.ingress.kubernetes.io/rewrite-target': '/' }
  const { status, causes } = ask(undefined, 'http://shop.example.com/api', [
    mesh,
    nginx(),
    ingress('shop', 'api', { path: '/api', annotations }),
    authorization({ rules: [{ to: [{ operation: { paths: ['/api'] } }] }] }),
  ])
  expect(status).toBe('unknown')
  expect(causes[0]?.finding).toMatchObject({
    message: expect.stringContaining('the route rewrites the path /api'),
    hint: 'compare the rewritten path with the rule, which has paths: [/api]',
  })
})

test.each([
  ['Cluster', 'failed'],
  ['Local', 'failed'],
])('a denied external client with externalTrafficPolicy %s is %s', (externalTrafficPolicy, status) => {
  const exposed = {
    ...service('api', { type: 'LoadBalancer', externalTrafficPolicy }),
    status: { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } },
  }
  const closed = policy('closed', { podSelector: {}, policyTypes: ['Ingress'] })
  const context = contextOf([workload('api'), exposed, closed], { datapath: 'iptables' })
  const question = parseQuestion(context, { source: '198.51.100.7', to: 'shop/svc/api:80' })
  expect(answerQuestion(context, question).answer.status).toBe(status)
})

test.each([[[]], [[workload('ledger')]], [[workload('ledger'), workload('mail')]]])(
  'a policy that stops an external client at one of two workloads is a warning, wherever the pods run (%#)',
  (others) => {
    const next = workload('next', { labels: { app: 'api', track: 'next' } })
    const closed = policy('closed', { podSelector: { matchLabels: { track: 'next' } } })
    const exposed = {
      ...service('api', { type: 'LoadBalancer' }),
      status: { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } },
    }
    const objects = [workload('api'), next, exposed, closed, others]
    const context = contextOf(objects, { datapath: 'iptables' })
    const question = parseQuestion(context, { source: '198.51.100.7', to: 'shop/svc/api:80' })
    expect(answerQuestion(context, question).answer.status).toBe('warning')
  },
)
