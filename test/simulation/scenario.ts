/** Draws a small cluster with an untidy history, its handwritten policies, and the steps of its user. */
import { type Random, randomOf } from '../random/random'
import type { Policy } from './evaluator'
import { environmentOf, statesGroups, variations } from './variations'
import {
  apiServer,
  type Call,
  clusterDns,
  daysBetween,
  type Host,
  idOf,
  nodes,
  platforms,
  type Workload,
  type World,
} from './world'

/** `pick` seeds whatever depends on the review's output, such as the item to decide. */
export type Step = { readonly pick: number } & (
  | { readonly kind: 'choose' | 'allow-usual' | 'answer' | 'remove' | 'retype' | 'apply' | 'compare' | 'finish' }
  | { readonly kind: 'try-offers' | 'try-choices' | 'group' | 'ungroup' | 'forget' | 'rename' | 'reorder' }
  | { readonly kind: 'close-cluster' | 'add-namespace' | 'open-cluster' }
  | { readonly kind: 'wait' | 'choose-late'; readonly days: number }
  | { readonly kind: 'state'; readonly pattern: string }
  | { readonly kind: 'guarantee'; readonly pattern: string; readonly exception?: string; readonly isTyped: boolean }
  | { readonly kind: 'enforce'; readonly pattern: string; readonly exception?: string }
  | { readonly kind: 'pull-request'; readonly change: Change }
)

export type Change =
  | { readonly kind: 'add-policies'; readonly policies: readonly Policy[] }
  | { readonly kind: 'delete-file' | 'add-idle-policy' | 'rename-settings' | 'label-namespace' }

export type Scenario = World & {
  /** The length of the record at the first review. */
  readonly days: number
  readonly policies: readonly Policy[]
  readonly steps: readonly Step[]
}

const lastDay = 70
const servers: readonly Host[] = [
  { id: 'pay', kind: 'outside', name: 'api.pay.example.com', addresses: ['151.101.1.10'] },
  { id: 'stats', kind: 'outside', name: 'stats.pay.example.com', addresses: ['151.101.9.75'] },
  { id: 'cdn', kind: 'outside', name: 'cdn.example.net', addresses: ['52.10.4.9', '13.32.7.1', '99.84.2.2'] },
  { id: 'mail', kind: 'outside', name: 'mail.example.org', addresses: ['34.1.2.3', '35.9.8.7'], daysPerAddress: 12 },
  {
    id: 'orders',
    kind: 'outside',
    name: 'orders.db.example.com',
    addresses: ['10.20.1.15', '10.20.2.15'],
    daysPerAddress: 14,
  },
  { id: 'vault', kind: 'outside', addresses: ['10.30.0.5'] },
  { id: 'shell', kind: 'outside', addresses: ['45.33.32.156'] },
]
const visitors: Host = {
  id: 'visitors',
  kind: 'outside',
  addresses: daysBetween(1, 6).map((at) => `8${at}.2.69.${at}`),
}

/** The variations draw their own numbers, so that a new one does not change the plain scenario of a seed. */
export function scenarioOf(seed: number, possible = variations): Scenario {
  const random = randomOf(seed)
  const days = random.between(8, 12)
  const varying = randomOf(seed + 1_000_003)
  const world = possible
    .filter(() => varying.chance(0.3))
    .reduce((plain, vary) => vary(plain, varying), randomWorld(random, days))
  const policies = times(random.pick([0, 0, 1, 2]), (at) => randomPolicies(random, world, `old-${at}`)).flat()
  const steps = (count: number): Step[] => times(count, () => randomStep(random, world))
  const offers: Step = { kind: 'try-offers', pick: seed }
  const finish: Step = { kind: 'finish', pick: seed }
  const maybe = (kind: 'group' | 'ungroup'): Step[] =>
    statesGroups(seed) && varying.chance(0.6) ? [{ kind, pick: varying.below(1_000_000) }] : []
  return {
    ...environmentOf(seed)(world, varying),
    days,
    policies,
    steps: [
      offers,
      ...maybe('group'),
      ...steps(random.between(1, 3)),
      finish,
      ...maybe('group'),
      ...steps(random.between(2, 4)),
      ...maybe('ungroup'),
      offers,
      finish,
      { kind: 'forget', pick: seed },
      { kind: 'rename', pick: seed },
      randomEnforcement(randomOf(seed + 1_000_000), world),
    ],
  }
}

