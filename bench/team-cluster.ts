/** A large closed cluster in the lab's API server, whose pods are only objects, and the reports of its agent. */
import type { ReportedFlow } from '#wire/agent-report'
import type { clientOf } from '../test/broker/broker-client'
import type { Lab } from '../test/lab/lab'

type Client = Pick<ReturnType<typeof clientOf>, 'send'>

const workloadsOfNamespace = 20
const podsOfReport = 100
const callees = 3
const startedAt = (Date.now() - 86_400_000) * 1000
/** The UID that the API server gave the pod of each workload. */
const uids = new Map<number, string>()

export function podOf(number: number) {
  return {
    namespace: `team-${Math.floor(number / workloadsOfNamespace)}`,
    name: `app-${number}-0`,
    uid: uids.get(number) ?? `uid-${number}`,
    address: `10.16.${number >> 7}.${(number & 127) + 2}`,
  }
}

/** The workload that follows at this distance in the same namespace. */
function neighborOf(number: number, distance: number): number {
  return number - (number % workloadsOfNamespace) + ((number + distance) % workloadsOfNamespace)
}

/** Every connection is reported once a minute. */
export function flowsOf(numbers: readonly number[], tick: number): readonly ReportedFlow[] {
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

/** A failure that no policy causes. */
export function refusalOf(client: number): ReportedFlow {
  const call = {
    pod: podOf(client),
    direction: 'EGRESS',
    protocol: 'TCP',
    peer: podOf(neighborOf(client, 1)).address,
  } as const
  return { ...call, port: 8080, decision: 'DROP', failure: 'refused', time: Date.now() * 1000, starts: [0] }
}

function serversOf(client: number): readonly number[] {
  return Array.from({ length: callees }, (_, at) => neighborOf(client, at + 1))
}

export async function reportPods(broker: Client, numbers: readonly number[]): Promise<void> {
  for (let first = 0; first < numbers.length; first += podsOfReport)
    await report(broker, [], numbers.slice(first, first + podsOfReport))
}

let sequence = 0

export async function report(
  broker: Client,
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

export function policyOf(namespace: string, name: string, spec: object, annotations?: object): object {
  return { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata: { namespace, name, annotations }, spec }
}

/** Returns the copy of the decisions for a namespace. Each guarantee shields one namespace from all others, or two of its workloads. */
function annotationsOf(namespace: string, guarantees: number, count: number): object | undefined {
  const namespaces = count / workloadsOfNamespace
  const lines = Array.from({ length: guarantees }, (_, number) => {
    const first = (number % namespaces) * workloadsOfNamespace
    const own = podOf(first).namespace
    if (number < guarantees / 2) return [`deny * -> ${own}/*`, `except ${own}/* -> ${own}/* | from="* -> ${own}/*"`]
    return own === namespace ? [`deny ${own}/app-${first + 5} -> ${own}/app-${first + 15}`] : []
  }).flat()
  return lines.length === 0 ? undefined : { 'portolan.dev/decisions': lines.join('\n') }
}

export async function createCluster(lab: Lab, numbers: readonly number[], guarantees = 0): Promise<void> {
  for (let first = 0; first < numbers.length; first += workloadsOfNamespace) {
    const { namespace } = podOf(first)
    await lab.addNamespace(namespace)
    const policies = `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`
    const annotations = annotationsOf(namespace, guarantees, numbers.length)
    await lab.api('POST', policies, policyOf(namespace, 'default-deny', { podSelector: {} }, annotations))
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
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec },
    },
  })
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid: metadata.uid, controller: true }
  const pod = await create('/api/v1', 'pods', {
    metadata: { name: podName, labels, ownerReferences: [owner] },
    spec: { ...spec, nodeName: 'a' },
  })
  uids.set(number, pod.metadata.uid)
  const status = { ...pod.status, phase: 'Running', podIP: address, conditions: [{ type: 'Ready', status: 'True' }] }
  await lab.api('PUT', `/api/v1/namespaces/${namespace}/pods/${podName}/status`, { ...pod, status })
  await create('/api/v1', 'services', { metadata: { name }, spec: { selector: labels, ports: [{ port: 8080 }] } })
  const from = Array.from({ length: callees }, (_, at) => ({
    podSelector: { matchLabels: { app: `app-${neighborOf(number, workloadsOfNamespace - at - 1)}` } },
  }))
  const rules = { podSelector: { matchLabels: labels }, ingress: [{ from, ports: [{ port: 8080 }] }] }
  await create('/apis/networking.k8s.io/v1', 'networkpolicies', policyOf(namespace, name, rules))
}
