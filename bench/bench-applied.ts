/** Measures the review of the applied policies in the lab: how soon an Event appears, and what the review costs a broker. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ReportedFlow } from '#wire/agent-report'
import type { WantedEvent } from '#wire/applied-record'
import { clientOf } from '../test/broker/broker-client'
import { installChart } from '../test/lab/chart'
import { type Lab, startLab } from '../test/lab/lab'
import { connects } from '../test/lab/traffic'
import { startBroker } from './bench-broker'
import { type Row, skippedRow } from './print-rows'

const eventTitle = 'from the first dropped packet to the Event in kubectl describe pod'
const eventTimeoutMs = 180_000

/** The lab has no network plugin, so a rule on the node drops what the policy denies. Silence takes longer to notice than a refusal. */
export async function benchEventDelay(): Promise<readonly Row[]> {
  if (process.getuid?.() !== 0) return [skippedRow(eventTitle, 'the lab needs root')]
  const lab = await startLab({ nodes: [{ name: 'node-a' }] })
  try {
    await installChart(lab)
    await lab.addNamespace('shop')
    const start = async (app: string) => {
      await lab.kubectl(['-n', 'shop', 'create', 'deployment', app, '--image=none'])
      return lab.startPod({ namespace: 'shop', selector: `app=${app}` })
    }
    const [web, db] = [await start('web'), await start('db')]
    await lab.apply([policyOf('shop', 'default-deny', { podSelector: {} })])
    await lab.node().run(['iptables', '-I', 'FORWARD', '-d', db.ip, '-j', 'DROP'])
    const startMs = performance.now()
    while (!(await lab.kubectl(['-n', 'shop', 'describe', 'pod', '-l', 'app=web'])).includes('ConnectionBlocked')) {
      if (performance.now() - startMs > eventTimeoutMs) throw new Error('the blocked connection got no Event')
      await connects(web, db.ip, 5432, 2)
    }
    return [[eventTitle, `${((performance.now() - startMs) / 1000).toFixed(0)} s`, '', '', '60 s']]
  } finally {
    await lab.stop()
  }
}

const workloadsOfNamespace = 20
const podsOfReport = 100
const callees = 3
const tickMs = 5000
const ticks = { warmUp: 6, steady: 24 }
const floodMs = 60_000
const startedAt = (Date.now() - 86_400_000) * 1000

type Contender = Awaited<ReturnType<typeof startBroker>> & ReturnType<typeof clientOf>

/** Two brokers watch one changing cluster and get the same flows, with ten blocked connections. Only one is polled for Events. */
export async function benchAppliedCost(
  count: number,
  directory: string,
  say: (text: string) => void,
): Promise<readonly Row[]> {
  const title = `the review of the applied policies, ${count} workloads`
  if (process.getuid?.() !== 0) return [skippedRow(title, 'the lab needs root')]
  const lab = await startLab({ controllers: false, apiServerFlags: ['--disable-admission-plugins=ServiceAccount'] })
  const brokers: Contender[] = []
  const stopping = new AbortController()
  try {
    say(`creating ${count} workloads, each with a pod, a Service and a policy …`)
    const numbers = Array.from({ length: count }, (_, number) => number)
    await createCluster(lab, numbers)
    for (const name of ['reviewing', 'plain']) {
      const broker = await startBroker([
        '--data',
        join(directory, name),
        '--watch-cluster',
        '--kubeconfig',
        lab.kubeconfig,
      ])
      brokers.push({ ...broker, ...clientOf({ url: `http://127.0.0.1:${broker.port}` }) })
    }
    const [reviewing, plain] = brokers as [Contender, Contender]
    for (let first = 0; first < count; first += podsOfReport)
      await Promise.all(brokers.map((broker) => report(broker, [], numbers.slice(first, first + podsOfReport))))
    say('sending flows …')
    const polling = pollEvents(lab, reviewing, stopping.signal)
    const play = async (length: number): Promise<void> => {
      for (let tick = 0; tick < length; tick++)
        await Promise.all([sleep(tickMs), ...brokers.map((broker) => report(broker, flowsOf(numbers, tick)))])
    }
    await play(ticks.warmUp)
    const [startMs, startCpu] = [performance.now(), cpuMsOf(reviewing) - cpuMsOf(plain)]
    await play(ticks.steady)
    const cores = (cpuMsOf(reviewing) - cpuMsOf(plain) - startCpu) / (performance.now() - startMs)
    const [own = 0, other = 0] = await Promise.all(brokers.map((broker) => floodRate(broker, numbers)))
    stopping.abort()
    const events = await polling
    if (events.length !== 20) throw new Error(`ten blocked connections have ${events.length} Events instead of 20`)
    return [
      [`${title}: added CPU`, `${cores.toFixed(3)} core`, '', '', '0.1 core'],
      [`${title}: added peak memory`, `${reviewing.peakMegabytes() - plain.peakMegabytes()} MB`, '', '', '300 MB'],
      [`${title}: ingest`, `${own.toFixed(0)} flows/s`, `${other.toFixed(0)} flows/s`, (own / other).toFixed(2), '0.9'],
    ]
  } finally {
    stopping.abort()
    for (const broker of brokers) await broker.end('SIGKILL')
    await lab.stop()
  }
}

/** Polls as the controller does, and changes a pod each time, so that no review can reuse the objects of the last. */
async function pollEvents(lab: Lab, broker: Contender, signal: AbortSignal): Promise<readonly WantedEvent[]> {
  let events: readonly WantedEvent[] = []
  while (await sleep(tickMs, true, { signal }).catch(() => false)) {
    await lab.kubectl(['-n', 'team-0', 'annotate', '--overwrite', 'pod', podOf(0).name, `changed=${Date.now()}`])
    events = (await broker.send<{ items: WantedEvent[] }>('/api/v1/policy-events', {})).items
  }
  return events
}