/** The same cluster and its first steps, after which the user takes some decisions in several orders. */
export function orderScenarioOf(seed: number): Scenario {
  const scenario = scenarioOf(seed)
  const first = scenario.steps
    .filter(({ kind }) => ['group', 'state', 'guarantee', 'choose'].includes(kind))
    .slice(0, seed % 3)
  return { ...scenario, steps: [...first, { kind: 'reorder', pick: seed }] }
}

/** The same cluster and steps. The user also writes `namespace *`, at the latest after the first READY. A namespace may then appear, and the user may delete the line. */
export function closedClusterScenarioOf(seed: number): Scenario {
  const scenario = scenarioOf(seed)
  const random = randomOf(seed + 2_000_003)
  const afterFinish = scenario.steps.findIndex(({ kind }) => kind === 'finish') + 1
  const at = random.pick([afterFinish, afterFinish, random.below(afterFinish)])
  const kinds = [
    ...(at === afterFinish && random.chance(0.7) ? (['apply'] as const) : []),
    'close-cluster' as const,
    ...(at === afterFinish && random.chance(0.7) ? (['apply', 'add-namespace'] as const) : []),
  ]
  const added = kinds.map((kind): Step => ({ kind, pick: random.below(1_000_000) }))
  const steps = scenario.steps.toSpliced(at, 0, ...added)
  if (random.chance(0.4)) return { ...scenario, steps }
  const end = random.pick([steps.length, random.between(at + added.length, steps.length)])
  return { ...scenario, steps: steps.toSpliced(end, 0, { kind: 'open-cluster', pick: seed }) }
}

function times<Value>(count: number, make: (at: number) => Value): Value[] {
  return Array.from({ length: count }, (_, at) => make(at))
}

function randomWorld(random: Random, days: number): World {
  const platform = random.pick([...platforms, 'calico', 'cilium'])
  const names = ['web', 'db', ...random.some(['api', 'queue', 'backup', 'debug'], 4)]
  const workloads = names.map((name, at) => randomWorkload(random, name, at + 1, days))
  const calls = times(random.between(3, 7), () => randomCall(random, workloads, days))
  // In Auto Mode, the resolver is on the node.
  const hasDnsPods = platform !== 'eks-auto'
  const lookups = workloads.map((workload) => ({
    client: idOf(workload),
    server: idOf(clusterDns),
    ports: [53],
    days: daysBetween(0, lastDay),
  }))
  return {
    platform,
    namespaces: {
      'kube-system': {},
      ...Object.fromEntries(workloads.map(({ namespace }) => [namespace, { team: namespace }])),
    },
    workloads: hasDnsPods ? [clusterDns, ...workloads] : workloads,
    hosts: [...servers, visitors, nodes, apiServer],
    calls: [...calls, ...lookups.filter(() => hasDnsPods && random.chance(0.5))],
  }
}

function randomWorkload(random: Random, name: string, subnet: number, days: number): Workload {
  const labels = {
    ...(random.chance(0.6) && { tier: random.pick(['backend', 'backend', 'public']) }),
    ...(random.chance(0.3) && { role: random.pick(['worker', 'primary']) }),
  }
  const common = { namespace: random.pick(['shop', 'shop', 'data']), name, subnet, selector: { app: name }, labels }
  if (name === 'backup') return { ...common, kind: 'CronJob' }
  if (name === 'debug') {
    const firstDay = random.below(days)
    return {
      ...common,
      namespace: random.pick(['shop', 'dev']),
      kind: 'Pod',
      firstDay,
      lastDay: firstDay + random.pick([0, 1, lastDay]),
    }
  }
  if (name === 'db') return { ...common, kind: 'StatefulSet', port: 5432, replicas: random.between(1, 2) }
  return {
    ...common,
    kind: 'Deployment',
    port: 8080,
    ...(random.chance(0.3) && { servicePort: 80 }),
    ...(random.chance(0.4) && { releases: [random.between(1, days), random.between(days, days + 9)] }),
    ...(random.chance(0.15) && { entrance: random.pick(['load-balancer', 'webhook']) }),
    ...(name === 'queue' &&
      random.pick([{}, { firstDay: random.between(3, days + 5) }, { lastDay: random.between(3, days + 5) }])),
  }
}

