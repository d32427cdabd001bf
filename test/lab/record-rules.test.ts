/** `portolan record` under admission rules, limits and quotas, and with nodes that are full, stuck or new. */
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { portolan } from './chart'
import { addFullNodes, addNodes, addQuota, addRule, addUser, collectPods, limitRange } from './cluster-rules'
import { hubIps, type Json } from './control-plane'
import { describeLab } from './describe-lab'
import { eventually } from './eventually'
import type { LabProcess } from './host'
import { type KubeletApi, startKubeletApi } from './kubelet-api'
import { type Lab, startLab } from './lab'
import { joinNode } from './nodes'
import { type PodRunner, runPods } from './run-pods'

let lab: Lab
let runner: PodRunner
let kubelets: KubeletApi

const flat = (text: string): string => text.replace(/\s+/g, ' ')

const start = (...words: string[]): LabProcess =>
  lab.hub.spawn([...portolan, 'record', '--yes', ...words], {
    input: '',
    cwd: lab.directory,
    env: { TMPDIR: lab.directory },
  })

async function record(...words: string[]) {
  const running = start(...words)
  return { status: await running.ended, output: flat(running.output()) }
}

const printed = (running: LabProcess, text: string): Promise<void> =>
  expect.poll(() => flat(running.output()), { timeout: 180_000 }).toContain(text)

/** Ends the command as soon as it records, and returns what it has printed. */
async function recordUntilStarted(...words: string[]): Promise<string> {
  const running = start(...words)
  await printed(running, ' Recording ')
  await running.stop('SIGTERM')
  return flat(running.output())
}

async function labelNodes(label: string): Promise<void> {
  await lab.kubectl(['label', 'nodes', '--all', label])
  onTestFinished(async () => void (await lab.kubectl(['label', 'nodes', '--all', `${label.split('=')[0]}-`])))
}

function deployment(name: string, nodeName: string, script: string): object {
  const labels = { app: name }
  const containers = [{ name, image: 'node', command: ['node', '-e', script] }]
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'shop' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { nodeName, containers } } },
  }
}

const asOperator = ['--as', 'operator', '--as-group', 'system:masters']

