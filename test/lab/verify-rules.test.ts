/** `policy verify` on bridged nodes, in existing namespaces, and under admission rules, limits and quotas. */
import { dirname } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { portolan } from './chart'
import { addNodes, addQuota, addRule, addUser, collectPods, limitRange } from './cluster-rules'
import { hubIps, type Json } from './control-plane'
import { describeLab } from './describe-lab'
import { type Enforcer, startEnforcer } from './enforcer/start-enforcer'
import { eventually } from './eventually'
import type { LabProcess } from './host'
import { type KubeletApi, startKubeletApi } from './kubelet-api'
import { type Lab, startLab } from './lab'
import { type PodRunner, runPods } from './run-pods'
import { watchObjects } from './watch-objects'

let lab: Lab
let enforcer: Enforcer
let runner: PodRunner
let kubelets: KubeletApi

const start = (...words: string[]): LabProcess =>
  lab.hub.spawn([...portolan, 'policy', 'verify', '--yes', ...words], { input: '' })

async function verify(...words: string[]) {
  const running = start(...words)
  const status = await running.ended
  return { status, stdout: running.stdout(), output: running.output().replace(/\s+/g, ' ') }
}

const objectsIn = (namespace: string): Promise<string> =>
  lab.kubectl(['-n', namespace, 'get', 'jobs,pods,services,networkpolicies', '-o', 'name'])

const policiesPath = (namespace: string): string => `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`

const defaultDeny = {
  metadata: { name: 'default-deny' },
  spec: { podSelector: {}, policyTypes: ['Ingress', 'Egress'] },
}
const sameNamespace = {
  metadata: { name: 'allow-same-namespace' },
  spec: { podSelector: {}, policyTypes: ['Ingress'], ingress: [{ from: [{ podSelector: {} }] }] },
}

/** Acts as a platform that generates objects for each new namespace. */
async function generate(create: (namespace: string) => Promise<unknown>): Promise<void> {
  const watching = new AbortController()
  onTestFinished(() => watching.abort())
  const seen = new Set<string>()
  const receive = ({ metadata: { name, deletionTimestamp } }: Json, isDeleted: boolean): void => {
    if (isDeleted || deletionTimestamp !== undefined || !name.startsWith('portolan-verify-') || seen.has(name)) return
    seen.add(name)
    void create(name)
  }
  await watchObjects(lab, '/api/v1/namespaces', receive, watching.signal)
}

/** These settings are private to the node's network namespace. */
function filterBridge(node: string, value: 0 | 1): Promise<string> {
  const script = `cd /proc/sys/net/bridge; echo ${value} >bridge-nf-call-iptables; echo ${value} >bridge-nf-call-ip6tables`
  return lab.node(node).run(['sh', '-ec', script])
}