function randomCall(random: Random, workloads: readonly Workload[], recorded: number): Call {
  const always = daysBetween(0, lastDay)
  const turn = random.between(2, recorded + 5)
  const days = random.pick([
    always,
    always,
    always,
    always.slice(turn),
    always.slice(0, turn),
    [turn],
    always.filter((day) => day % 7 === turn % 7),
  ])
  const client = idOf(random.pickFrom(workloads))
  const server = random.pickFrom(workloads.filter((one) => one.port && (idOf(one) !== client || one.replicas > 1)))
  const inside = { client, server: idOf(server), ports: [server.port], days }
  const host = random.pickFrom(servers)
  const outside = { client, server: host.id, ports: [host.id === 'orders' ? 5432 : 443], days }
  const declared = (call: Call, name: string): Call =>
    call.client === call.server
      ? call
      : { ...call, setting: `${name.toUpperCase()}_URL`, days: random.pick([days, days, []]) }
  return random.pick([
    inside,
    inside,
    inside,
    declared(inside, server.name),
    { ...inside, ports: random.pick([[9229], [50051], [33977, 46001, 37841, 50051, 41234, 58111]]) },
    { ...inside, ports: [22], isRefused: true, hits: 2 },
    { ...inside, client: random.pick([visitors.id, nodes.id, apiServer.id, 'vault']) },
    outside,
    outside,
    outside,
    host.name ? declared(outside, host.id) : outside,
    {
      ...outside,
      ...random.pick([
        { server: nodes.id, ports: [10250] },
        { server: apiServer.id, ports: [6443] },
      ]),
    },
  ])
}

/** The policies that someone might write for one call, at one or both of its ends. */
function randomPolicies(random: Random, world: World, name: string): Policy[] {
  const call = random.pickFrom(world.calls.filter(({ ports }) => ports[0] !== 53))
  const [client, server] = [call.client, call.server].map((id) => world.workloads.find((one) => idOf(one) === id))
  const selectorOf = ({ selector, labels }: Workload): object =>
    random.pick([
      { matchLabels: selector },
      { matchLabels: selector },
      { matchLabels: labels },
      { matchLabels: { ...selector, ...labels } },
      { matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['public'] }] },
    ])
  const peerOf = (workload: Workload | undefined, id: string): object => {
    if (workload === undefined) {
      const [address] = world.hosts.find((host) => host.id === id).addresses
      return { ipBlock: { cidr: random.pick([`${address}/32`, address.replace(/\d+\.\d+$/, '0.0/16')]) } }
    }
    const matchLabels = random.pick([
      { 'kubernetes.io/metadata.name': workload.namespace },
      { team: workload.namespace },
      {},
      { trusted: 'yes' },
    ])
    return { namespaceSelector: { matchLabels }, podSelector: selectorOf(workload) }
  }
  const [port] = call.ports
  const policyOf = (subject: Workload, type: 'Ingress' | 'Egress', peer: object): Policy => {
    const ports = random.pick([[{ port }], [{ port }], [{ port: type === 'Ingress' ? 'main' : port }], undefined])
    const rule = { [type === 'Ingress' ? 'from' : 'to']: random.chance(0.9) ? [peer] : undefined, ports }
    return {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { namespace: subject.namespace, name: `${name}-${type.toLowerCase()}` },
      spec: { podSelector: selectorOf(subject), policyTypes: [type], [type.toLowerCase()]: [rule] },
    }
  }
  return [
    ...(client && random.chance(0.85) ? [policyOf(client, 'Egress', peerOf(server, call.server))] : []),
    ...(server && random.chance(0.85) ? [policyOf(server, 'Ingress', peerOf(client, call.client))] : []),
  ]
}