describeLab('portolan record on a cluster with rules', () => {
  beforeAll(async () => {
    lab = await startLab({ nodes: ['a', 'b', 'late'].map((name) => ({ name, proxy: 'none' })) })
    await lab.api('DELETE', '/api/v1/nodes/late')
    const image = { prefixes: [dirname(dirname(process.execPath))], nameserver: hubIps[0] }
    runner = await runPods(lab, { image, skippedNamespace: 'kube-system', prepareNetwork: async () => {} })
    kubelets = await startKubeletApi(lab, runner)
    for (const name of ['default', 'kube-public']) await lab.addNamespace(name)
  })
  afterEach(async () => {
    expect((await lab.api('GET', '/apis/batch/v1/jobs')).items).toEqual([])
  })
  afterAll(async () => {
    kubelets?.stop()
    runner?.stop()
    await lab?.stop()
  })

  test('records under a LimitRange, a quota and a ban on bare pods, on nodes with the label of EKS Auto Mode', async () => {
    await lab.addNamespace('limited')
    await lab.api('POST', '/api/v1/namespaces/limited/limitranges', limitRange)
    await addQuota(lab, 'limited', { 'limits.cpu': '500m', 'requests.memory': '32Mi' })
    await addRule(lab, 'no-bare-pods')
    await labelNodes('eks.amazonaws.com/compute-type=auto')
    const pods = await collectPods(lab, 'portolan-record-')

    expect(await recordUntilStarted('--agent-namespace', 'limited')).toContain('Recording 2 nodes')

    const resources = { requests: { cpu: '10m', memory: '16Mi' }, limits: { cpu: '250m', memory: '512Mi' } }
    expect(pods().map(({ spec }) => spec.containers[0].resources)).toEqual([resources, resources])
  })

  test('names a quota that has room for only one node', async () => {
    await lab.addNamespace('small')
    await addQuota(lab, 'small', { pods: '1' })
    const { status, output } = await record('--agent-namespace', 'small', '--', 'true')
    expect([status, output]).toEqual([2, expect.stringContaining('exceeded quota: team, requested: pods=1')])
    expect(output).toContain('make room in the ResourceQuota team for one pod on each node')
  })

  test('names the rule against the host network, and on GKE also Hubble Relay', async () => {
    await addRule(lab, 'no-host-network')
    const { status, output } = await record('--', 'true')
    expect([status, output]).toEqual([2, expect.stringContaining('no namespace may use the host network')])
    expect(output).toContain("in namespace default from the ValidatingAdmissionPolicy 'no-host-network'.")
    expect(output).not.toMatch(/pod-security|Relay|--image/)

    await labelNodes('cloud.google.com/gke-nodepool=default')
    const labels = { 'k8s-app': 'cilium' }
    const containers = [{ name: 'cilium-agent', image: 'gke.gcr.io/cilium/cilium:v1.16.8-gke1' }]
    const daemonSets = '/apis/apps/v1/namespaces/kube-system/daemonsets'
    await lab.api('POST', daemonSets, {
      metadata: { name: 'anetd', labels },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
    })
    onTestFinished(() => lab.api('DELETE', `${daemonSets}/anetd`))
    expect((await record('--', 'true')).output).toContain('--enable-dataplane-v2-flow-observability')
  })

  test("prints the FailedCreate Event if a rule refuses only the Job's controller", async () => {
    await addRule(lab, 'user-only')
    const { status, output } = await record(...asOperator, '--', 'true')
    expect(status, output).toBe(2)
    expect(output).toMatch(/FailedCreate: Error creating: .* this account may not use the host network/)
    expect(output).toContain("from the ValidatingAdmissionPolicy 'user-only'.")
    expect(output).not.toMatch(/pod-security|--image/)
  })

  test('a role without LimitRanges and Events records, and says when it lacks an Event', async () => {
    await addUser(lab, 'operator', [
      'list,watch pods,nodes,services,namespaces,networkpolicies,deployments,statefulsets,daemonsets,cronjobs,jobs',
      'get nodes,replicasets,jobs',
      'create,patch,delete jobs',
      'get,create pods/exec',
      'create pods',
    ])
    await lab.addNamespace('unlisted')
    await lab.api('POST', '/api/v1/namespaces/unlisted/limitranges', limitRange)
    const words = ['--as', 'operator', '--agent-namespace', 'unlisted']
    expect(await recordUntilStarted(...words)).toContain('Recording 2 nodes')

    await addRule(lab, 'user-only')
    expect(await record(...words, '--', 'true')).toEqual({
      status: 2,
      output: expect.stringContaining('you may not list Events. Ask an administrator to run: kubectl -n unlisted get'),
    })
  })

  test("prints the server's message if a rule refuses exec", async () => {
    await addRule(lab, 'no-exec')
    const { status, output } = await record('--', 'true')
    expect([status, output]).toEqual([2, expect.stringContaining('exec is turned off in this cluster')])
    expect(output).toContain("from the ValidatingAdmissionPolicy 'no-exec'.")
    expect(output).not.toMatch(/role|--image|Warning/)
  })

  test('names a full node if it is the only one', async () => {
    await addFullNodes(lab, ['only'])
    const { status, output } = await record('--nodes', 'kubernetes.io/hostname=only', '--', 'true')
    expect([status, output]).toEqual([2, expect.stringContaining('only: OutOfpods: the node has no room Make room')])
  })

  test('skips a full and a stuck node, and reports a gap for their pods', async () => {
    await addNodes(lab, ['stuck'])
    await addFullNodes(lab, ['full'])
    await lab.addNamespace('stranded')
    const path = '/api/v1/namespaces/stranded/pods'
    const spec = { nodeName: 'stuck', containers: [{ name: 'main', image: 'none' }] }
    await lab.api('POST', path, { metadata: { name: 'web', labels: { app: 'web' } }, spec })
    onTestFinished(() => lab.api('DELETE', `${path}/web?gracePeriodSeconds=0`))
    const status = { phase: 'Running', podIP: '10.244.9.2', podIPs: [{ ip: '10.244.9.2' }] }
    await lab.api('PATCH', `${path}/web/status`, { status })

    const result = await record('skipping', '--allow', 'tested', '--', 'true')

    expect(result.output).toMatch(
      /Skipped full: OutOfpods.* stuck: its kubelet has not started pod .* Recording 2 nodes/,
    )
    // The pod has run, so its silence must not pass for that of a workload that the tests did not start.
    expect([result.status, result.output]).toEqual([3, expect.stringContaining('stranded/web')])
  })

  test('records a node that joins, so the calls of its client get rules', async () => {
    await lab.addNamespace('shop')
    await lab.apply([deployment('api', 'a', 'net.createServer((socket) => socket.end()).listen(8080)')])
    const api = await eventually('the server', () => runner.pods('api')[0] ?? false)
    const running = start(
      'joined',
      '-n',
      'shop',
      '--allow',
      'tested',
      '--',
      'sh',
      '-c',
      'until [ -e go-on ]; do sleep 0.2; done',
    )
    await printed(running, 'A node that joins gets a Job too, up to 20 nodes in all.')
    await printed(running, 'Recording 2 nodes')

    await joinNode(lab.node('late'), lab.api, '')
    const call = `net.connect(8080, '${api.ip}').on('end', () => console.log('ok')).on('error', () => {}).resume()`
    await lab.apply([deployment('tests', 'late', `setInterval(() => ${call}, 500)`)])
    await printed(running, 'Node late is recorded from now on.')
    const calls = (): number => runner.pods('tests')[0]?.log().split('\n').length ?? 0
    const before = calls()
    await eventually('further calls', () => calls() > before + 3)
    writeFileSync(join(lab.directory, 'go-on'), '')

    expect(await running.ended, running.output()).toBe(0)
    const access = await lab.hub.run(['grep', '-rh', ' -> ', join(lab.directory, 'joined')])
    expect(access).toContain('allow shop/tests -> shop/api:8080')
  })

  test('gives no Job to a node beyond the limit', async () => {
    const running = start('limited')
    await printed(running, 'Recording 3 nodes')
    await addNodes(
      lab,
      Array.from({ length: 18 }, (_, at) => `added-${at}`),
    )
    await printed(running, 'node added-17 is beyond the limit of 20 nodes')
    const nodesOfJobs = async (): Promise<Json[]> =>
      (await lab.api('GET', '/apis/batch/v1/jobs')).items.map(({ spec }: Json) => spec.template.spec.nodeName)
    await expect.poll(nodesOfJobs).toHaveLength(20)
    await running.stop('SIGTERM')
  })
})
