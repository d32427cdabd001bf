/** Stores ten random days of a small shop, with releases, denials and gaps, and returns its objects at the end. */

import type { Store } from '#broker/store/store'
import type { IncomingFlow } from '#flows/flow'
import type { FlowDetail } from '#flows/flow-detail'
import { type Instant, printInstant } from '#flows/instant'
import { day, ingest, noon, putPod, putService, second } from './fixtures'

const days = 10
const hour = 3600 * second
const start = noon - 12 * hour - (days - 1) * day
const nodes = { 'node-a': '172.18.0.2', 'node-b': '172.18.0.3' }

type Pod = {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly address: string
  readonly nodeName: keyof typeof nodes
  readonly labels: Readonly<Record<string, string>>
  readonly workload: { readonly kind: string; readonly name: string }
  readonly startedAt: Instant
}

type App = { readonly namespace: string; readonly name: string; readonly clusterIp: string; pods: readonly Pod[] }

type Call = Partial<Pick<IncomingFlow, 'decision' | 'protocol'>> & {
  readonly client: App
  /** A workload, an address outside the cluster, or the client's own node, which then is the caller. */
  readonly server: App | string | 'probe'
  readonly port: number
  readonly isDirect?: boolean
  readonly detail?: FlowDetail
  /** Without days, a pod makes the call only when it starts. */
  readonly days: readonly number[] | undefined
}

type Random = (below: number) => number

function randomOf(seed: number): Random {
  let state = (seed % 2_147_483_646) + 1
  return (below) => {
    state = (state * 48_271) % 2_147_483_647
    return (state >> 4) % below
  }
}

export async function storeRandomHistory(store: Store, seed: number): Promise<readonly object[]> {
  const random = randomOf(seed)
  const apps = ['shop/web', 'shop/api', 'shop/worker', 'data/db', 'data/cache'].map((path, place): App => {
    const [namespace = '', name = ''] = path.split('/')
    return { namespace, name, clusterIp: `10.96.0.${place + 20}`, pods: [] }
  })
  for (const { namespace, name, clusterIp } of apps)
    await putService(store, `${namespace}/${name}`, clusterIp, {
      uid: name,
      selector: { app: name },
      createdAt: start - day,
    })
  const calls = drawCalls(apps, random)
  const gap = 1 + random(days)
  const release = createReleaser(store, random)
  for (let today = 0; today < days; today++) {
    const morning = start + today * day + hour
    const released = apps.filter(() => today === 0 || random(4) === 0)
    for (const app of released) await release(app, today === 0 ? start - day : morning)
    if (today === gap || today === gap + (seed % 2)) continue
    const made = calls.filter((call) => call.days?.includes(today) ?? released.includes(call.client))
    const rows = made.flatMap((call) => call.client.pods.flatMap((pod) => flowsOf(call, pod, morning, random)))
    await ingest(store, rows, { now: morning + 10 * hour })
  }
  return [...objectsOf(apps), closingPolicy(start + (3 + random(5)) * day + random(24) * hour)]
}

/** A release replaces the pods, sometimes with a new label. Later pods get the addresses that it frees. */
function createReleaser(store: Store, random: Random): (app: App, time: Instant) => Promise<void> {
  const free: string[] = []
  let serial = 0
  const put = ({ namespace, name, address, ...pod }: Pod, more: Parameters<typeof putPod>[3]) =>
    putPod(store, `${namespace}/${name}`, address, { ...pod, isHostNetwork: false, ...more })
  return async (app, time) => {
    const old = app.pods
    const track = random(2) === 0 ? (old[0]?.labels.track ?? 'first') : `track-${serial}`
    app.pods = Array.from({ length: 1 + random(3) }, () => ({
      namespace: app.namespace,
      name: `${app.name}-${++serial}`,
      uid: `uid-${serial}`,
      address: free.pop() ?? `10.244.0.${serial + 10}`,
      nodeName: random(2) === 0 ? 'node-a' : 'node-b',
      labels: { app: app.name, track },
      workload: { kind: 'Deployment', name: app.name },
      startedAt: time + serial * second,
    }))
    for (const pod of old) await put(pod, { finishedAt: time - 60 * second, now: time })
    for (const pod of app.pods) await put(pod, { now: noon })
    free.push(...old.map(({ address }) => address))
  }
}

