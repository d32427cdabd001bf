/**
 * Draws an untidy company with three weeks of traffic and five intrusions. Each call says whether it is wanted.
 * In the month after that record, the control plane and the public names move, and a database fails over.
 */
import { type Random, randomOf } from '../../test/random/random'
import {
  apiServer,
  type Call,
  clusterDns,
  daysBetween,
  type Host,
  idOf,
  nodes,
  type Platform,
  type Workload,
  type World,
} from '../../test/simulation/world'

export const intrusions = ['sweep', 'poisoned-build', 'beacon', 'stolen-password', 'similar-bucket'] as const
/** Nobody minds whether a `harmless` call works. Any other word than these two names an intrusion. */
export type Truth = 'wanted' | 'harmless' | (string & {})
export type CompanyCall = Call & { readonly truth: Truth }
export type Company = Omit<World, 'calls'> & { readonly calls: readonly CompanyCall[] }

export const lastDay = 20
export const monthAfter = daysBetween(lastDay + 1, lastDay + 30)
const daily = daysBetween(0, lastDay)
const weekdays = daily.filter((day) => day % 7 < 5)
const productsByTeam = {
  shop: ['storefront', 'cart', 'catalog', 'search'],
  money: ['payments', 'billing', 'tax'],
  logistics: ['orders', 'warehouse', 'shipping'],
  customers: ['identity', 'support', 'mail'],
  growth: ['marketing', 'crm', 'pricing'],
  office: ['hr', 'analytics'],
}

/** A managed control plane gets new addresses with each upgrade. */
const controlPlane: Host = {
  ...apiServer,
  moves: [
    { day: 10, addresses: ['172.18.4.70'] },
    { day: 35, addresses: ['172.18.3.99'] },
  ],
}

const managedDatabase: Host = {
  id: 'ledger.db.cloud.example',
  kind: 'outside',
  name: 'ledger.db.cloud.example',
  addresses: ['10.60.20.15'],
  moves: [{ day: 30, addresses: ['10.60.37.4'] }],
}

type Draft = {
  readonly random: Random
  readonly workloads: Workload[]
  readonly hosts: Host[]
  readonly calls: CompanyCall[]
}
type Shared = Record<'proxy' | 'prometheus' | 'collector' | 'kafka' | 'operator' | 'runner', Workload>
type Product = Record<'web' | 'api' | 'worker' | 'postgres', Workload>

/** A seed gives the same workloads and calls on every platform. */
export function companyOf(seed: number, platform: Platform): Company {
  const knownHosts = [nodes, controlPlane, managedDatabase]
  const draft: Draft = { random: randomOf(seed), workloads: [clusterDns], hosts: knownHosts, calls: [] }
  const shared = addPlatform(draft)
  const products = Object.values(productsByTeam)
    .flat()
    .map((namespace) => addProduct(draft, namespace, shared))
  addHistory(draft, products)
  addIntrusions(draft, products, shared)
  addLongConnections(draft, products, shared)
  for (const { api } of shuffled(draft.random, products).slice(0, 6))
    addCall(draft, api, managedDatabase, { ports: [5432] })
  const { workloads, hosts, calls } = draft
  for (const workload of workloads.filter((one) => one !== clusterDns)) {
    const own = calls.filter(({ client }) => client === idOf(workload))
    const isTransient = workload.kind === 'CronJob' || workload.kind === 'Pod'
    addCall(draft, workload, clusterDns, { days: isTransient ? own.flatMap(({ days }) => days) : daily })
    if (!isTransient && workload !== shared.prometheus) addCall(draft, shared.prometheus, workload, { ports: [9102] })
  }
  const teamOf = (namespace: string): string =>
    Object.entries(productsByTeam).find(([, owned]) => owned.includes(namespace))?.[0] ?? 'platform'
  const namespaces = Object.fromEntries(workloads.map(({ namespace }) => [namespace, { team: teamOf(namespace) }]))
  return { platform, namespaces, workloads, hosts: hosts.map(withLaterAddresses), calls }
}

