/** `policy review --enforce`: the deny policies of a guarantee, and what it refuses to write. */
import { rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  allowAll,
  calico,
  cilium,
  denyCluster,
  denySketch,
  eks,
  kubeRouter,
  pluginsByKind,
} from '../support/deny-cluster'
import { closedCluster } from '../support/enforcement-cases'

const devToPayments = 'dev/* -> payments/*'
const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ')

describe.each(pluginsByKind)('under $plugin', ({ objects, type }) => {
  test('it writes the kind of that plugin, which an allow-all policy does not override', async () => {
    const { review, denyPolicies, evaluate, write } = denyCluster(objects)
    const result = await review('--enforce', devToPayments, '--except', 'dev/tests -> payments/api:8080')
    expect(result, result.err).toMatchObject({
      code: 0,
      summary: {
        patterns: { guarantees: [{ status: 'holds', state: 'written' }] },
        denyPolicies: [{ pattern: devToPayments, match: 'current', isApplied: false }],
      },
    })
    expect(new Set(denyPolicies().map(({ apiVersion, kind }) => `${apiVersion} ${kind}`))).toEqual(new Set([type]))
    write('open.yaml', allowAll('dev') + allowAll('payments'))
    const status = (client: string, server: string) => evaluate(client, server, '--from', './open.yaml')
    expect(await status('dev/deploy/tool', 'payments/deploy/api:8080')).toBe(1)
    expect(await status('dev/deploy/tests', 'payments/deploy/api:8081')).toBe(1)
    expect(await status('dev/deploy/tests', 'payments/deploy/api:8080')).toBe(0)
    expect(await status('shop/deploy/web', 'payments/deploy/db:5432')).toBe(0)
  })

  test('policy eval names the guarantee, and does not advise overriding its policy', async () => {
    const { review, run, write, denyText } = denyCluster(objects)
    await review('--enforce', devToPayments)
    write('applied.yaml', denyText())
    const input = ['--from', './cluster.yaml', '--from', './applied.yaml']
    const { out } = await run('policy', 'eval', 'dev/deploy/tool', 'payments/deploy/db:5432', ...input)
    expect(oneLine(out)).toContain(`Fix nothing, if the guarantee never ${devToPayments} is meant to block this`)
  })

  test('the internet that it denies is the one that the review tests', async () => {
    const { review } = denyCluster(objects)
    const result = await review('--enforce', 'payments/* -> internet', '--except', 'payments/api -> 8.8.8.0/24:443')
    expect(result, result.err).toMatchObject({ code: 0, summary: { patterns: { guarantees: [{ status: 'holds' }] } } })
  })

  test('the applied policies make the guarantee enforced', async () => {
    const { review, denyText, write } = denyCluster(objects)
    await review('--enforce', devToPayments)
    write('applied.yaml', denyText() + allowAll('payments'))
    const result = await review('--from', './applied.yaml')
    expect(result.summary).toMatchObject({
      patterns: { guarantees: [{ state: 'enforced' }] },
      denyPolicies: [{ isApplied: true }],
    })
    expect(result.apply.denyPolicies).toBeUndefined()
  })
})

