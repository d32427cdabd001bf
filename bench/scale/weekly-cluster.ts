/** A week of a closed cluster with daily releases: its pods and calls, and its objects and policies as files. */

import { randomUUID } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { microsPerDay } from '#broker/store/schema/partitions'
import { type Instant, printDay, printInstant } from '#flows/instant'

const days = 7
const hour = 3600e6
const workloadsOfNamespace = 20

type Pod = {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly address: string
  readonly nodeName: string
  readonly labels: Readonly<Record<string, string>>
  readonly workload: { readonly kind: string; readonly name: string }
  readonly startedAt: Instant
  diedAt?: Instant
}

type App = { readonly namespace: string; readonly name: string; readonly clusterIp: string; pods: readonly Pod[] }
type Call = { readonly client: App; readonly server: App; readonly port: number }

const protocolOf = (port: number): string => (port === 53 ? 'UDP' : 'TCP')
const addressOf = (prefix: string, number: number): string => `${prefix}.${number >> 7}.${(number & 127) + 2}`

/** Each pod of a client calls one pod of the server through its Service. `client` and `server` are UIDs. */
type PodCall = { readonly client: string; readonly server: string; readonly port: number; readonly protocol: string }

export type WeeklyCluster = {
  readonly apps: readonly App[]
  readonly calls: readonly Call[]
  readonly pods: readonly Pod[]
  readonly callsByDay: ReadonlyMap<string, readonly PodCall[]>
}

/** Each workload has two pods and five connections. Every day, 15% are released, and one release in ten changes a label. */
export function drawWeeklyCluster(workloads: number): WeeklyCluster {
  const { apps, calls } = drawCluster(workloads)
  const start = (Math.floor((Date.now() * 1000) / microsPerDay) - days) * microsPerDay
  const pods: Pod[] = []
  const release = (app: App, startedAt: Instant, changesLabel: boolean): void => {
    const { namespace, name, pods: old } = app
    const track = changesLabel ? `track-${pods.length}` : (old[0]?.labels.track ?? 'stable')
    for (const pod of old) pod.diedAt = startedAt
    app.pods = [pods.length, pods.length + 1].map((number) => ({
      namespace,
      name: `${name}-84b6cd5f79-${number.toString(36).padStart(5, 'x')}`,
      uid: randomUUID(),
      address: addressOf('10.244', number),
      nodeName: `node-${number % (workloads / workloadsOfNamespace)}`,
      labels: { app: name, track },
      workload: { kind: 'Deployment', name },
      startedAt,
    }))
    pods.push(...app.pods)
  }
  const callsByDay = new Map<string, readonly PodCall[]>()
  for (let day = 0; day < days; day++) {
    const midnight = start + day * microsPerDay
    for (const [place, app] of apps.entries()) {
      if (day === 0) release(app, midnight - hour, false)
      else if (place < workloads && (place + 3 * day) % 20 < 3) release(app, midnight, place % 200 < 20)
    }
    callsByDay.set(printDay(midnight), calls.flatMap(podCallsOf))
  }
  return { apps, calls, pods, callsByDay }
}

function podCallsOf({ client, server, port }: Call): readonly PodCall[] {
  const protocol = protocolOf(port)
  return client.pods.map(({ uid }, place) => ({ client: uid, server: server.pods[place]?.uid ?? '', port, protocol }))
}

function drawCluster(workloads: number): { readonly apps: readonly App[]; readonly calls: readonly Call[] } {
  const appOf = (namespace: string, name: string, number: number): App => ({
    namespace,
    name,
    clusterIp: addressOf('10.96', number),
    pods: [],
  })
  const teams = Array.from({ length: workloads }, (_, number) =>
    appOf(`team${Math.floor(number / workloadsOfNamespace)}`, `app${number}`, number),
  )
  const dns = appOf('kube-system', 'kube-dns', workloads)
  const login = appOf('auth', 'login', workloads + 1)
  const scraper = appOf('monitoring', 'scraper', workloads + 2)
  const neighborOf = (number: number, distance: number): App =>
    teams[number - (number % workloadsOfNamespace) + ((number + distance) % workloadsOfNamespace)] as App
  const calls = teams.flatMap((client, number) => [
    { client, server: dns, port: 53 },
    { client, server: login, port: 8080 },
    { client, server: neighborOf(number, 1), port: 8080 },
    { client, server: neighborOf(number, 7), port: 8080 },
    { client: scraper, server: client, port: 9090 },
  ])
  return { apps: [...teams, dns, login, scraper], calls }
}

/** The policies are applied, and are also files in `policies`. */
export function writeWeeklyFiles({ apps, calls }: WeeklyCluster, directory: string): void {
  const namespaces = [...new Set(apps.map(({ namespace }) => namespace))]
  const policies = [
    ...namespaces.filter(isTeam).map((namespace) => policyOf(namespace, 'deny', { podSelector: {} })),
    ...apps.filter(({ namespace }) => isTeam(namespace)).map((app) => allowingPolicyOf(app, calls)),
  ]
  mkdirSync(join(directory, 'policies/.git'), { recursive: true })
  for (const policy of policies) {
    const { namespace, name } = policy.metadata
    mkdirSync(join(directory, 'policies', namespace), { recursive: true })
    writeFileSync(join(directory, 'policies', namespace, `${name}.yaml`), JSON.stringify(policy, undefined, 2))
  }
  const items = [
    ...namespaces.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    ...apps.flatMap(objectsOf),
    ...policies,
  ]
  writeFileSync(join(directory, 'objects.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
}

const isTeam = (namespace: string): boolean => namespace.startsWith('team')

function policyOf(namespace: string, name: string, spec: object) {
  const type = { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' }
  return { ...type, metadata: { namespace, name }, spec: { ...spec, policyTypes: ['Ingress', 'Egress'] } }
}

function allowingPolicyOf(app: App, calls: readonly Call[]): ReturnType<typeof policyOf> {
  const peersOf = ({ namespace, name }: App): readonly object[] => [
    {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
      podSelector: { matchLabels: { app: name } },
    },
  ]
  const portsOf = ({ port }: Call): readonly object[] => [{ port, protocol: protocolOf(port) }]
  const [served, made] = [calls.filter(({ server }) => server === app), calls.filter(({ client }) => client === app)]
  return policyOf(app.namespace, app.name, {
    podSelector: { matchLabels: { app: app.name } },
    ingress: served.map((call) => ({ from: peersOf(call.client), ports: portsOf(call) })),
    egress: made.map((call) => ({ to: peersOf(call.server), ports: portsOf(call) })),
  })
}

function objectsOf({ namespace, name, clusterIp, pods }: App): readonly object[] {
  const containers = [{ name: 'main', image: 'example' }]
  const ports = [53, 8080, 9090].map((port) => ({ name: `port-${port}`, port, protocol: protocolOf(port) }))
  const metadata = { namespace, name, uid: `${namespace}-${name}` }
  const template = { metadata: { labels: pods[0]?.labels }, spec: { containers } }
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name, uid: metadata.uid, controller: true }
  return [
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { clusterIP: clusterIp, selector: { app: name }, ports } },
    {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { selector: { matchLabels: { app: name } }, template },
    },
    ...pods.map(({ name: podName, uid, labels, nodeName, address, startedAt }) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace, name: podName, uid, labels, ownerReferences: [owner] },
      spec: { nodeName, containers },
      status: {
        phase: 'Running',
        podIP: address,
        startTime: printInstant(startedAt),
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    })),
  ]
}
