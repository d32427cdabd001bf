/** `policy isolate`, and the review of a cluster in which a workload is isolated. */
import { describe, expect, test } from 'vitest'
import { deployment, flowsOf } from '../support/cluster-sketch'
import { allowAll, calico, cilium, denyCluster, denySketch, kubeRouter, pluginsByKind } from '../support/deny-cluster'

const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ')

function isolating(objects: string) {
  const cluster = denyCluster(objects)
  const isolate = async (workload: string, ...words: string[]) => {
    const { code, out, err } = await cluster.run('policy', 'isolate', workload, '--from', './cluster.yaml', ...words)
    cluster.write('isolation.yaml', out)
    return { code, out, notes: oneLine(err) }
  }
  /** The exit status of `policy eval` under the last isolation. */
  const status = async (...words: string[]) =>
    (await cluster.run('policy', 'eval', ...words, '--from', './cluster.yaml', '--from', './isolation.yaml')).code
  return { ...cluster, isolate, status }
}

describe.each([...pluginsByKind, { plugin: 'Calico 3.28', objects: calico('3.28.1') }])(
  'under $plugin',
  ({ objects }) => {
    test('an allow-all policy reopens nothing, and other workloads keep their traffic', async () => {
      const { isolate, status } = isolating(objects + allowAll('payments') + allowAll('shop'))
      expect(await isolate('payments/api')).toMatchObject({
        code: 0,
        out: expect.stringContaining('portolan.dev/isolate'),
      })
      expect(await status('shop/deploy/web', 'payments/deploy/api:8080')).toBe(1)
      expect(await status('payments/deploy/api', 'payments/deploy/db:53', '--proto', 'udp')).toBe(1)
      expect(await status('payments/deploy/api', '8.8.8.8:53', '--proto', 'udp')).toBe(1)
      expect(await status('shop/deploy/web', 'payments/deploy/db:5432')).toBe(0)
    })
  },
)

test.each([
  ['Calico', calico()],
  ['Cilium', cilium()],
])('%s also denies a client outside the cluster, and lets the probes of the own node through', async (_, objects) => {
  const { isolate, status } = isolating(objects + allowAll('payments'))
  await isolate('payments/api')
  expect(await status('8.8.8.8', 'payments/deploy/api:8080')).toBe(1)
  expect(await status('node/a', 'payments/pod/api-5d8f6b94c7-x2x4z:8080')).toBe(0)
})

test('the notes name the other pods, the callers, the limits and the command that undoes it', async () => {
  const others = `${deployment('payments/canary').replace('labels: {app: canary}', 'labels: {app: api}').replace('{app: canary}', '{app: api}')}---
{apiVersion: v1, kind: Service, metadata: {namespace: payments, name: api}, spec: {clusterIP: 10.96.0.7, selector: {app: api}, ports: [{port: 8080}]}}
${deployment('shop/cart').replace('image: x', "image: x, env: [{name: PAY_URL, value: 'http://api.payments:8080'}]")}`
  const { notes } = await isolating(pluginsByKind[1].objects + others).isolate('payments/api')
  expect(notes).toContain('Those labels also cut off Deployment payments/canary.')
  expect(notes).toContain('The declared calls: shop/cart → payments/')
  expect(notes).toContain('from outside the cluster, which this ClusterNetworkPolicy does not deny')
  expect(notes).toContain(
    "kubectl delete clusternetworkpolicy.networking.k8s.aws -l 'portolan.dev/isolate=payments.deployment.api'",
  )
})

test.each(['Fail', 'Ignore'])('it warns of a webhook only if that is required: %s', async (policy) => {
  const webhook = `---
{apiVersion: v1, kind: Service, metadata: {namespace: payments, name: api}, spec: {selector: {app: api}, ports: [{port: 443}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks: [{name: guard.example.com, failurePolicy: ${policy}, rules: [{operations: [CREATE], resources: [pods]}], clientConfig: {service: {namespace: payments, name: api}}}]
`
  const { notes } = await isolating(calico() + webhook).isolate('payments/api')
  expect(/guard.example.com, with failurePolicy: Fail.*CREATE pods/.test(notes)).toBe(policy === 'Fail')
})

test('it names a policy that can allow a connection first', async () => {
  const first = `---
apiVersion: policy.networking.k8s.io/v1alpha1
kind: AdminNetworkPolicy
metadata: {name: monitoring}
spec: {priority: 0, subject: {namespaces: {}}, ingress: [{action: Allow, from: [{namespaces: {}}]}]}
`
  const { notes } = await isolating(pluginsByKind[2].objects + first).isolate('payments/api')
  expect(notes).toContain('because they can come first: AdminNetworkPolicy monitoring.')
})

test('a workload on the host network is refused', async () => {
  expect(await isolating(calico()).isolate('kube-system/calico-node')).toMatchObject({
    code: 2,
    out: '',
    notes: expect.stringContaining('uses the host network'),
  })
})

describe('without deny rules', () => {
  test('it prints the review command that removes the access of the workload', async () => {
    const { close, isolate, print, evaluate } = isolating(kubeRouter)
    await close()
    const { code, out, notes } = await isolate('payments/api', '--from', './policies')
    expect([code, out]).toEqual([2, ''])
    expect(notes).toContain('kube-router has no deny rules')
    const flags = [...notes.matchAll(/--remove '([^']+)'/g)].flatMap(([, pattern = '']) => ['--remove', pattern])
    expect((await print(...flags)).err).toBe('')
    expect(await evaluate('shop/deploy/web', 'payments/deploy/api:8080')).toBe(1)
    expect(await evaluate('payments/deploy/api', 'payments/deploy/db:5432')).toBe(1)
  })

  test('it says that an open namespace has no rules to remove', async () => {
    const { code, notes } = await isolating(kubeRouter).isolate('payments/api')
    expect([code, notes]).toEqual([2, expect.stringContaining('portolan policy review DIR -n payments')])
  })
})

test('the review lists an isolation, and has no item and no repair because of it', async () => {
  const { close, isolate, review, print, write, run, copyPolicies } = isolating(calico())
  await close()
  await isolate('payments/api')
  const failing = flowsOf({ ...denySketch, calls: denySketch.calls.map(([from, to, port]) => [from, to, port, [9]]) })
  write('later.jsonl', failing.replaceAll('ALLOW', 'DROP').replaceAll('T05:', 'T09:'))
  const input = ['--from', './policies', '--from', './isolation.yaml', '--flows', './later.jsonl']
  expect(await review(...input)).toMatchObject({
    code: 0,
    codes: [],
    summary: { stillBlocked: [], isolations: [{ workload: 'payments/Deployment/api' }] },
  })
  expect(oneLine((await print(...input)).out)).toContain(
    'Isolated payments/Deployment/api is cut off. The review proposes no rule because of that. To end the isolation: kubectl delete globalnetworkpolicy.crd.projectcalico.org -l',
  )
  copyPolicies('base')
  write('policies/open.yaml', allowAll('dev').replace(/, ingress: .*\}\n/, '}\n'))
  expect(await review('--base', './base', ...input)).toMatchObject({ code: 0, codes: [] })
  const applied = await run('policy', 'review', '-A', '--from', './cluster.yaml', '--flows', './flows.jsonl', ...input)
  expect(applied.out).toContain('Isolated')
  expect(applied.out).not.toContain('is blocked')
})