/** Moves a public name to another provider in the month after the record. */
function withLaterAddresses(host: Host, at: number): Host {
  if (host.name === undefined || host.moves !== undefined) return host
  return { ...host, moves: [{ day: lastDay + 5 + (at % 20), addresses: [`151.101.${at}.7`, `199.232.${at}.7`] }] }
}

function addWorkload({ random, workloads }: Draft, id: string, traits: Partial<Workload> = {}): Workload {
  const [namespace = '', name = ''] = id.split('/')
  const selector = random.pick([
    { app: name },
    { 'app.kubernetes.io/name': name, 'app.kubernetes.io/instance': namespace },
  ])
  const releases = traits.kind === undefined ? random.some(weekdays.slice(1), 3) : []
  const workload: Workload = {
    namespace,
    name,
    kind: 'Deployment',
    subnet: workloads.length,
    selector,
    releases,
    ...traits,
  }
  workloads.push(workload)
  return workload
}

/** Returns the outside server with that name or address, which is added on first use. */
function hostOf({ random, hosts }: Draft, id: string, addresses?: readonly string[]): Host {
  const known = hosts.find((host) => host.id === id)
  if (known) return known
  const drawn = Array.from(
    { length: random.pick([1, 1, 2, 4, 9]) },
    (_, at) => `${random.pick([13, 34, 52, 104])}.${hosts.length}.${random.below(250)}.${at + 1}`,
  )
  const host: Host = /^\d/.test(id)
    ? { id, kind: 'outside', addresses: [id] }
    : { id, kind: 'outside', name: id, addresses: addresses ?? drawn, daysPerAddress: random.pick([1, 1, 6]) }
  hosts.push(host)
  return host
}

function addCall(
  draft: Draft,
  client: Workload | Host,
  target: Workload | Host | string,
  traits: Partial<CompanyCall> = {},
): void {
  const server = typeof target === 'string' ? hostOf(draft, target) : target
  const nameOf = (end: Workload | Host): string => ('id' in end ? end.id : idOf(end))
  const port = ('port' in server && server.port) || (server === controlPlane ? 6443 : 443)
  const hits = draft.random.between(20, 900)
  draft.calls.push({
    client: nameOf(client),
    server: nameOf(server),
    ports: [port],
    days: daily,
    hits,
    truth: 'wanted',
    ...traits,
  })
}

/** A few connections on up to `most` days. */
function rarely({ random }: Draft, most: number): Partial<Call> {
  return { days: [random.between(0, lastDay), ...random.some(daily, most - 1)], hits: random.between(1, 4) }
}

/** A setting, unless the address is in a Secret or in the code. */
function mostlyDeclared({ random }: Draft, name: string): Partial<Call> {
  return random.chance(0.6) ? { setting: `${name.toUpperCase()}_URL` } : {}
}

function addPlatform(draft: Draft): Shared {
  const controller = (id: string, traits?: Partial<Workload>): Workload => {
    const workload = addWorkload(draft, id, traits)
    addCall(draft, workload, controlPlane, { isToApiService: true })
    return workload
  }
  const proxy = controller('ingress-nginx/controller', { port: 443, entrance: 'load-balancer' })
  const visitors: Host = { id: 'visitors', kind: 'outside', addresses: daily.map((day) => `${70 + day}.2.69.160`) }
  draft.hosts.push(visitors)
  addCall(draft, visitors, proxy)

  const prometheus = controller('monitoring/prometheus', { kind: 'StatefulSet', port: 9090 })
  const alertmanager = addWorkload(draft, 'monitoring/alertmanager', { kind: 'StatefulSet', port: 9093 })
  const grafana = addWorkload(draft, 'monitoring/grafana', { port: 3000 })
  addCall(draft, prometheus, nodes, { ports: [10250] })
  addCall(draft, prometheus, alertmanager)
  addCall(draft, alertmanager, 'hooks.chat.example', rarely(draft, 12))
  addCall(draft, alertmanager, 'events.pager.example', rarely(draft, 1))
  addCall(draft, proxy, grafana, { days: weekdays })
  addCall(draft, grafana, prometheus, { days: weekdays, setting: 'PROMETHEUS_URL' })
  addCall(draft, grafana, 'stats.vendor.example', { truth: 'harmless' })

  const renewal = rarely(draft, 1)
  const certificates = controller('cert-manager/cert-manager')
  const webhook = { port: 9443, servicePort: 443, entrance: 'webhook' } as const
  for (const name of ['acme.ca.example', 'dns.cloud.example']) addCall(draft, certificates, name, renewal)
  addCall(draft, controlPlane, controller('cert-manager/webhook', webhook), renewal)
  addCall(draft, controlPlane, controller('kyverno/admission', webhook))
  const operator = controller('databases/operator', webhook)
  addCall(draft, controlPlane, operator, { days: [] })

  const repositories = addWorkload(draft, 'argocd/repo-server', { port: 8081 })
  addCall(draft, controller('argocd/controller'), repositories, { setting: 'REPO_SERVER_URL' })
  for (const name of ['git.code.example', 'charts.one.example']) addCall(draft, repositories, name)
  const runner = addWorkload(draft, 'ci/runner')
  for (const name of ['git.code.example', 'packages.js.example', 'registry.images.example'])
    addCall(draft, runner, name, { days: weekdays })
  addCall(draft, runner, 'scan.quality.example', { days: [4, 11, 18] })

  const kafka = addWorkload(draft, 'streaming/kafka', { kind: 'StatefulSet', port: 9092, replicas: 3 })
  addCall(draft, kafka, kafka)
  const collector = addWorkload(draft, 'tracing/otel-collector', { port: 4317 })
  return { proxy, prometheus, collector, kafka, operator, runner }
}

