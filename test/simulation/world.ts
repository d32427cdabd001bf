/** A made-up cluster and its traffic as plain data. Days count from 0, the first day of the record. */

export const platforms = ['calico', 'cilium', 'eks', 'eks-auto', 'gke'] as const
/** Only a variation chooses `aks`, which has Azure's Network Policy Manager. */
export type Platform = (typeof platforms)[number] | 'aks'
export const hasNameRules = (platform: Platform): boolean => ['cilium', 'eks-auto', 'gke'].includes(platform)
export type Labels = Readonly<Record<string, string>>

export type Workload = {
  readonly namespace: string
  readonly name: string
  readonly kind: 'Deployment' | 'StatefulSet' | 'CronJob' | 'Pod'
  /** The third byte of its addresses, which no other workload has. */
  readonly subnet: number
  readonly selector: Labels
  /** The labels of its template besides the selector and the version. */
  readonly labels?: Labels
  /** The container port with the name `main`. A workload with a port has a Service. */
  readonly port?: number
  readonly servicePort?: number
  readonly replicas?: number
  /** The days on which it gets new pods with a new label `version`. */
  readonly releases?: readonly number[]
  readonly firstDay?: number
  readonly lastDay?: number
  /** The name of the operator's object that controls it. */
  readonly controller?: string
  readonly schedule?: string
  /** An address in its `dnsConfig`. */
  readonly nameserver?: string
  readonly entrance?: 'load-balancer' | 'webhook'
}

/** A machine without pods. It moves to its next address after `daysPerAddress`. */
export type Host = {
  readonly id: string
  readonly kind: 'outside' | 'node' | 'api-server'
  readonly name?: string
  readonly addresses: readonly string[]
  readonly daysPerAddress?: number
  /** From each of these days on, in ascending order, it has other addresses. */
  readonly moves?: readonly { readonly day: number; readonly addresses: readonly string[] }[]
}

/** `client` and `server` are the `NAMESPACE/NAME` of a workload, or the id of a host. */
export type Call = {
  readonly client: string
  readonly server: string
  /** One port is used on each day, in turn. */
  readonly ports: readonly number[]
  readonly protocol?: 'UDP'
  readonly days: readonly number[]
  /** The environment variable of the client that names the server. */
  readonly setting?: string
  readonly isRefused?: boolean
  /** The client connects when its pod starts, and the record shows nothing more of that connection. */
  readonly isLongLived?: boolean
  /** The client calls the API server through the Service `kubernetes`. */
  readonly isToApiService?: boolean
  readonly hits?: number
  readonly bytes?: number
}

/** `waypoint` is Istio's ambient mode with a waypoint. `namespaces` are the enrolled ones. */
export type Mesh = {
  readonly kind: 'sidecar' | 'ambient' | 'waypoint' | 'linkerd'
  readonly namespaces: readonly string[]
}

export type World = {
  readonly mesh?: Mesh
  readonly platform: Platform
  readonly namespaces: Readonly<Record<string, Labels>>
  readonly workloads: readonly Workload[]
  readonly hosts: readonly Host[]
  readonly calls: readonly Call[]
}

/** A pod or a host at one time. `id` is that of its workload or host, and `name` is the pod's name or the DNS name. */
export type End = {
  readonly kind: 'pod' | Host['kind']
  readonly id: string
  readonly address: string
  readonly name?: string
  readonly namespace?: string
  readonly namespaceLabels?: Labels
  readonly labels?: Labels
  readonly workload?: Workload
}

export type Connection = {
  readonly client: End
  readonly server: End
  readonly port: number
  readonly protocol: 'TCP' | 'UDP'
  readonly isThroughService?: boolean
}

export const nodes: Host = { id: 'nodes', kind: 'node', addresses: ['192.168.10.12'] }
export const apiServer: Host = { id: 'api-server', kind: 'api-server', addresses: ['172.18.0.1'] }
export const apiService = { address: '10.96.0.1', port: 443 }
export const clusterDns: Workload = {
  namespace: 'kube-system',
  name: 'kube-dns',
  kind: 'Deployment',
  subnet: 0,
  selector: { 'k8s-app': 'kube-dns' },
  port: 53,
}

