import { expect, test } from 'vitest'
import { runWithProgress } from '#base/progress-generator'
import { answerQuestion } from '#query/dependency/answer-question'
import { parseQuestion } from '#query/dependency/parse-question'
import { declaredMap } from '#query/map/declared-map'
import {
  alias,
  app,
  contextOf,
  manifest,
  namespace,
  policy,
  service,
  workload,
} from '../../../test/support/shop-objects'
import { checkCluster } from './check-cluster'

const dns = { ports: [{ port: 53, protocol: 'UDP' }, { port: 53 }] }
const client = workload('web', { container: { env: [{ name: 'API_URL', value: 'https://pay.example.com' }] } })

test.each([
  ['allowed', { ports: [{ port: 443 }] }, 'ok', /^$/],
  ['denied', dns, 'unknown', /^whether Deployment shop\/web needs pay.example.com, because .* allows no egress to/],
  ['undecided', { to: [{ ipBlock: { cidr: '192.0.2.0/24' } }] }, 'unknown', /address of pay.example.com is not known$/],
])('check and explain agree on a declared external call that is %s', (_title, rule, status, notChecked) => {
  const egress = policy('web', { podSelector: app('web'), policyTypes: ['Egress'], egress: [dns, rule] })
  const context = contextOf([client, service('web'), egress])
  const { answer } = answerQuestion(context, parseQuestion(context, { to: 'shop/deploy/web' }))
  expect(answer.dependencies).toMatchObject([{ name: 'pay.example.com:443', status }])
  expect(declaredMap(context, []).edges).toMatchObject([{ verdict: status === 'ok' ? 'allowed' : 'unknown' }])
  const result = runWithProgress(checkCluster(context))
  expect(result.status).toBe('ok')
  expect(result.notChecked?.join() ?? '').toMatch(notChecked)
})

const onlyDns = policy('web', { podSelector: app('web'), policyTypes: ['Egress'], egress: [dns] })
const ask = (objects: unknown[], to = 'pay.example.com:443') => {
  const context = contextOf(objects)
  return answerQuestion(context, parseQuestion(context, { source: 'shop/deploy/web', to })).answer
}
const registryOnly = [
  namespace('shop', { 'istio-injection': 'enabled' }),
  manifest('v1', 'ConfigMap', 'istio-system/istio', { data: { mesh: 'outboundTrafficPolicy: {mode: REGISTRY_ONLY}' } }),
]
const entry = manifest('networking.istio.io/v1', 'ServiceEntry', 'pay', {
  spec: { hosts: ['pay.example.com'], ports: [{ number: 443, name: 'tls', protocol: 'TLS' }] },
})
const proxied = workload('web', { env: { API_URL: 'https://pay.example.com', HTTPS_PROXY: 'http://squid:3128' } })

test.each([
  ['a policy denies', [client, onlyDns], 'failed'],
  ['a policy denies, but a proxy can carry', [proxied, onlyDns], 'unknown'],
  ['the mesh blocks, as far as the manifests show', [client, registryOnly], 'unknown'],
  ['a ServiceEntry allows', [client, registryOnly, entry], 'ok'],
])('an external call that %s', (_title, objects, status) => {
  expect(ask(objects).status).toBe(status)
})

test('a denied alias is still shown as an alias', () => {
  const { stages } = ask([client, onlyDns, alias('pay', 'pay.example.com')], 'shop/pay:443')
  expect(stages.slice(0, 2)).toMatchObject([
    { text: 'pay.shop.svc is an alias for pay.example.com' },
    { stage: 'policy', status: 'failed' },
  ])
})
