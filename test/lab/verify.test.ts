/** `policy verify` with real packets, under the lab's enforcer and under faults of it. */
import { dirname } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { accessPort, podsIn } from '#policies/access/access'
import { printClusterDefault } from '#policies/print/print-cluster-default'
import { lifetimeAnnotation } from '#sources/verify/test-objects'
import { installChart, portolan } from './chart'
import { addFullNodes, addNodes } from './cluster-rules'
import { hubIps, type Json } from './control-plane'
import { describeLab } from './describe-lab'
import { type Enforcer, startEnforcer } from './enforcer/start-enforcer'
import { eventually } from './eventually'
import { type KubeletApi, startKubeletApi } from './kubelet-api'
import { type Lab, startLab } from './lab'
import { type PodRunner, runPods } from './run-pods'
import { addSchemalessKind } from './schemaless-kind'

/** `PORTOLAN_VERIFY_RUNS=20` repeats the test of a slow plugin. */
const slowRuns = Number(process.env.PORTOLAN_VERIFY_RUNS ?? 1)

let lab: Lab
let enforcer: Enforcer
let runner: PodRunner
let kubelets: KubeletApi
let ciliumPolicies: string

async function verify(...words: string[]) {
  const running = lab.hub.spawn([...portolan, 'policy', 'verify', ...words], { input: '' })
  return { status: await running.ended, stdout: running.stdout(), output: running.output().replace(/\s+/g, ' ') }
}

/** Returns the status, and the results as `NODE DIRECTION RESULT` if both families and all paths agree. */
async function results(...words: string[]) {
  const { status, stdout, output } = await verify('--yes', '-o', 'json', ...words)
  expect(stdout, output).not.toBe('')
  const lines = JSON.parse(stdout).nodes.flatMap(({ node, tests }: Json) =>
    tests.map(({ direction, result }: Json) => `${node} ${direction} ${result}`),
  )
  return [status, [...new Set(lines)]]
}

/** Applies the compiled policy of `namespace *`, until the test ends. */
async function closeNewNamespaces(): Promise<void> {
  const dns = { servers: [podsIn('kube-system')], ports: [accessPort('UDP', 53)] }
  await lab.apply(printClusterDefault('cilium.io/v2', ['kube-system'], dns).text)
  onTestFinished(() => lab.api('DELETE', ciliumPolicies))
}

const both = (node: string, result: string): string[] => [`${node} ingress ${result}`, `${node} egress ${result}`]

async function testNamespaces(): Promise<string[]> {
  const { items } = await lab.api('GET', '/api/v1/namespaces')
  return items.flatMap(({ metadata }: Json) =>
    metadata.name.startsWith('portolan-verify-') && metadata.deletionTimestamp === undefined ? metadata.name : [],
  )
}

/** Kills a run once its pods have started, and returns what it leaves. */
async function killRun(): Promise<{ namespace: string; pods: Json[] }> {
  const running = lab.hub.spawn([...portolan, 'policy', 'verify', '--yes'], { input: '' })
  const left = await eventually('the pods of the test', async () => {
    const [namespace] = await testNamespaces()
    const pods = runner.pods().flatMap((pod) => (pod.namespace === namespace ? pod.object : []))
    return namespace !== undefined && pods.length === 4 && { namespace, pods }
  })
  await running.stop('SIGKILL')
  return left
}