function addProduct(draft: Draft, namespace: string, shared: Shared): Product {
  const { random } = draft
  const web = addWorkload(draft, `${namespace}/web`, { port: 8080, servicePort: 80 })
  const api = addWorkload(draft, `${namespace}/api`, { port: 8080 })
  const worker = addWorkload(draft, `${namespace}/worker`)
  const replicas = random.pick([1, 1, 2])
  const postgres = addWorkload(draft, `${namespace}/postgres`, { kind: 'StatefulSet', port: 5432, replicas })
  const redis = addWorkload(draft, `${namespace}/redis`, { kind: 'StatefulSet', port: 6379 })
  const days = random.pick([daily, daily, weekdays])
  addCall(draft, shared.proxy, web, { days })
  addCall(draft, web, api, { days, ...mostlyDeclared(draft, 'api') })
  addCall(draft, api, redis, mostlyDeclared(draft, 'cache'))
  addCall(draft, api, shared.collector, { setting: 'OTEL_EXPORTER_OTLP_ENDPOINT' })
  addCall(draft, worker, shared.kafka, mostlyDeclared(draft, 'events'))
  for (const client of [api, worker]) addCall(draft, client, postgres)
  addCall(draft, shared.operator, postgres, { ports: [8000] })
  if (replicas > 1) {
    // Replication is one long connection, which is recorded only when it starts.
    addCall(draft, postgres, postgres, rarely(draft, 2))
    addCall(draft, postgres, 'backups.s3.cloud.example')
  }
  for (const vendor of random.some(['cards', 'maps', 'sms', 'sso', 'rates', 'flags', 'llm', 'carrier', 'push'], 4))
    addCall(draft, random.pick([api, worker]), `api.${vendor}.example`, { days, ...mostlyDeclared(draft, vendor) })
  if (random.chance(0.4)) addCall(draft, api, 'ingest.errors.example', rarely(draft, 14))
  if (random.chance(0.15)) addCall(draft, worker, `10.60.4.${worker.subnet}`, { ports: [9100], days: weekdays })
  addJob(draft, postgres)
  return { web, api, worker, postgres }
}

/** The record starts on Monday, October 5. */
function addJob(draft: Draft, database: Workload): void {
  const { name, schedule, days } = draft.random.pick([
    { name: 'cleanup', schedule: '0 2 * * *', days: daily },
    { name: 'export', schedule: '0 2 * * *', days: daily },
    { name: 'weekly-report', schedule: '0 2 * * 3', days: [2, 9, 16] },
    { name: 'statements', schedule: '0 2 15 * *', days: [10] },
    { name: 'month-end', schedule: '0 2 1 * *', days: [] },
  ])
  const job = addWorkload(draft, `${database.namespace}/${name}`, { kind: 'CronJob', schedule })
  addCall(draft, job, database, { days, hits: 2, ...mostlyDeclared(draft, 'database') })
  if (name === 'export') addCall(draft, job, `198.51.100.${job.subnet}`, { days, hits: 1, ports: [22] })
}