/** The ways in which a pattern can name an end. Only a guarantee names pods and nodes by their addresses. */
function namesOf(world: World, id: string, isGuarantee: boolean): string[] {
  const workload = world.workloads.find((one) => idOf(one) === id)
  if (workload) {
    const { namespace, name, selector, labels, subnet, port } = workload
    const byLabel = Object.entries({ ...selector, ...labels }).flatMap(([key, value]) => [
      `${namespace}/${key}=${value}`,
      `*/${key}=*`,
    ])
    const indirect = ['*', `10.244.${subnet}.0/24`, ...(port ? [`${name}.${namespace}`] : [])]
    return [id, id, id, id, `${namespace}/*`, ...byLabel, ...(isGuarantee ? indirect : [])]
  }
  const { kind, name, addresses } = world.hosts.find((host) => host.id === id)
  const range = addresses[0].replace(/\d+$/, '0/24')
  if (kind !== 'outside') return isGuarantee ? [id, range] : [id]
  return [addresses[0], range, 'internet', ...(name ? [name, name, name.replace(/^\w+/, '*')] : [])]
}

/** Its ends are seldom those of one call, because the review refuses to stop a connection that is in use. */
function randomEnforcement(random: Random, world: World): Step {
  const workloadId = (): string => idOf(random.pickFrom(world.workloads.filter((one) => one !== clusterDns)))
  const ids = [workloadId(), random.chance(0.7) ? workloadId() : random.pickFrom(world.calls).server]
  const [client, server] = ids.map((id) => random.pickFrom(namesOf(world, id, true)))
  const [port] = random.pickFrom(world.calls.filter(({ ports }) => ports[0] !== 53)).ports
  const pattern = `${client} -> ${server}:${random.pick(['*', '*', port, '1024-65535'])}`
  const exception = client.includes('*') && random.chance(0.5) ? `${ids[0]} -> ${server}:${port}` : undefined
  return { kind: 'enforce', pick: random.below(1_000_000), pattern, exception }
}

function randomStep(random: Random, world: World): Step {
  const pick = random.below(1_000_000)
  const kind = random.pick([
    'choose',
    'choose',
    'choose',
    'choose',
    'choose-late',
    'allow-usual',
    'answer',
    'state',
    'state',
    'guarantee',
    'guarantee',
    'remove',
    'retype',
    'apply',
    'wait',
    'compare',
    'compare',
    'pull-request',
    'pull-request',
  ])
  if (kind === 'wait' || kind === 'choose-late') return { kind, pick, days: random.pick([1, 3, 5, 8]) }
  if (kind === 'pull-request') {
    const added: Change = { kind: 'add-policies', policies: randomPolicies(random, world, `new-${pick}`) }
    const other: Change = {
      kind: random.pick(['delete-file', 'add-idle-policy', 'rename-settings', 'label-namespace']),
    }
    return { kind, pick, change: random.pick([added, other]) }
  }
  if (kind !== 'state' && kind !== 'guarantee') return { kind, pick }
  const isGuarantee = kind === 'guarantee'
  const call = random.pickFrom(world.calls.filter(({ ports }) => isGuarantee || ports[0] !== 53))
  const clientId = random.chance(0.6)
    ? call.client
    : idOf(random.pickFrom(world.workloads.filter((one) => one !== clusterDns)))
  const [client, server] = [clientId, call.server].map((id) => random.pickFrom(namesOf(world, id, isGuarantee)))
  const [port] = call.ports
  const ports = port === 53 ? '53/UDP' : random.pick([port, port, port, `${port},7777`, '1024-65535', '*'])
  const pattern = `${client} -> ${server}:${ports}`
  if (!isGuarantee) return { kind, pick, pattern }
  const exception = client.includes('*') && random.chance(0.5) ? `${clientId} -> ${server}:${ports}` : undefined
  return { kind, pick, pattern, exception, isTyped: exception === undefined && random.chance(0.3) }
}