describe('a connection that would stop', () => {
  const withCall = { calls: [...denySketch.calls, ['dev/tool', 'payments/db', 5432] as const] }

  test('is named, and nothing is written until the user denies it', async () => {
    const { print, review, listFiles, denyFiles } = denyCluster(calico(), withCall)
    const { code, err } = await print('--enforce', devToPayments)
    expect([code, listFiles()]).toEqual([2, []])
    const [, id = ''] = /(\w{8}) {2}dev\/tool → payments\/db:5432 \(recorded\)/.exec(err) ?? []
    const result = await review('--enforce', devToPayments, '--deny', id)
    expect(result, result.err).toMatchObject({ code: 0, summary: { stopping: { decided: [{}], undecided: [] } } })
    expect(denyFiles()).toHaveLength(1)
  })

  test('keeps working as an exception', async () => {
    const { review, evaluate } = denyCluster(calico(), withCall)
    expect((await review('--enforce', devToPayments, '--except', 'dev/tool -> payments/db:5432')).code).toBe(0)
    expect(await evaluate('dev/deploy/tool', 'payments/deploy/db:5432')).toBe(0)
  })

  test('counts without a record if a setting declares it, and the output says that no traffic was checked', async () => {
    const declared = `${calico()}---
{apiVersion: v1, kind: Service, metadata: {namespace: payments, name: db}, spec: {clusterIP: 10.96.0.7, selector: {app: db}, ports: [{port: 5432}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: dev, name: report}
spec:
  selector: {matchLabels: {app: report}}
  template: {metadata: {labels: {app: report}}, spec: {containers: [{name: c, image: x, env: [{name: DB_URL, value: 'postgres://db.payments:5432/x'}]}]}}
`
    const { run } = denyCluster(declared)
    const enforce = (...words: string[]) =>
      run('policy', 'review', './policies', '--from', './cluster.yaml', '--enforce', devToPayments, ...words)
    expect(await enforce()).toMatchObject({
      code: 2,
      err: expect.stringContaining('dev/report → payments/db:5432 (declared)'),
    })
    const { out } = await enforce('--except', 'dev/report -> payments/db:5432')
    expect(out).toContain('No traffic was checked.')
    expect(out).toMatch(/portolan policy apply \S+ --deny-policies/)
  })

  test.each([
    ['--allow', '--enforce'],
    ['--enforce', '--allow'],
  ])('can be a part of a wide allowed pattern, with %s before %s', async (first, second) => {
    const { close, print } = denyCluster()
    const patterns = { '--allow': '*/app=* -> */app=*:*', '--enforce': 'dev/tool -> payments/db' }
    await close()
    expect((await print(first, patterns[first])).code).toBe(0)
    expect(await print(second, patterns[second])).toMatchObject({
      code: 2,
      err: expect.stringContaining("would stop a part of the allowed pattern '*/app=* -> */app=*:*'"),
    })
  })

  test('could be in another namespace, so -n is refused', async () => {
    const { print } = denyCluster()
    expect(await print('-n', 'payments', '--enforce', devToPayments)).toMatchObject({
      code: 2,
      err: expect.stringContaining('review with -A'),
    })
  })
})

describe('the platform', () => {
  const dns = `---
apiVersion: v1
kind: Pod
metadata: {namespace: kube-system, name: coredns, uid: dns, labels: {k8s-app: kube-dns}}
spec: {nodeName: a, containers: [{name: c, image: coredns}]}
status: {phase: Running, podIP: 10.244.0.2, conditions: [{type: Ready, status: 'True'}]}
---
{apiVersion: v1, kind: Service, metadata: {namespace: kube-system, name: kube-dns}, spec: {clusterIP: 10.96.0.10, selector: {k8s-app: kube-dns}, ports: [{name: dns, port: 53, protocol: UDP}, {name: tcp, port: 53}]}}
`

  test('keeps cluster DNS if the pattern does not name it', async () => {
    const { review, evaluate } = denyCluster(calico() + dns)
    expect((await review('--enforce', 'dev/* -> *')).code).toBe(0)
    expect(await evaluate('dev/deploy/tool', 'kube-system/pod/coredns:53', '--proto', 'udp')).toBe(0)
    expect(await evaluate('dev/deploy/tool', 'kube-system/pod/coredns:9153')).toBe(1)
  })

  test.each(['dev/* -> *:53/UDP', 'dev/* -> 10.244.0.0/16'])('loses no DNS to %s', async (pattern) => {
    const { print, listFiles } = denyCluster(calico() + dns)
    expect(await print('--enforce', pattern)).toMatchObject({ code: 2, err: expect.stringContaining(':53') })
    expect(listFiles()).toEqual([])
  })

  test('keeps a webhook that the API server calls through a pod', async () => {
    const webhook = `---
apiVersion: v1
kind: Pod
metadata: {namespace: kube-system, name: tunnel, uid: tunnel, labels: {k8s-app: konnectivity-agent}}
spec: {nodeName: a, containers: [{name: c, image: x}]}
status: {phase: Running, podIP: 10.244.0.3, conditions: [{type: Ready, status: 'True'}]}
---
{apiVersion: v1, kind: Service, metadata: {namespace: dev, name: tool}, spec: {clusterIP: 10.96.0.8, selector: {app: tool}, ports: [{port: 443, targetPort: 8080}]}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: tool}
webhooks: [{name: tool.example.org, clientConfig: {service: {namespace: dev, name: tool}}, sideEffects: None, admissionReviewVersions: [v1], rules: [{operations: [CREATE], apiGroups: [''], apiVersions: [v1], resources: [pods]}]}]
`
    const { print } = denyCluster(calico() + webhook)
    expect(await print('--enforce', '* -> dev/tool')).toMatchObject({
      code: 2,
      err: expect.stringContaining('the API server calls dev/tool through the pod kube-system/tunnel'),
    })
    const excepted = await print('--enforce', '* -> dev/tool', '--except', 'kube-system/* -> dev/tool:8080')
    expect(excepted.code, excepted.err).toBe(0)
  })

  test('a denial of the metadata address names what can need it, and its other addresses', async () => {
    const { code, out } = await denyCluster().print('--enforce', '* -> 169.254.169.254:80')
    expect(code).toBe(0)
    expect(oneLine(out)).toContain('CSI drivers can need this address, and some clouds also answer on fd00:ec2::254')
  })
})

