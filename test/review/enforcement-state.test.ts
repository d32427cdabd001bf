/** "Closed" and "holds" count only the policies that the cluster enforces. */
import { mkdirSync, readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { caseFile, closedCluster, withFiles } from '../support/enforcement-cases'
import { runWords } from '../support/run-words'

const daily = ['--fail-on', 'unapplied']

test('a healthy cluster that 0.10.0 closed passes the daily job', async () => {
  const { review, print } = closedCluster()
  expect(await review(...daily)).toMatchObject({
    code: 0,
    guarantee: { state: 'enforced' },
    denial: { state: 'enforced' },
  })
  expect((await print()).out).toMatch(/^READY +3 of 4 namespaces are closed, and/)
})

describe.each([
  ['flannel', 'add a policy agent'],
  ['aws-off', 'enableNetworkPolicy'],
  ['cilium-audit', 'policy-audit-mode'],
  ['cilium-never', 'enable-policy'],
])('with %s, which enforces nothing', (plugin, fix) => {
  test('the daily job fails, and its first line says how to turn enforcement on', async () => {
    const { code, out } = await closedCluster(plugin).print(...daily)
    expect([code, out.split('\n\n')[0]]).toEqual([1, expect.stringContaining(fix)])
    expect(out).not.toMatch(/(?:is|are) closed|holds/)
  })

  test('the files are ready, and no namespace is enforced', async () => {
    const { code, started, guarantee, denial } = await closedCluster(plugin).review()
    expect([code, started.flatMap(({ enforced }) => enforced)]).toEqual([0, []])
    for (const claim of [guarantee, denial])
      expect(claim).toMatchObject({ state: 'applied', enforcement: { answer: 'no' } })
  })

  test('policy reach finds the connection', async () => {
    expect((await runWords(['policy', 'reach', 'sandbox/* -> data/*', ...closedCluster(plugin).objects])).code).toBe(0)
  })
})

test.each([null, 'knp-down'])('an unknown enforcement (%s) changes the words, and not the status', async (plugin) => {
  const { review, print } = closedCluster(plugin)
  expect(await review(...daily)).toMatchObject({
    code: 0,
    guarantee: { state: 'applied', enforcement: { answer: 'unknown' } },
  })
  expect((await print()).out).toContain('closed if the network plugin enforces')
})

test('a policy agent that is down gets a warning with its node', async () => {
  expect((await closedCluster('knp-down').review()).warnings).toContain('kube-network-policies is not ready on node-1')
})

test('a rule that was applied by hand refutes the guarantee and the denial', async () => {
  expect(await closedCluster().review(...withFiles('hotfix.yaml'))).toMatchObject({
    code: 1,
    guarantee: { state: 'refuted' },
    denial: { state: 'refuted' },
  })
})

test.each([
  ['router', 'refuted'],
  ['calico-3.30', 'refuted'],
  ['knp', 'refuted'],
  ['calico', 'enforced'],
])('under %s, a guarantee that depends on a ClusterNetworkPolicy is %s', async (plugin, state) => {
  const { code, guarantee, warnings } = await closedCluster(plugin).review(
    ...withFiles('guardrail.yaml', 'hotfix.yaml'),
  )
  // No file has the hotfix, so it fails the review either way.
  expect([guarantee.state, code]).toEqual([state, 1])
  expect(warnings.includes('ClusterNetworkPolicy is not enforced')).toBe(state === 'refuted')
})

const evaluate = (...objects: string[]) =>
  runWords(['policy', 'eval', 'shop/deploy/web', 'shop/deploy/db:5432', ...objects])

test.each(['eks', 'antrea', 'ovn', 'cilium'])(
  'the review, eval and reach agree that %s ignores a policy',
  async (name) => {
    const objects = withFiles(`ignored-kinds/${name}.yaml`)
    const empty = `${closedCluster().root}/../empty`
    mkdirSync(empty)
    const pattern = 'shop/web -> shop/db:5432'
    expect((await runWords(['policy', 'review', empty, ...objects, '--never', pattern])).out).toContain('is violated')
    expect((await evaluate(...objects)).out).toMatch(/^ALLOWED/)
    expect((await runWords(['policy', 'reach', pattern, ...objects])).code).toBe(0)
  },
)

test.each([
  ['antrea', 'ClusterNetworkPolicy: false', 'ClusterNetworkPolicy: true'],
  ['ovn', 'priority: 100', 'priority: 99'],
  ['cilium', "network-policy: 'false'", "network-policy: 'true'"],
])('%s enforces that policy once "%s" becomes "%s"', async (name, off, on) => {
  const text = readFileSync(caseFile(`ignored-kinds/${name}.yaml`), 'utf8').replace(off, on)
  expect((await evaluate('--from', closedCluster().write('objects.yaml', text))).out).toMatch(/^DENIED/)
})

test('the denial of an address that no pod can get leaves the calls between pods allowed', async () => {
  expect((await closedCluster().review(...daily, ...withFiles('address-guardrail.yaml'))).code).toBe(0)
})

test.each(['192.0.2.254', '10.99.0.1'])('the denial of %s does not close an open egress', async (address) => {
  const { review, write } = closedCluster()
  const guardrail = readFileSync(caseFile('address-guardrail.yaml'), 'utf8').replaceAll('192.0.2.254', address)
  const { started } = await review('--from', write('guardrail.yaml', guardrail), ...withFiles('open-egress.yaml'))
  expect(started.find(({ namespace }) => namespace === 'shop').enforced).toEqual(['ingress'])
})

test.each([
  ['10.99.0.0/16', 0],
  ['10.244.9.0/24', 3],
])('with pod CIDRs on the nodes, the denial of %s gives the status %i', async (range, code) => {
  const { review, write } = closedCluster()
  const guardrail = readFileSync(caseFile('address-guardrail.yaml'), 'utf8').replace('192.0.2.254/32', range)
  const nodes = [1, 2].map(
    (number) =>
      `{apiVersion: v1, kind: Node, metadata: {name: node-${number}}, spec: {podCIDRs: [10.244.${number}.0/24]}, status: {addresses: [{type: InternalIP, address: 10.8.0.1${number}}]}}`,
  )
  expect((await review(...daily, '--from', write('more.yaml', [guardrail, ...nodes].join('\n---\n')))).code).toBe(code)
})

describe('with the AWS agent turned on', () => {
  function onEks(...more: readonly string[]) {
    const { review, write } = closedCluster(null)
    const agents = readFileSync(caseFile('plugins/aws-off.yaml'), 'utf8').replaceAll('policy=false', 'policy=true')
    return review(...daily, '--from', write('eks.yaml', [agents, ...more].join('\n---\n')))
  }
  const fargateNode = (name: string): string =>
    `{apiVersion: v1, kind: Node, metadata: {name: ${name}, labels: {eks.amazonaws.com/compute-type: fargate}}}`
  const shopOf = ({ started }) => started.find(({ namespace }) => namespace === 'shop')

  test('the daily job passes', async () => {
    expect(await onEks()).toMatchObject({ code: 0, guarantee: { state: 'enforced' } })
  })

  test('a controller that is turned off enforces nothing', async () => {
    const config = `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: kube-system, name: amazon-vpc-cni}, data: {enable-network-policy-controller: 'false'}}`
    expect(await onEks(config)).toMatchObject({ code: 1, guarantee: { enforcement: { answer: 'no' } } })
  })

  test('a namespace on Fargate is not closed', async () => {
    const review = await onEks(fargateNode('node-1'), fargateNode('node-2'))
    expect(review).toMatchObject({ code: 1, guarantee: { state: 'applied', enforcement: { answer: 'no' } } })
    expect(shopOf(review)).toMatchObject({ enforced: [], enforcement: { reason: expect.stringContaining('of shop') } })
  })

  test('one pod on Fargate changes the words of its own namespace only', async () => {
    const pod = `{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: extra}, spec: {nodeName: far, containers: [{name: c, image: x}]}}`
    const review = await onEks(fargateNode('far'), pod)
    expect([shopOf(review).enforcement.answer, review.guarantee.state]).toEqual(['unknown', 'enforced'])
  })
})

test('a node with a pod network and without the policy agent gets a warning', async () => {
  const { review, write } = closedCluster('flannel')
  const agents = readFileSync(caseFile('plugins/knp.yaml'), 'utf8')
    .split('---\n')
    .filter((text) => !text.includes('nodeName: node-2'))
  expect(await review('--from', write('agents.yaml', agents.join('---\n')))).toMatchObject({
    guarantee: { state: 'applied' },
    warnings: expect.stringContaining('has no pod on node-2'),
  })
})

test('a namespace is not called closed while the applied version of a policy admits everyone', async () => {
  const { print, write } = closedCluster()
  const edited = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {namespace: sandbox, name: files-statefulset, uid: a}, spec: {podSelector: {matchLabels: {app: files}}, ingress: [{}]}}`
  const { out } = await print('--from', write('edited.yaml', edited))
  expect(out.replaceAll(/\s+/g, ' ')).toContain(
    'closed only once these files are applied. Until then, everyone can still reach sandbox/files on every port.',
  )
})