function drawCalls(apps: readonly App[], random: Random): readonly Call[] {
  const all = Array.from({ length: days }, (_, today) => today)
  const drawDays = (): Call['days'] =>
    [all, all, undefined, all.slice(0, 2), all.slice(-2), all.filter(() => random(3) === 0)][random(6)]
  const drawApp = (): App => apps[random(apps.length)] as App
  const kinds: readonly (() => Partial<Call>)[] = [
    () => ({}),
    () => ({ days: undefined, port: 5432 }),
    () => ({ isDirect: true }),
    () => ({ isDirect: true, port: 40_000 }),
    () => ({ decision: 'AUDIT', port: 9000, detail: { rule: 'default deny' } }),
    () => ({ decision: 'DROP', port: 22, detail: { failure: random(2) === 0 ? 'denied' : 'unanswered' } }),
    () => ({ decision: 'DROP', detail: { failure: 'denied', rule: 'the L7 rules, for POST /orders' } }),
    () => ({ decision: 'DROP', protocol: 'UDP', port: 53, detail: { failure: 'denied', lookup: 'a.example.com' } }),
    () => ({ server: `45.9.0.${1 + random(3)}`, port: 443, detail: { dnsName: `api${random(2)}.example.com` } }),
    () => ({ server: '45.9.1.1', port: 443, days: all.slice(-2) }),
    () => ({ server: '192.168.7.7', port: 5432 }),
    () => ({ server: '10.244.0.11', decision: 'DROP', detail: { failure: 'unanswered' } }),
    () => ({ server: 'probe', port: 8081 }),
    // The policy closes this namespace, so these calls become breaches.
    () => ({ client: apps[0] as App, server: apps[3] as App, days: all }),
  ]
  return [...kinds, ...kinds.slice(0, 3)].map((draw) => ({
    client: drawApp(),
    server: drawApp(),
    port: 8080,
    days: drawDays(),
    ...draw(),
  }))
}

/** Both ends record a call that gets through. */
function flowsOf(call: Call, pod: Pod, morning: Instant, random: Random): readonly IncomingFlow[] {
  const { server, port, decision = 'ALLOW', protocol = 'TCP' } = call
  const first = morning + (call.days === undefined ? 300 : 3600 + random(3600)) * second + random(second)
  const times = call.days === undefined ? [first] : [first, first + (1 + random(8)) * hour]
  const target = typeof server === 'string' ? undefined : server.pods[random(server.pods.length)]
  return times.flatMap((time): readonly IncomingFlow[] => {
    const common = { protocol, decision, time, hits: call.days === undefined ? 1 : 1 + random(50), bytes: random(5e7) }
    const inbound = (own: Pod, peerAddress: string): IncomingFlow => ({
      ...common,
      pod: own,
      direction: 'INGRESS',
      ownPort: port,
      peerAddress,
      peerPort: 0,
      detail: { node: own.nodeName },
    })
    if (server === 'probe') return [inbound(pod, nodes[pod.nodeName])]
    const { address = '', namespace = '', name = '', workload = null } = target ?? {}
    const isToService = typeof server !== 'string' && !call.isDirect
    const outbound: IncomingFlow = {
      ...common,
      pod,
      direction: 'EGRESS',
      ownPort: 0,
      peerAddress: typeof server === 'string' ? server : isToService ? server.clusterIp : address,
      peerPort: port,
      ...(decision !== 'DROP' && { signals: { handshakes: 1, openedAt: time } }),
      detail: {
        node: pod.nodeName,
        ...call.detail,
        ...(isToService && { backend: { address, port, namespace, name, workload } }),
      },
    }
    return target === undefined || decision === 'DROP' ? [outbound] : [outbound, inbound(target, pod.address)]
  })
}

function objectsOf(apps: readonly App[]): readonly object[] {
  const ports = [8080, 5432, 9000, 22].map((port) => ({ name: `port-${port}`, port }))
  const containers = [{ name: 'main', image: 'example' }]
  return [
    ...['shop', 'data'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    ...Object.entries(nodes).map(([name, address]) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name },
      status: { addresses: [{ type: 'InternalIP', address }] },
    })),
    ...apps.flatMap(({ namespace, name, clusterIp, pods }) => [
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { namespace, name, uid: name },
        spec: { clusterIP: clusterIp, selector: { app: name }, ports },
      },
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata: { namespace, name },
        spec: {
          selector: { matchLabels: { app: name } },
          template: { metadata: { labels: pods[0]?.labels }, spec: { containers } },
        },
      },
      ...pods.map(({ name: podName, uid, labels, nodeName, address, startedAt }) => ({
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: {
          namespace,
          name: podName,
          uid,
          labels,
          ownerReferences: [{ apiVersion: 'apps/v1', kind: 'Deployment', name, uid: name, controller: true }],
        },
        spec: { nodeName, containers },
        status: {
          phase: 'Running',
          podIP: address,
          startTime: printInstant(startedAt),
          conditions: [{ type: 'Ready', status: 'True' }],
        },
      })),
    ]),
  ]
}

function closingPolicy(appliedAt: Instant): object {
  return {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: {
      namespace: 'data',
      name: 'closed',
      uid: 'closed',
      generation: 1,
      creationTimestamp: printInstant(appliedAt),
    },
    spec: { podSelector: {}, policyTypes: ['Ingress'], ingress: [{ from: [{ podSelector: {} }] }] },
  }
}