describe('a refusal has status 2, gives the reason and changes no file', () => {
  const gkeNode = `---
{apiVersion: v1, kind: Node, metadata: {name: g, uid: g, labels: {cloud.google.com/gke-nodepool: p}}, status: {nodeInfo: {kubeletVersion: v1.33.5-gke.1}}}
`
  const ambient = `---
{apiVersion: v1, kind: Namespace, metadata: {name: payments, labels: {istio.io/dataplane-mode: ambient}}}
---
apiVersion: v1
kind: Pod
metadata: {namespace: payments, name: cache, uid: cache, labels: {app: cache}, annotations: {ambient.istio.io/redirection: enabled}}
spec: {nodeName: a, containers: [{name: c, image: x}]}
status: {phase: Running, podIP: 10.244.0.4}
`
  const earlierPass = `---
apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: {name: delegate, uid: delegate}
spec: {tier: Admin, priority: 1, subject: {namespaces: {}}, ingress: [{action: Pass, from: [{namespaces: {}}]}]}
`
  const publicPod = `---
{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: six, uid: six, labels: {app: six}}, spec: {nodeName: a, containers: [{name: c, image: x}]}, status: {phase: Running, podIP: '2600:1f14::5'}}
`
  test.each([
    ['an unknown plugin', '', devToPayments, 'does not show a network plugin with deny rules'],
    ['kube-router', kubeRouter, devToPayments, 'kube-router has no deny rules'],
    ['Calico 3.31', calico('3.31.2'), devToPayments, 'which has it from 3.32'],
    ['the defective agent of EKS', eks('1.3.0'), devToPayments, 'which has it from 1.3.1'],
    ['Cilium 1.15', cilium('', '1.15.9'), devToPayments, 'enableDefaultDeny from 1.16'],
    ['Cilium without its switch', cilium("enable-non-default-deny-policies: 'false'"), devToPayments, 'could close'],
    ['Dataplane V2', cilium('', '1.18.2', 'anetd') + gkeNode, devToPayments, 'not known to support'],
    ['a DNS name', cilium(), 'dev/* -> api.example.org', 'no deny rule can have a DNS name'],
    ['a client outside', calico(), 'internet -> payments/*', 'cannot deny a client outside the cluster'],
    ['the nodes as a client', cilium(), 'nodes -> payments/*', 'probes of the kubelet'],
    ['all link-local addresses', calico(), 'dev/* -> 169.254.0.0/16', 'includes 169.254.169.254'],
    ['the address of Cloud DNS', calico() + gkeNode, '* -> 169.254.169.254', 'as in 169.254.169.254:80'],
    ['pods with public addresses', calico() + publicPod, 'dev/* -> internet', 'shop/six has a public address'],
    ['the pod network under Cilium', cilium(), 'dev/* -> 10.244.0.0/16', 'would still reach'],
    ['a range that may get pods under Cilium', cilium(), 'dev/* -> 10.244.99.0/24', 'may get pods'],
    ['one port inside a tunnel', calico() + ambient, 'dev/* -> payments/*:5432', 'in one tunnel'],
    ['an earlier Pass', calico() + earlierPass, devToPayments, 'ClusterNetworkPolicy delegate is not evaluated after'],
  ])('%s', async (_, objects, pattern, reason) => {
    const { print, listFiles } = denyCluster(objects)
    expect(await print('--enforce', pattern)).toMatchObject({ code: 2, out: '', err: expect.stringContaining(reason) })
    expect(listFiles()).toEqual([])
  })

  test('an exception for a DNS name', async () => {
    const { print } = denyCluster(cilium())
    const { code, err } = await print('--enforce', 'dev/* -> internet', '--except', 'dev/tool -> api.example.org:443')
    expect([code, err]).toEqual([2, expect.stringContaining('cannot be left out')])
  })

  test('an id in place of a pattern', async () => {
    const { code, err } = await denyCluster().print('--enforce', '0123abcd')
    expect([code, err]).toEqual([2, expect.stringContaining('--enforce')])
  })
})