async function floodRate(broker: Contender, numbers: readonly number[]): Promise<number> {
  const startMs = performance.now()
  let sent = 0
  for (let tick = 0; performance.now() - startMs < floodMs; tick++) {
    const flows = flowsOf(numbers, tick)
    await report(broker, flows)
    sent += flows.length
  }
  return (sent * 1000) / (performance.now() - startMs)
}

/** Linux counts in ticks of 10 ms. */
function cpuMsOf({ pid }: Contender): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ')
  return (Number(fields[11]) + Number(fields[12])) * 10
}

function podOf(number: number) {
  return {
    namespace: `team-${Math.floor(number / workloadsOfNamespace)}`,
    name: `app-${number}-0`,
    uid: `uid-${number}`,
    address: `10.16.${number >> 7}.${(number & 127) + 2}`,
  }
}

/** The workload that follows at this distance in the same namespace. */
function neighborOf(number: number, distance: number): number {
  return number - (number % workloadsOfNamespace) + ((number + distance) % workloadsOfNamespace)
}

/** Every connection is reported once a minute. */
function flowsOf(numbers: readonly number[], tick: number): readonly ReportedFlow[] {
  const common = { protocol: 'TCP', decision: 'ALLOW', port: 8080, time: Date.now() * 1000, starts: [0] }
  const flowAt = (own: number, direction: string, peer: number) => ({
    ...common,
    pod: podOf(own),
    direction,
    peer: podOf(peer).address,
  })
  const allowed = numbers
    .filter((client) => client % 12 === tick % 12)
    .flatMap((client) =>
      serversOf(client).flatMap((server) => [flowAt(client, 'EGRESS', server), flowAt(server, 'INGRESS', client)]),
    )
  const blocked = numbers
    .filter((client) => client % (numbers.length / 10) === 0)
    .map((client) => ({ ...flowAt(client, 'EGRESS', neighborOf(client, 10)), decision: 'DROP', failure: 'unanswered' }))
  return [...allowed, ...blocked] as ReportedFlow[]
}

function serversOf(client: number): readonly number[] {
  return Array.from({ length: callees }, (_, at) => neighborOf(client, at + 1))
}

let sequence = 0

async function report(
  broker: Contender,
  flows: readonly ReportedFlow[],
  started: readonly number[] = [],
): Promise<void> {
  const pods = started.map((number) => {
    const { address, ...pod } = podOf(number)
    const workload = { kind: 'StatefulSet', name: `app-${number}` }
    return { ...pod, addresses: [address], hostNetwork: false, labels: { app: workload.name }, workload, startedAt }
  })
  const counts = { pods: 0, interfaces: 0, queuedReports: 0, lost: {}, problems: [] }
  await broker.send('/api/v1/agents/a/reports', {
    clockOffset: 0,
    state: { version: '0.7.0', source: 'bpf', mode: 'disabled', ...counts },
    report: {
      stream: 'a',
      sequence: ++sequence,
      through: Date.now() * 1000,
      pendingAddresses: [],
      hasAllPods: false,
      pods,
      flows,
    },
  })
}

function policyOf(namespace: string, name: string, spec: object): object {
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { namespace, name }, spec }
}

async function createCluster(lab: Lab, numbers: readonly number[]): Promise<void> {
  for (let first = 0; first < numbers.length; first += workloadsOfNamespace) {
    const { namespace } = podOf(first)
    await lab.api('POST', '/api/v1/namespaces', { metadata: { name: namespace } })
    const policies = `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`
    await lab.api('POST', policies, policyOf(namespace, 'default-deny', { podSelector: {} }))
    await Promise.all(numbers.slice(first, first + workloadsOfNamespace).map((number) => createWorkload(lab, number)))
  }
}

async function createWorkload(lab: Lab, number: number): Promise<void> {
  const { namespace, name: podName, address } = podOf(number)
  const create = (api: string, resource: string, object: object) =>
    lab.api('POST', `${api}/namespaces/${namespace}/${resource}`, object)
  const name = `app-${number}`
  const labels = { app: name }
  const env = serversOf(number).map((server) => ({ name: `APP_${server}_URL`, value: `http://app-${server}:8080` }))
  const spec = { containers: [{ name: 'main', image: 'none', env, ports: [{ containerPort: 8080 }] }] }
  const { metadata } = await create('/apis/apps/v1', 'statefulsets', {
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  })
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid: metadata.uid, controller: true }
  const pod = await create('/api/v1', 'pods', {
    metadata: { name: podName, labels, ownerReferences: [owner] },
    spec: { ...spec, nodeName: 'a' },
  })
  const status = { ...pod.status, phase: 'Running', podIP: address, conditions: [{ type: 'Ready', status: 'True' }] }
  await lab.api('PUT', `/api/v1/namespaces/${namespace}/pods/${podName}/status`, { ...pod, status })
  await create('/api/v1', 'services', { metadata: { name }, spec: { selector: labels, ports: [{ port: 8080 }] } })
  const from = Array.from({ length: callees }, (_, at) => ({
    podSelector: { matchLabels: { app: `app-${neighborOf(number, workloadsOfNamespace - at - 1)}` } },
  }))
  const rules = { podSelector: { matchLabels: labels }, ingress: [{ from, ports: [{ port: 8080 }] }] }
  await create('/apis/networking.k8s.io/v1', 'networkpolicies', policyOf(namespace, name, rules))
}