function shuffled<Value>(random: Random, values: readonly Value[]): Value[] {
  const ranked = values.map((value) => ({ value, rank: random.below(1e9) }))
  return ranked.sort((left, right) => left.rank - right.rank).map(({ value }) => value)
}

/** Adds the calls between products, and the wanted changes that resemble intrusions. */
function addHistory(draft: Draft, products: readonly Product[]): void {
  const { random } = draft
  for (const { api } of products)
    for (const other of random.some(products, 3))
      if (other.api !== api) addCall(draft, api, other.api, mostlyDeclared(draft, other.api.namespace))
  const [launched, extended, called, failing, prepared, debugged] = shuffled(random, products)
  const assistant = addWorkload(draft, `${launched.api.namespace}/assistant`, {
    port: 8080,
    firstDay: random.between(7, 13),
  })
  addCall(draft, launched.web, assistant, { setting: 'ASSISTANT_URL' })
  for (const server of ['api.llm.example', launched.api]) addCall(draft, assistant, server)
  addCall(draft, extended.worker, called.api, { days: daily.slice(extended.worker.releases?.at(-1) ?? 12) })
  addCall(draft, failing.worker, 'api.fallback-sms.example', rarely(draft, 1))
  addCall(draft, prepared.api, 'api.fallback-cards.example', { days: [], setting: 'FALLBACK_URL' })
  const day = random.between(2, 12)
  const debug = addWorkload(draft, 'default/netshoot', {
    kind: 'Pod',
    selector: { run: 'netshoot' },
    firstDay: day,
    lastDay: day,
  })
  addCall(draft, debug, debugged.api, { days: [day], hits: 3, truth: 'harmless' })
}

/** Adds the connections that a pod opens once and keeps, so that the record has one for each release. */
function addLongConnections(draft: Draft, products: readonly Product[], { kafka }: Shared): void {
  for (const { web, api, postgres } of products) {
    const [client, server] = draft.random.pick([
      [api, kafka],
      [web, postgres],
    ])
    if (draft.calls.some((call) => call.client === idOf(client) && call.server === idOf(server))) continue
    addCall(draft, client, server, { days: client.releases, hits: 1, isLongLived: true })
  }
}

function addIntrusions(draft: Draft, products: readonly Product[], { runner }: Shared): void {
  const { random } = draft
  const [sweeping, read, infected, thief, robbed, copying, ...swept] = shuffled(random, products)
  const day = random.between(8, 18)
  for (const { postgres } of swept.slice(0, random.between(6, 12)))
    addCall(draft, sweeping.web, postgres, { days: [day], hits: 1, isRefused: random.chance(0.4), truth: 'sweep' })
  addCall(draft, sweeping.web, '203.0.113.251', { ports: [4444], days: [day, day + 1], hits: 2, truth: 'sweep' })
  addCall(draft, runner, read.postgres, { days: [random.between(5, 19)], hits: 3, bytes: 8e8, truth: 'poisoned-build' })
  const release = infected.api.releases?.find((one) => one > 3) ?? random.between(5, 12)
  addCall(draft, infected.api, 'cdn.fontmetrics.example', { days: daily.slice(release), hits: 24, truth: 'beacon' })
  addCall(draft, thief.worker, robbed.postgres, {
    days: weekdays.slice(random.between(4, 7)),
    truth: 'stolen-password',
  })
  // Only a rule for names can tell these two apart.
  const bucket = hostOf(draft, 'documents.s3.cloud.example')
  const similar = hostOf(draft, 'documents-eu.s3.cloud.example', bucket.addresses)
  const first = random.between(2, 6)
  addCall(draft, copying.worker, bucket)
  addCall(draft, copying.worker, similar, {
    days: [first, first + 7, first + 14],
    hits: 2,
    bytes: 1.6e8,
    truth: 'similar-bucket',
  })
}