test('Cilium also denies a client outside the cluster', async () => {
  const result = await denyCluster(cilium()).review('--enforce', 'internet -> payments/db')
  expect(result, result.err).toMatchObject({ code: 0, summary: { patterns: { guarantees: [{ status: 'holds' }] } } })
})

describe('the limits', () => {
  test('only a guarantee with labels can be escaped by relabeling', async () => {
    const { review } = denyCluster()
    const { summary } = await review('--enforce', devToPayments, '--enforce', 'shop/* -> payments/db')
    expect(Object.fromEntries(summary.denyPolicies.map(({ pattern, limits }) => [pattern, limits]))).toEqual({
      [devToPayments]: [],
      'shop/* -> payments/db': [{ kind: 'relabeling', namespaces: ['payments'] }],
    })
  })

  test('a glob covers the namespaces of today, and a new one makes the policies outdated', async () => {
    const { print, review, record } = denyCluster()
    expect(oneLine((await print('--enforce', 'dev*/* -> payments/*')).out)).toContain("covers only today's namespaces")
    record({ ...denySketch, workloads: [...denySketch.workloads, 'dev2/tool'], objects: calico() })
    expect((await review()).summary.denyPolicies).toMatchObject([{ match: 'outdated' }])
    expect((await print()).out).toContain('its deny policies do not list dev2')
    expect((await review('--enforce', 'dev*/* -> payments/*')).summary.denyPolicies).toMatchObject([
      { match: 'current' },
    ])
  })
})

describe('later decisions', () => {
  test('an exception with its --allow in a closed cluster rewrites the deny policies', async () => {
    const { close, review, evaluate } = denyCluster()
    await close()
    expect((await review('--enforce', devToPayments)).code).toBe(0)
    const call = 'dev/tests -> payments/api:8080'
    const result = await review('--never', devToPayments, '--except', call, '--allow', call)
    expect(result, result.err).toMatchObject({ code: 0, summary: { denyPolicies: [{ match: 'current' }] } })
    expect(await evaluate('dev/deploy/tests', 'payments/deploy/api:8080')).toBe(0)
  })

  test('removing an exception denies its connections again, and deletes the policy that it needed', async () => {
    const { review, denyFiles, denyText, write, evaluate, run } = denyCluster()
    const exception = 'dev/tests -> payments/api:8080'
    await review('--enforce', devToPayments, '--except', exception)
    expect(denyFiles()).toHaveLength(2)
    write('applied.yaml', denyText())
    const { apply } = await review('--remove', exception, '--from', './applied.yaml')
    expect(denyFiles()).toHaveLength(1)
    const [, ...words] = apply.denyPolicies.deletions[0].split(' ')
    const plan = await run(
      ...words,
      '--adopt',
      '--dry-run',
      '--from',
      './cluster.yaml',
      '--from',
      './applied.yaml',
      '-o',
      'json',
    )
    expect(JSON.parse(plan.out).changes).toEqual([
      { policy: expect.stringMatching(/^ClusterNetworkPolicy never-dev-\S+-1$/), action: 'update' },
      { policy: expect.stringMatching(/^ClusterNetworkPolicy never-dev-\S+-2$/), action: 'delete' },
    ])
    expect(await evaluate('dev/deploy/tests', 'payments/deploy/api:8080')).toBe(1)
  })

  test('an exception is refused if only the cluster has the deny policies', async () => {
    const { review, write, denyText } = denyCluster()
    await review('--enforce', devToPayments)
    write('applied.yaml', denyText())
    await review('--remove', devToPayments)
    const flags = ['--never', devToPayments, '--except', 'dev/tests -> payments/api:8080', '--from', './applied.yaml']
    expect(await review(...flags)).toMatchObject({ code: 2, err: expect.stringContaining('that these files lack') })
    expect((await review(...flags.with(0, '--enforce'))).code).toBe(0)
  })

  test('--remove deletes the policies, and keeps the guarantee', async () => {
    const { review, denyFiles } = denyCluster()
    await review('--enforce', devToPayments)
    expect(await review('--remove', devToPayments)).toMatchObject({ code: 1, codes: ['guarantee-violated'] })
    expect(denyFiles()).toEqual([])
  })

  test('policies whose guarantee was deleted are listed with the flag that deletes them', async () => {
    const { review, print, path, denyFiles } = denyCluster()
    await review('--enforce', devToPayments)
    rmSync(path('policies/portolan-decisions.txt'))
    expect(oneLine((await print()).out)).toContain(
      `no longer a guarantee. To lift the denial, add --remove '${devToPayments}'`,
    )
    await review('--remove', devToPayments)
    expect(denyFiles()).toEqual([])
  })

  test('a kustomization lists the files for as long as they exist', async () => {
    const { review, write, read, denyFiles } = denyCluster()
    write('policies/kustomization.yaml', 'resources: []\n')
    await review('--enforce', devToPayments)
    expect(read('policies/kustomization.yaml')).toContain(denyFiles()[0])
    await review('--remove', devToPayments)
    expect(read('policies/kustomization.yaml')).not.toContain('never-')
  })
})