describeLab('policy verify', () => {
  beforeAll(async () => {
    lab = await startLab({ nodes: [{ name: 'a' }, { name: 'b', proxy: 'nftables' }] })
    ciliumPolicies = await addSchemalessKind(lab, 'cilium.io/v2', 'CiliumClusterwideNetworkPolicy')
    enforcer = await startEnforcer(lab, { b: 'reject' })
    const image = { prefixes: [dirname(dirname(process.execPath))], nameserver: hubIps[0] }
    runner = await runPods(lab, { image, skippedNamespace: 'portolan', prepareNetwork: async () => {} })
    kubelets = await startKubeletApi(lab, runner)
  })
  afterEach(async () => {
    await enforcer.distort(undefined)
    expect(await testNamespaces()).toEqual([])
  })
  afterAll(async () => {
    kubelets?.stop()
    runner?.stop()
    enforcer?.stop()
    await lab?.stop()
  })

  test('creates nothing without a confirmation, a permission or a node', async () => {
    expect(await verify()).toMatchObject({ status: 2, output: expect.stringContaining('add --yes') })
    expect(await verify('--yes', '--as', 'nobody')).toMatchObject({
      status: 2,
      output: expect.stringContaining('list, create, delete namespaces in the whole cluster'),
    })
    expect(await verify('--yes', '--nodes', 'pool=none')).toMatchObject({
      status: 2,
      output: expect.stringContaining('--nodes pool=none matches no node'),
    })
  })

  test('a drop and a rejection are both blocked on each path, and the open namespaces are listed', async () => {
    const { status, stdout } = await verify('--yes', '-o', 'json')
    const { nodes, openNamespaces } = JSON.parse(stdout)
    const tests = nodes.flatMap(({ node, tests }: Json) =>
      tests.map(({ path, clusterIP, direction, family, by }: Json) =>
        [node, path, clusterIP === null ? 'pod' : 'Service', direction, family, by].join(' '),
      ),
    )
    const expected = (node: string, by: string): string[] =>
      ['across-nodes pod', 'across-nodes Service', 'inside-node pod', 'inside-node Service'].flatMap((path) =>
        ['ingress IPv4', 'ingress IPv6', 'egress IPv4', 'egress IPv6'].map((scope) => `${node} ${path} ${scope} ${by}`),
      )
    expect([status, tests]).toEqual([0, [...expected('a', 'drop'), ...expected('b', 'rejection')]])
    expect(openNamespaces).toContainEqual({
      namespace: 'default',
      withoutDefaultDeny: ['ingress', 'egress'],
      isOnTrial: false,
      isPlatform: false,
    })
  })

  test('names exactly the nodes and the directions that let packets through, and the likely setting', async () => {
    const labels = { 'k8s-app': 'cilium' }
    const containers = [{ name: 'cilium-agent', image: 'cilium/cilium:v1.19.4', args: ['--policy-audit-mode=true'] }]
    const daemonSets = '/apis/apps/v1/namespaces/portolan/daemonsets'
    // The runner starts no pod of this namespace.
    await lab.addNamespace('portolan')
    await lab.api('POST', daemonSets, {
      metadata: { name: 'cilium', labels },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
    })
    onTestFinished(() => lab.api('DELETE', `${daemonSets}/cilium`))
    const isIngress = ({ spec }: Json): boolean => spec.policyTypes.includes('Ingress')
    await enforcer.distort((objects, node) => ({
      ...objects,
      policies: node === 'a' ? [] : objects.policies.filter(isIngress),
    }))
    const [ofBoth, ofOne] = await Promise.all([results(), verify('--yes', '--nodes', 'kubernetes.io/hostname=a')])
    expect(ofBoth).toEqual([1, [...both('a', 'got-through'), 'b ingress blocked', 'b egress got-through']])
    expect(ofOne).toMatchObject({
      status: 1,
      output: expect.stringContaining(
        'FAIL 1 of 1 node let a denied connection through. Open a: ingress and egress over IPv4 and IPv6, inside the node, by pod IP and ClusterIP',
      ),
    })
    expect(ofOne.output).toMatch(/ Likely .*Cilium runs with --policy-audit-mode=true/)
  })

  test('under "namespace *", a new namespace is closed, and a run in an existing one says that it has not tested that', async () => {
    await closeNewNamespaces()
    await lab.addNamespace('team')
    const onOneNode = ['--yes', '--nodes', 'kubernetes.io/hostname=b']
    const [own, existing] = await Promise.all([verify(...onOneNode), verify(...onOneNode, '-n', 'team')])
    expect([own.status, existing.status], own.output + existing.output).toEqual([0, 0])
    expect(own.output).toContain('A new namespace is closed in both directions on 1 node.')
    expect(existing.output).toContain('Whether a new namespace is closed, which needs a run without -n')
  })

  test('names exactly the nodes and the directions that ignore the policy of "namespace *"', async () => {
    await closeNewNamespaces()
    await enforcer.distort((objects, node) => ({
      ...objects,
      ciliumPolicies: objects.ciliumPolicies.map(({ spec }) => ({
        spec: { ...spec, [node === 'a' ? 'ingress' : 'egress']: [] },
      })),
    }))
    const { status, output } = await verify('--yes')
    expect([status, output]).toEqual([1, expect.stringContaining('FAIL A new namespace is not closed.')])
    expect(output.match(/(?<=A new namespace is open on ).*?(?= over )/g)).toEqual(['a: ingress', 'b: egress'])
  })

  test('a link that is down proves nothing', async () => {
    const blackholes = (verb: string): void => {
      for (const range of ['10.244.2.0/25', 'fd00:244:0:2::/96'])
        lab.node('a').configure([`route ${verb} blackhole ${range}`])
    }
    blackholes('add')
    onTestFinished(() => blackholes('del'))
    const { status, output } = await verify('--yes')
    expect(status, output).toBe(3)
    expect(output).toMatch(
      /Not tested a.*: ingress and egress over IPv4 and IPv6, across nodes, .* control connection failed/,
    )
    expect(output).toContain(
      'Blocked a and b: ingress and egress over IPv4 and IPv6, inside the node, by pod IP and ClusterIP',
    )
  })

  test('tests 26 selected nodes in two batches, beside nodes that cannot start the pod', async () => {
    await addFullNodes(
      lab,
      Array.from({ length: 24 }, (_, at) => `full-${at}`),
    )
    await addNodes(lab, ['other'])

    const { status, stdout, output } = await verify('--yes', '--nodes', 'kubernetes.io/hostname!=other', '-o', 'md')

    expect(status, output).toBe(3)
    expect(output).toMatch(/for each of 26 nodes.*Batch 2, with 1 node left/)
    expect(stdout).toMatch(/^### UNKNOWN: 2 of 26 nodes blocked every denied connection\. 24 could not/)
    expect(stdout).toContain('ingress and egress, because its pod did not start: OutOfpods')
    expect(stdout).toMatch(/only the nodes that match .*!=other, at \d{4}-\d\d-\d\dT[\d:]{8}Z/)
    expect(stdout).toContain(
      '**Left out:**\n- UDP and SCTP\n- Pods on the host network\n- The first moment of a new pod',
    )
    expect(stdout).toMatch(
      /^\| b \| egress \| inside the node \| ClusterIP \| IPv6 \| blocked( \| portolan-verify-\S+ on b){2} \|$/m,
    )
    expect(stdout).not.toContain('| other |')
  })

  test('after a kill, the pods end by themselves, and a later run deletes the namespace once it has expired', async () => {
    const { namespace, pods } = await killRun()
    const path = `/api/v1/namespaces/${namespace}`
    const lifetime = Number((await lab.api('GET', path)).metadata.annotations[lifetimeAnnotation])
    for (const { spec } of pods) expect(spec.activeDeadlineSeconds).toBeLessThan(lifetime)
    // The pod's own command, with timers that are a thousand times as fast.
    const fastClock = 'const wait = setTimeout; globalThis.setTimeout = (run, ms) => wait(run, ms / 1000)'
    const [, ...words] = pods[0].spec.containers[0].command
    await lab.hub.run([process.execPath, `--import=data:text/javascript,${fastClock}`, ...words])

    // A node that is not ready gets no pod, which makes the later runs short.
    await addNodes(lab, ['down'], { isReady: false })
    const later = () => verify('--yes', '--nodes', 'kubernetes.io/hostname=down')
    expect(await later()).toMatchObject({ status: 3, output: expect.stringContaining('because it is not ready') })
    expect(await testNamespaces()).toEqual([namespace])
    await lab.api('PATCH', path, { metadata: { annotations: { [lifetimeAnnotation]: '0' } } })
    expect((await later()).output).toContain(`It also deletes what an earlier test has left: ${namespace}`)
    expect(await testNamespaces()).toEqual([])
  })

  test('waits for a plugin that takes 10 s for a new pod', { timeout: 600_000 + slowRuns * 60_000 }, async () => {
    const isKnown = ({ status }: Json): boolean => Date.now() - Date.parse(status.startTime) > 11_000
    const delay = () => enforcer.distort((objects) => ({ ...objects, pods: objects.pods.filter(isKnown) }))
    await delay()
    const timer = setInterval(delay, 500)
    try {
      for (let run = 0; run < slowRuns; run++)
        expect(await results()).toEqual([0, [...both('a', 'blocked'), ...both('b', 'blocked')]])
    } finally {
      clearInterval(timer)
    }
  })

  test('an installed Portolan records none of its connections, but any other from such a namespace', async () => {
    const release = await installChart(lab)
    expect((await verify('--yes')).status).toBe(0)
    await lab.addNamespace('existing')
    expect((await verify('--yes', '-n', 'existing')).status).toBe(0)
    // The broker also sees the pods and the policies of a test that is still there.
    const killed = await killRun()
    // The runner would start these pods a second time.
    runner.stop()
    const namespace = 'portolan-verify-posing'
    const poser = await lab.addPod({ namespace, name: 'poser', node: 'a' })
    const [neighbor, victim] = await Promise.all([
      lab.addPod({ namespace, name: 'neighbor', node: 'b' }),
      lab.addPod({ name: 'victim', node: 'b' }),
    ])
    await lab.api('POST', '/apis/networking.k8s.io/v1/namespaces/default/networkpolicies', {
      metadata: { name: 'default-deny' },
      spec: { podSelector: {}, policyTypes: ['Ingress'] },
    })
    await enforcer.settle()
    const recorded = async (): Promise<string[]> => {
      for (const target of [`${neighbor.ip}:18471`, `${neighbor.ip}:22`, `${victim.ip}:18471`])
        await poser.spawn(['curl', '-m', '2', target]).ended
      const flows = (await release.cli(['flows', '--limit', '10000', '-o', 'json'])).trim().split('\n')
      const ofTests = flows
        .map((line) => JSON.parse(line))
        .filter(({ pod }) => /-verify-|^existing$/.test(pod.namespace))
      const calls = ofTests.filter(({ direction, pod }) => direction === 'EGRESS' || pod.name !== 'neighbor')
      return [...new Set(calls.map(({ pod, peer }) => `${pod.name} ${peer.name}:${peer.port}`))].sort()
    }
    await expect.poll(recorded).toEqual(['poser neighbor:22', 'poser victim:18471'])
    const headers = { authorization: `Bearer ${await release.token('read')}` }
    const read = async (path: string): Promise<string> => (await fetch(release.brokerUrl + path, { headers })).text()
    const blockedClients = async (): Promise<string[]> => {
      await poser.spawn(['curl', '-m', '2', `${victim.ip}:18471`]).ended
      return JSON.parse(await read('/api/v1/applied-review')).blocked.map(({ source }: Json) => source.namespace)
    }
    await expect.poll(blockedClients).toEqual([namespace])
    // Kubernetes' own controllers race with the creation and the deletion of any Service.
    const ofKubernetes = [
      'ClusterIPNotAllocated',
      'FailedToCreateEndpoint',
      'FailedToUpdateEndpoint',
      'FailedToUpdateEndpointSlices',
      'IPAddressNotAllocated',
    ]
    const reports = await Promise.all([
      read('/api/v1/applied-review'),
      read('/metrics'),
      lab.kubectl([
        'get',
        'events',
        '-A',
        `--field-selector=type=Warning,${ofKubernetes.map((reason) => `reason!=${reason}`)}`,
      ]),
    ])
    expect(reports[1]).toContain('portolan_')
    expect(reports.join('\n').match(/.{0,200}portolan-verify-(?!posing).{0,200}/g)).toBeNull()
    await lab.kubectl(['delete', 'namespace', namespace, killed.namespace, '--wait=false'])
  })
})
