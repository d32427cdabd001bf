/** Without a record, `policy review --base` claims nothing about an operator's pods that the files do not show. */
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'

type Edit = (text: string) => string

const manifest =
  (apiVersion: string, kind: string) =>
  (name: string, spec: string): string =>
    `---\napiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: ${name}, namespace: shop}\nspec: ${spec}\n`
const policy = manifest('networking.k8s.io/v1', 'NetworkPolicy')
const database = (name: string): string => manifest('postgresql.cnpg.io/v1', 'Cluster')(name, '{instances: 1}')
const broker = (name: string, spec = '{replicas: 3}'): string =>
  manifest('rabbitmq.com/v1beta1', 'RabbitmqCluster')(name, spec)
const fromOperator = '{from: [{namespaceSelector: {matchLabels: {team: operators}}}], ports: [{port: 8000}]}'
const rulesFor = (name: string, labels: string): string =>
  policy(name, `{podSelector: {matchLabels: {${labels}}}, ingress: [${fromOperator}]}`)
const [ofPg, ofWeb] = [rulesFor('pg', 'cnpg.io/cluster: pg'), rulesFor('web', 'app: web')]
const add =
  (...more: string[]): Edit =>
  (text) =>
    text + more.join('')
const replace =
  (old: string, next: string): Edit =>
  (text) =>
    text.replace(old, next)
const annotate = (entry: string): Edit => replace('annotations: {}', `annotations: {${entry}}`)

async function review(edit: Edit): Promise<{ code: number; text: string }> {
  const { write, run } = copyOfCase('operator', 'test/review-files/changes')
  const pods = '{metadata: {labels: {app: web}, annotations: {}}, spec: {containers: [{name: web, image: web}]}}'
  const base = [
    policy('deny', '{podSelector: {}, policyTypes: [Ingress]}'),
    manifest('apps/v1', 'Deployment')('web', `{selector: {matchLabels: {app: web}}, template: ${pods}}`),
    database('pg'),
    ofPg,
    ofWeb,
  ].join('')
  write('base/all.yaml', base)
  write('change/all.yaml', edit(base))
  const { code, out } = await run('policy review ./change --base ./base')
  return { code, text: out.replaceAll(/\s+/g, ' ') }
}

test.each([
  ['another resource of its kind', add(database('orders'))],
  ['other pods, in the same change', add(broker('mq'), rulesFor('more', 'app: web'))],
  ['a workload of the same name', add(broker('web'))],
  ["another operator's resource of the same name", add(broker('pg'))],
  ['another kind of the same name', add(manifest('postgresql.cnpg.io/v1', 'Pooler')('pg', '{instances: 1}'))],
  ['its name and an unknown label', add(database('orders'), rulesFor('orders', 'cnpg.io/cluster: orders, app: web'))],
])('a new resource is not covered by a policy for %s', async (_, edit) => {
  expect(await review(edit)).toEqual({ code: 3, text: expect.stringContaining('an operator may create pods') })
})

test.each([
  ['is deleted', replace(fromOperator, '')],
  ['is deleted with its policy', replace(ofPg, '')],
  ['gets another port', replace('8000', '8001')],
  ['gets another selector', replace('cluster: pg', 'cluster: gp')],
])("the result is unknown if a rule of an operator's pods %s", async (_, edit) => {
  expect(await review(edit)).toEqual({ code: 3, text: expect.stringContaining('Cluster pg may have pods') })
})

test.each([
  ['is widened', replace('port: 8000', 'port: 8000, endPort: 8001')],
  ['is deleted with its resource', replace(database('pg') + ofPg, '')],
])("a change passes if a rule of an operator's pods %s", async (_, edit) => {
  expect(await review(edit)).toMatchObject({ code: 0 })
})

test.each([
  [
    'a resource that a policy names',
    'Cluster orders',
    add(database('orders'), rulesFor('orders', 'cnpg.io/cluster: orders')),
  ],
  [
    'a resource whose pod labels a policy selects',
    'RabbitmqCluster mq',
    add(broker('mq', '{replicas: 3, podLabels: {app: web}}')),
  ],
  [
    'a resource with unknown fields',
    'Kibana shop/kb',
    add(manifest('kibana.k8s.elastic.co/v1', 'Kibana')('kb', '{count: 1}')),
  ],
  [
    'a collector',
    'OpenTelemetryCollector shop/otel',
    add(manifest('opentelemetry.io/v1beta1', 'OpenTelemetryCollector')('otel', '{mode: deployment}')),
  ],
  ['more instances', 'Cluster pg', replace('instances: 1', 'instances: 3')],
  ['a new address', 'Cluster pg', replace('instances: 1', "instances: 1, endpointURL: 'https://s3.example.com'")],
  ['a deleted resource', 'Cluster pg', replace(database('pg'), '')],
  [
    'an injected sidecar',
    'the pod annotations of Deployment shop/web',
    annotate("vault.hashicorp.com/agent-inject: 'true'"),
  ],
  [
    'a topic with replicas',
    'KafkaTopic shop/t',
    add(manifest('kafka.strimzi.io/v1beta2', 'KafkaTopic')('t', '{replicas: 3}')),
  ],
  [
    'a key named port',
    'ExternalSecret shop/s',
    add(manifest('external-secrets.io/v1', 'ExternalSecret')('s', "{target: {template: {data: {port: '5432'}}}}")),
  ],
])('a change passes, and names %s as not judged', async (_, name, edit) => {
  const { code, text } = await review(edit)
  expect([code, text]).toEqual([0, expect.stringContaining(`Portolan did not judge ${name}.`)])
  expect(text).not.toContain('affects no access')
})

test('a checksum in a pod annotation affects no access', async () => {
  expect((await review(annotate('checksum/config: abc'))).text).toContain('The change affects no access.')
})