test('a trial says that it does not lift the guarantee', async () => {
  const { review, run, write, denyText } = denyCluster()
  await review('--enforce', devToPayments)
  write('applied.yaml', denyText())
  const { err } = await run('policy', 'trial', '-n', 'payments', '--from', './cluster.yaml', '--from', './applied.yaml')
  expect(oneLine(err)).toContain(`A trial does not lift the guarantee never ${devToPayments}.`)
})

test('--fail-on unapplied names the policy first, and asks nothing about the namespaces that stay open', async () => {
  const { print, review } = denyCluster()
  await review('--enforce', devToPayments)
  const { code, out } = await print('--fail-on', 'unapplied')
  expect([code, out]).toEqual([
    1,
    expect.stringMatching(/^NOT READY +The cluster lacks ClusterNetworkPolicy never-dev/),
  ])
  expect((await review('--fail-on', 'unapplied')).items).toEqual([])
})

describe('beside a handwritten cluster-wide denial', () => {
  const fence = (namespace: string, from: string): string => `---
apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: {name: fence}
spec:
  tier: Admin
  priority: 50
  subject: {namespaces: {matchLabels: {kubernetes.io/metadata.name: ${namespace}}}}
  ingress: [{action: Deny, from: [{namespaces: {matchLabels: {kubernetes.io/metadata.name: ${from}}}}]}]
`

  test('no choice promises to allow a connection that it denies', async () => {
    const { review, write } = closedCluster()
    const { items } = await review('--from', write('fence.yaml', fence('data', 'shop')))
    const denied = items.find(({ code }) => code === 'connection-denied')
    expect(denied.choices.map(({ verb }) => verb)).toEqual(['deny'])
  })

  test('an allowed pattern that it denies is stored, and its item names the policy', async () => {
    const { review, write } = closedCluster()
    write('policies/fence.yaml', fence('data', 'shop'))
    const { code, items } = await review('--allow', 'shop/* -> data/*:9000')
    const denied = items.find((item) => item.code === 'pattern-denied')
    expect([code, denied.choices.map(({ verb }) => verb)]).toEqual([1, ['remove']])
    expect(denied.facts).toContainEqual({ kind: 'deny-rule', policies: ['ClusterNetworkPolicy fence'] })
  })
})

test('a range with the address of a Service is refused where the plugin sees that address', async () => {
  const service =
    '---\n{apiVersion: v1, kind: Service, metadata: {namespace: payments, name: api}, spec: {clusterIP: 172.20.0.9, selector: {app: api}, ports: [{port: 8080}]}}\n'
  const { review, denyFiles } = denyCluster(eks() + service)
  expect(await review('--enforce', 'shop/* -> 172.16.0.0/12')).toMatchObject({
    code: 2,
    err: expect.stringContaining('the address of Service payments/api'),
  })
  expect(denyFiles()).toEqual([])
})
