/** Writes the objects, flows and manifests of a cluster whose workloads call random servers, also in other namespaces. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { dump } from 'js-yaml'
import { Cluster, day, today } from '../simulation/sim.mjs'

export type ClusterShape = { readonly namespaces: number; readonly workloads: number; readonly seed: number }

type App = {
  readonly kind: string
  readonly namespace: string
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly ports: readonly number[]
  readonly pods: readonly Readonly<Record<'namespace' | 'name' | 'uid' | 'address', string>>[]
}

type Call = { readonly client: App; readonly server: App; readonly port: number }

/** Every workload serves this port, and the scraper calls it. */
export const metricsPort = 9090

const dnsPort = 53
const recordedDays = 9
const serversOfClient = 3
const shareOfFarCalls = 0.2
const workloadsOfNode = 20

/** Writes `objects.json`, `flows.jsonl` and `apps/NAMESPACE/*.yaml`. */
export function writeCluster(directory: string, shape: ClusterShape): void {
  const cluster = new Cluster(today - recordedDays * day, shape.seed)
  // Only a simulation with a broker needs this directory.
  rmSync(cluster.folder, { recursive: true })
  for (let count = 0; count < Math.max(2, shape.workloads / workloadsOfNode); count++) cluster.node()
  cluster.now += 100
  const calls = addWorkloads(cluster, shape)
  for (const app of cluster.apps) for (let count = 0; count < 2; count++) cluster.pod(app, cluster.pick(cluster.nodes))

  mkdirSync(directory, { recursive: true })
  const list = { apiVersion: 'v1', kind: 'List', items: [...cluster.objects.values()] }
  writeFileSync(join(directory, 'objects.json'), JSON.stringify(list))
  writeFileSync(join(directory, 'flows.jsonl'), calls.map(printFlows).join(''))
  writeManifests(join(directory, 'apps'), cluster)
}

/** Returns the name of a workload, such as `unit1/svc1`. */
export function workloadAt(number: number, { namespaces }: ClusterShape): string {
  return `unit${number % namespaces}/svc${number}`
}

function addWorkloads(cluster: Cluster, shape: ClusterShape): readonly Call[] {
  const dns: App = cluster.app('kube-system/kube-dns', {
    ports: [dnsPort],
    protocol: 'UDP',
    address: '10.96.0.10',
    selector: { 'k8s-app': 'kube-dns' },
  })
  const scraper: App = cluster.app('monitoring/scraper')
  const apps: readonly App[] = Array.from({ length: shape.workloads }, (_, number) =>
    cluster.app(workloadAt(number, shape), { ports: [cluster.pick([8080, 8443, 5432, 6379]), metricsPort] }),
  )
  const callsOf = (client: App): readonly Call[] => {
    const near = apps.filter(({ namespace }) => namespace === client.namespace)
    const picked: readonly App[] = Array.from({ length: serversOfClient }, () =>
      cluster.pick(cluster.random() < shareOfFarCalls ? apps : near),
    )
    const servers = [...new Set(picked)].filter((server) => server !== client)
    const [declared] = servers
    if (declared !== undefined) {
      const url = `http://${declared.name}.${declared.namespace}:${declared.ports[0]}`
      cluster.revise(Object.assign(client, { env: { NEXT_URL: url } }))
    }
    return [
      { client, server: dns, port: dnsPort },
      { client: scraper, server: client, port: metricsPort },
      ...servers.map((server) => ({ client, server, port: server.ports[0] })),
    ]
  }
  return [{ client: scraper, server: dns, port: dnsPort }, ...apps.flatMap(callsOf)]
}

/** Both ends record a call on every day. */
function printFlows({ client, server, port }: Call): string {
  const times = Array.from({ length: recordedDays + 1 }, (_, index) =>
    new Date((today - (recordedDays - index) * day) * 1000).toISOString(),
  )
  const common = {
    firstSeen: times[0],
    lastSeen: times.at(-1),
    days: times.map((time) => time.slice(0, 10)),
    hits: 90,
    protocol: port === dnsPort ? 'UDP' : 'TCP',
    decision: 'ALLOW',
  }
  const [source, destination] = [endOf(client, 0), endOf(server, port)]
  return [
    { ...common, direction: 'EGRESS', pod: source, peer: destination },
    { ...common, direction: 'INGRESS', pod: destination, peer: source },
  ]
    .map((flow) => `${JSON.stringify(flow)}\n`)
    .join('')
}

function endOf({ kind, name, labels, pods: [pod] }: App, port: number): object {
  const { namespace, uid, address } = pod
  return { kind: 'pod', namespace, name: pod.name, uid, address, workload: { kind, name }, labels, port }
}

function writeManifests(directory: string, cluster: Cluster): void {
  const printManifests = (...keys: readonly string[]): string =>
    keys
      .flatMap((key) => cluster.objects.get(key) ?? [])
      .map(({ apiVersion, kind, metadata: { name, namespace, labels }, spec }) =>
        dump({ apiVersion, kind, metadata: { name, namespace, labels }, spec }, { skipInvalid: true, noRefs: true }),
      )
      .join('---\n')
  for (const { namespace, name } of cluster.apps) {
    const folder = join(directory, namespace)
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'namespace.yaml'), printManifests(`Namespace/undefined/${namespace}`))
    writeFileSync(
      join(folder, `${name}.yaml`),
      printManifests(`Deployment/${namespace}/${name}`, `Service/${namespace}/${name}`),
    )
  }
}