export const idOf = ({ namespace, name }: Workload): string => `${namespace}/${name}`
export const serviceAddressOf = ({ subnet }: Workload): string => `10.96.${subnet}.10`

/** The days from `first` to `last`, inclusive. */
export function daysBetween(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
}

export function timeOf(day: number, minute = 0): string {
  return new Date(Date.UTC(2026, 9, 5 + day, 0, minute)).toISOString().replace('.000', '')
}

export function existsOn({ firstDay = 0, lastDay = Infinity }: Workload, day: number): boolean {
  return firstDay <= day && day <= lastDay
}

/** The pod that a workload has on that day. */
export function podOf(world: World, workload: Workload, day: number, replica = 0): End {
  const { namespace, name, kind, releases } = workload
  const version = releases?.filter((release) => release <= day).length ?? 0
  const hash = `6c9f7d5b8${'bcdfghjklm'[version % 10]}`
  const job = `${name}-${Date.parse(timeOf(day, 120)) / 60_000}`
  const generated = {
    Deployment: { name: `${name}-${hash}-x${replica + 4}k2p`, labels: { 'pod-template-hash': hash } },
    StatefulSet: { name: `${name}-${replica}`, labels: { 'statefulset.kubernetes.io/pod-name': `${name}-${replica}` } },
    CronJob: { name: `${job}-k2p7d`, labels: { 'job-name': job } },
    Pod: { name, labels: {} },
  }[kind]
  return {
    kind: 'pod',
    id: idOf(workload),
    address: `10.244.${workload.subnet}.${10 + (kind === 'CronJob' ? day : version * 4 + replica)}`,
    name: generated.name,
    namespace,
    namespaceLabels: namespaceLabelsOf(world, namespace),
    labels: { ...templateLabelsOf(workload, day), ...generated.labels },
    workload,
  }
}

export function templateLabelsOf({ selector, labels, releases }: Workload, day: number): Labels {
  const version = releases && { version: `v${1 + releases.filter((release) => release <= day).length}` }
  return { ...selector, ...labels, ...version }
}

export function namespaceLabelsOf(world: World, namespace: string): Labels {
  return { ...world.namespaces[namespace], 'kubernetes.io/metadata.name': namespace }
}

/** The end with that id, or undefined if it does not exist on that day. */
export function endOf(world: World, id: string, day: number, replica = 0): End | undefined {
  const workload = world.workloads.find((one) => idOf(one) === id)
  if (workload) return existsOn(workload, day) ? podOf(world, workload, day, replica) : undefined
  const host = world.hosts.find((one) => one.id === id)
  if (host === undefined) return undefined
  const { kind, name, daysPerAddress = 1 } = host
  const addresses = addressesOn(host, day)
  return { kind, id, name, address: addresses[Math.floor(day / daysPerAddress) % addresses.length] }
}

export function addressesOn({ addresses, moves = [] }: Host, day: number): readonly string[] {
  return moves.findLast((move) => move.day <= day)?.addresses ?? addresses
}

/** The connection that a call would make on that day, or undefined if an end does not exist. */
export function connectionOf(world: World, call: Call, day: number): Connection | undefined {
  const isAmongReplicas = call.client === call.server
  const client = endOf(world, call.client, day)
  const server = endOf(world, call.server, day, isAmongReplicas ? 1 : 0)
  if (client === undefined || server === undefined) return undefined
  const port = call.ports[day % call.ports.length]
  const isThroughService =
    call.isToApiService === true ||
    (client.kind === 'pod' && port === server.workload?.port && !isAmongReplicas && !call.protocol)
  return { client, server, port, protocol: port === 53 ? 'UDP' : (call.protocol ?? 'TCP'), isThroughService }
}

export function printConnection({ client, server, port, protocol }: Connection): string {
  const print = ({ id, labels, address }: End): string => `${id} (${labels ? JSON.stringify(labels) : address})`
  return `${print(client)} -> ${print(server)} on ${port}/${protocol}`
}
