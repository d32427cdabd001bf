/** The traffic pattern of the live demo, as the flows that agents would report. */
import type { Directory, KnownPod } from '#flows/directory'
import type { IncomingFlow } from '#flows/flow'
import type { FlowSignals } from '#flows/flow-signals'
import type { Instant } from '#flows/instant'

export type SamplePod = Pick<KnownPod, 'namespace' | 'name' | 'addresses' | 'labels' | 'workload' | 'nodeName'>

/** Connections per hour from each pod of a workload, by Service name or DNS name. */
const calls: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  controller: { web: 1000, blog: 300, helpdesk: 60, 'kube-dns': 10 },
  web: { catalog: 3600, checkout: 3600, 'kube-dns': 120 },
  checkout: { db: 260, gateway: 900, 'kube-dns': 60 },
  catalog: { db: 700, cache: 1500, 'kube-dns': 60 },
  gateway: { 'api.bank.example': 220, 'kube-dns': 30 },
  db: { 'kube-dns': 10 },
  report: { catalog: 90, db: 400, 'kube-dns': 20 },
  'db-backup': { db: 2, 's3.cloud.example': 2, 'kube-dns': 2 },
  invoices: { ledger: 300, profiles: 80, 'api.tax.example': 40, 'kube-dns': 20 },
  profiles: { users: 500, 'kube-dns': 20 },
  exporter: { index: 10, 'kube-dns': 10 },
  blog: { index: 120, 'kube-dns': 20 },
  parcels: { profiles: 150, 'api.carrier.example': 60, 'kube-dns': 20 },
  helpdesk: { invoices: 40, 'hooks.chat.example': 10, 'kube-dns': 20 },
}
const externalHosts: Readonly<Record<string, string>> = {
  'api.bank.example': '198.51.100.80',
  'api.carrier.example': '198.51.100.130',
  'hooks.chat.example': '198.51.100.170',
  'api.tax.example': '198.51.100.44',
  's3.cloud.example': '198.51.100.20',
}
const teams = ['accounts', 'billing', 'marketing', 'search', 'shipping', 'support']
const metricsPort = 9102
const visitors = ['203.0.113.40', '203.0.113.87']

/** kube-proxy on this node missed the last change of Service payments/gateway, and still has the IP of the previous pod. */
export const staleRule = { node: 'node-b', address: '10.244.2.13', staleAddress: '10.244.2.9' } as const

export type SampleTime = {
  readonly time: Instant
  readonly count: (perHour: number) => number
  /** The slow backend, the refusals and the stale rule have begun. */
  readonly hasIncidents?: boolean
}

export function sampleFlowsOfPod(pod: SamplePod, directory: Directory, moment: SampleTime): readonly IncomingFlow[] {
  const { time, count } = moment
  const workload = pod.workload?.name ?? pod.name
  const inbound =
    workload === 'controller'
      ? visitors.map((peer) => sampleFlowAt(pod, 'INGRESS', { peer, port: 443, time, hits: count(500) }))
      : []
  const outbound = Object.entries(calls[workload] ?? {}).flatMap(([target, perHour]) => {
    const peer = externalHosts[target]
    if (peer === undefined) return serviceCalls(pod, target, directory, { ...moment, perHour })
    return [sampleFlowAt(pod, 'EGRESS', { time, hits: count(perHour), peer, port: 443, detail: { dnsName: target } })]
  })
  const scrapes =
    workload === 'prometheus'
      ? teamPodsOf(directory).flatMap((server) => directCall(pod, server, { time, hits: count(60), port: metricsPort }))
      : []
  return [...inbound, ...outbound, ...scrapes].filter(({ hits }) => hits !== 0)
}

/** A rare export that no setting names. Only the team of accounts/profiles can say whether it is wanted. */
export function exportFlows({ pods }: Directory, time: Instant): readonly IncomingFlow[] {
  const upload = { time, hits: 2, peer: '198.51.100.240', port: 22, detail: { dnsName: 'sftp.partner.example' } }
  return pods
    .filter(({ labels }) => labels.app === 'profiles')
    .map((pod) => ({ ...sampleFlowAt(pod, 'EGRESS', upload), bytes: 18e6 }))
}

/** The pods of the teams that have no policies yet. Prometheus scrapes each of them. */
export function teamPodsOf({ pods }: Directory): readonly SamplePod[] {
  return pods.filter(({ namespace }) => teams.includes(namespace))
}