describeLab('policy verify on a cluster with rules', () => {
  beforeAll(async () => {
    lab = await startLab({ nodes: ['a', 'b', 'c'].map((name) => ({ name, wiring: 'bridge' })) })
    for (const { name } of lab.nodes) await filterBridge(name, 1)
    enforcer = await startEnforcer(lab, { a: 'reject', b: 'reject', c: 'reject' })
    const image = { prefixes: [dirname(dirname(process.execPath))], nameserver: hubIps[0] }
    runner = await runPods(lab, { image, skippedNamespace: 'portolan', prepareNetwork: async () => {} })
    kubelets = await startKubeletApi(lab, runner)
    await lab.addNamespace('kube-public')
  })
  afterAll(async () => {
    kubelets?.stop()
    runner?.stop()
    enforcer?.stop()
    await lab?.stop()
  })

  test('names exactly the nodes whose bridge bypasses the policies', async () => {
    for (const node of ['a', 'c']) await filterBridge(node, 0)
    onTestFinished(async () => void (await Promise.all(['a', 'c'].map((node) => filterBridge(node, 1)))))
    const { status, output } = await verify()
    expect(status, output).toBe(1)
    expect(output).toContain('FAIL 2 of 3 nodes let a denied connection through.')
    expect(output).toContain('Open a and c: ingress and egress over IPv4 and IPv6, inside the node, by pod IP Cause')
    expect(output).toContain('net.bridge.bridge-nf-call-iptables')
  })

  test('finds a node that enforces nothing behind a ClusterIP', async () => {
    await enforcer.exempt('b', ['ct status dnat'])
    onTestFinished(() => enforcer.exempt('b', []))
    const { status, output } = await verify()
    expect(status, output).toBe(1)
    expect(output).toContain('FAIL 1 of 3 nodes let a denied connection through.')
    expect(output).toContain('b: ingress and egress over IPv4 and IPv6, inside the node, by ClusterIP')
  })

  test('names a generated policy that admits an attempt, and blames no node', async () => {
    await generate((namespace) => lab.api('POST', policiesPath(namespace), sameNamespace))
    const { status, stdout, output } = await verify('-o', 'json')
    expect(status, output).toBe(3)
    const results = JSON.parse(stdout).nodes.flatMap(({ tests }: Json) =>
      tests.map(({ direction, result, admittedBy }: Json) => `${direction} ${result} ${admittedBy?.[0].name}`),
    )
    expect([...new Set(results)]).toEqual(['ingress not-tested allow-same-namespace', 'egress blocked undefined'])
  })

  test('passes under a generated default deny and LimitRange, and a ban on bare pods', async () => {
    await generate(async (namespace) => {
      await lab.api('POST', `/api/v1/namespaces/${namespace}/limitranges`, limitRange)
      await lab.api('POST', policiesPath(namespace), defaultDeny)
    })
    await addRule(lab, 'no-bare-pods')
    const { status, output } = await verify()
    expect([status, output]).toEqual([0, expect.stringContaining('OK 3 of 3 nodes')])
  })

  test('a rule against its namespace names -n, which works, and leaves the namespace as it was', async () => {
    await lab.addNamespace('team')
    await lab.api('POST', '/api/v1/namespaces/team/limitranges', limitRange)
    await lab.api('POST', policiesPath('team'), defaultDeny)
    await addRule(lab, 'namespace-label')
    await addRule(lab, 'no-bare-pods')
    const refused = await verify()
    expect([refused.status, refused.output]).toEqual([2, expect.stringContaining('must have the label team')])
    expect(refused.output).toContain('-n NAMESPACE')
    const pods = await collectPods(lab, 'portolan-verify-')

    const { status, output } = await verify('-n', 'team')

    expect([status, output]).toEqual([0, expect.stringContaining('In namespace team: two NetworkPolicies')])
    expect(output).toContain('Namespaces No default deny: default No default deny, in the platform: kube-node-lease')
    const resources = { requests: { cpu: '10m', memory: '16Mi' }, limits: { cpu: '100m', memory: '128Mi' } }
    expect(pods().map(({ spec }) => spec.containers[0].resources)).toEqual(Array(6).fill(resources))
    await expect.poll(() => objectsIn('team')).toBe('networkpolicy.networking.k8s.io/default-deny\n')
    expect(await verify('-n', 'absent')).toMatchObject({ status: 2, output: expect.stringContaining('does not exist') })
  })

  test('each batch fits the quota, and a quota of one pod is named', async () => {
    await lab.addNamespace('small')
    await addQuota(lab, 'small', { 'limits.cpu': '200m', services: '2' })
    const { status, stdout, output } = await verify('-n', 'small', '-o', 'json')
    expect([status, output]).toEqual([0, expect.stringContaining('Batch 5')])
    const counts = JSON.parse(stdout).nodes.map(({ node, tests }: Json) => `${node} ${tests.length}`)
    expect(counts).toEqual(['a 16', 'b 16', 'c 16'])

    await lab.addNamespace('tiny')
    await addQuota(lab, 'tiny', { pods: '1' })
    expect(await verify('-n', 'tiny')).toMatchObject({
      status: 2,
      output: expect.stringContaining('make room in the ResourceQuota team for two test pods in namespace tiny'),
    })
    await expect.poll(() => objectsIn('tiny')).toBe('')
  })

  test.each([
    ['no-exec', 'exec is turned off in this cluster'],
    ['own-registry', 'images must come from registry.example.com'],
  ] as const)("the rule %s is named with the server's message", async (rule, message) => {
    await addRule(lab, rule)
    const { status, output } = await verify()
    expect([status, output]).toEqual([2, expect.stringContaining(message)])
    expect(output).toContain(`in the namespaces portolan-verify-* from the ValidatingAdmissionPolicy '${rule}'.`)
    expect(output).not.toMatch(/role|Warning/)
  })

  test('a role without Services, LimitRanges and the list of policies works, and the output names what it leaves out', async () => {
    await addUser(lab, 'narrow', [
      'list nodes',
      'list,create,delete namespaces,pods',
      'create networkpolicies',
      'get,create pods/exec',
    ])
    await generate((namespace) => lab.api('POST', `/api/v1/namespaces/${namespace}/limitranges`, limitRange))
    const { status, output } = await verify('--as', 'narrow')
    expect([status, output]).toEqual([0, expect.stringContaining('Namespaces Not checked.')])
    expect(output).toContain('Traffic through a ClusterIP, because you may not create and delete Services')
    expect(output).toContain('Which namespaces have no default deny, because you may not list NetworkPolicy objects')
  })

  test('a stuck node is not tested, and the others are', async () => {
    await addNodes(lab, ['stuck'])
    const { status, output } = await verify()
    expect([status, output]).toEqual([3, expect.stringContaining('UNKNOWN 3 of 4 nodes blocked')])
    expect(output).toContain('stuck: ingress and egress, because its kubelet did not start its pod within 45 s')
  })

  test('after a kill, the deadline of its Job removes all that it has created in an existing namespace', async () => {
    await lab.addNamespace('killed')
    const running = start('-n', 'killed')
    await eventually('the pods', () => runner.pods().filter(({ namespace }) => namespace === 'killed').length === 6)
    await running.stop('SIGKILL')
    const jobs = '/apis/batch/v1/namespaces/killed/jobs'
    const [{ metadata, spec }] = (await lab.api('GET', jobs)).items
    expect(spec.activeDeadlineSeconds).toBeLessThanOrEqual(480)
    expect(await objectsIn('killed')).toMatch(/pod\/.*service\/.*networkpolicy\./s)
    // This shortens the wait for the deadline.
    await lab.api('PATCH', `${jobs}/${metadata.name}`, { spec: { activeDeadlineSeconds: 10 } })
    await expect.poll(() => objectsIn('killed'), { timeout: 120_000, interval: 1000 }).toBe('')
  })
})