/** A connection to a pod's own address, as both ends record it. */
export function directCall(client: SamplePod, server: SamplePod, call: Omit<Sample, 'peer'>): readonly IncomingFlow[] {
  return [
    sampleFlowAt(client, 'EGRESS', { ...call, peer: server.addresses[0] ?? '' }),
    sampleFlowAt(server, 'INGRESS', { ...call, peer: client.addresses[0] ?? '' }),
  ]
}

type Sample = Pick<IncomingFlow, 'time' | 'detail' | 'signals'> & {
  readonly peer: string
  readonly port: number
  readonly hits: number
}

function serviceCalls(
  client: SamplePod,
  name: string,
  { services, pods }: Directory,
  { time, count, hasIncidents = false, perHour }: SampleTime & { readonly perHour: number },
): readonly IncomingFlow[] {
  const service = services.find((one) => one.name === name)
  const servers = pods.filter(({ labels }) => (labels.app ?? labels['k8s-app']) === name)
  const [ports] = service?.ports ?? []
  if (service === undefined || ports === undefined) return []
  const port = Number(ports.targetPort)
  const call = { time, peer: service.addresses[0] ?? '', port: ports.port }
  if (hasIncidents && name === 'gateway' && client.nodeName === staleRule.node) {
    const previous = { namespace: 'payments', name: 'gateway-5f6d7c8b99-x2l4p', workload: { kind: 'Deployment', name } }
    const detail = { backend: { address: staleRule.staleAddress, port, ...previous }, failure: 'unanswered' } as const
    return [sampleFlowAt(client, 'EGRESS', { ...call, hits: count(perHour), detail })]
  }
  return servers.flatMap(({ addresses: [address = ''], ...server }, index) => {
    const backend = { address, port, namespace: server.namespace, name: server.name, workload: server.workload }
    const bothEnds = (share: number, { detail, signals }: Pick<Sample, 'detail' | 'signals'>): IncomingFlow[] => {
      const hits = count((perHour * share) / servers.length)
      const measured = signals && { signals: scaled(signals, hits) }
      const arrival = { time, hits, port, peer: client.addresses[0] ?? '', detail: { ...detail }, ...measured }
      return [
        sampleFlowAt(client, 'EGRESS', { ...call, hits, detail: { backend, ...detail }, ...measured }),
        sampleFlowAt({ ...server, addresses: [address] }, 'INGRESS', arrival),
      ]
    }
    if (client.workload?.name === 'report' && name === 'db') return bothEnds(1, { detail: { failure: 'unanswered' } })
    const isFaulty = hasIncidents && index === 1 && client.workload?.name === 'web'
    const refused = isFaulty && name === 'checkout' ? 0.1 + 0.2 * Math.random() : 0
    const isSlow = isFaulty && name === 'catalog'
    const responseMicros = (isSlow ? 900_000 : 14_000) * (0.8 + 0.4 * Math.random())
    const signals = { responses: 1, responseMicros, slowResponses: Number(isSlow) }
    return [
      ...bothEnds(1 - refused, port === 53 ? {} : { signals }),
      ...bothEnds(refused, { detail: { failure: 'refused' } }),
    ]
  })
}

function scaled(signals: FlowSignals, connections: number): FlowSignals {
  return Object.fromEntries(Object.entries(signals).map(([name, value]) => [name, Math.round(value * connections)]))
}

export function sampleFlowAt(
  pod: SamplePod,
  direction: IncomingFlow['direction'],
  { peer, port, time, hits, detail, signals }: Sample,
): IncomingFlow {
  const isDropped = detail?.failure !== undefined
  const isShort = isDropped || port === 53
  return {
    pod: { namespace: pod.namespace, name: pod.name, address: pod.addresses[0] ?? null },
    direction,
    time,
    hits,
    protocol: port === 53 ? 'UDP' : 'TCP',
    ownPort: direction === 'INGRESS' ? port : 0,
    peerAddress: peer,
    peerPort: direction === 'EGRESS' ? port : 0,
    decision: isDropped ? 'DROP' : 'ALLOW',
    packets: hits * (isShort ? 2 : 24),
    bytes: hits * (isShort ? 120 : 14_200),
    ...(signals && { signals }),
    detail: { ...detail, node: pod.nodeName ?? '' },
  }
}
