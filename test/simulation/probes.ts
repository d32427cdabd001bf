/** The connections on which claims are tested: among the present pods, their successors, strangers and the hosts. */
import {
  type Connection,
  clusterDns,
  type End,
  endOf,
  existsOn,
  type Labels,
  namespaceLabelsOf,
  podOf,
  type Workload,
  type World,
} from './world'

/** `recorded` has the connections so far. A name has only the addresses that they show. */
export function probesOf(world: World, day: number, recorded: readonly Connection[]): Connection[] {
  const present = world.workloads.filter((workload) => workload !== clusterDns && existsOn(workload, day))
  const pods = distinct(
    present.flatMap((workload) => [
      podOf(world, workload, day),
      nextPodOf(world, workload, day),
      ...strangersOf(world, workload),
    ]),
  )
  const hosts = distinct([
    ...recorded.flatMap(({ client, server }) => [client, server]).filter(({ kind }) => kind !== 'pod'),
    ...world.hosts.filter(({ name }) => name === undefined).map(({ id }) => endOf(world, id, day)),
    ...['93.184.7.7', '10.20.1.99', '10.77.0.1'].map((address): End => ({ kind: 'outside', id: 'stranger', address })),
  ])
  const ports = new Set([...world.calls.flatMap((call) => call.ports), 443, 5432, 8080, 7777])
  ports.delete(53)
  const dns = podOf(world, clusterDns, day)
  const probes = (world.workloads.includes(clusterDns) ? pods : []).map(
    (client): Connection => ({ client, server: dns, port: 53, protocol: 'UDP' }),
  )
  for (const client of [...pods, ...hosts.filter(({ name }) => name === undefined)])
    for (const server of client.kind === 'pod' ? [...pods, ...hosts] : pods)
      if (client !== server) for (const port of ports) probes.push({ client, server, port, protocol: 'TCP' })
  return probes
}

/** The next replica or run of a workload. A pod without an owner has none, and stands for itself. */
export function nextPodOf(world: World, workload: Workload, day: number): End {
  if (workload.kind === 'Pod') return podOf(world, workload, day)
  const pod = podOf(world, workload, workload.kind === 'CronJob' ? day + 1 : day, workload.replicas ?? 1)
  return workload.kind === 'Deployment' ? { ...pod, labels: { ...pod.labels, 'pod-template-hash': '7f7f7f7f7f' } } : pod
}

/** Pods of no workload: one with each of its labels but the selector, one with all of those, and a copy in another namespace. */
function strangersOf(world: World, { namespace, selector, labels = {} }: Workload): End[] {
  const stranger = (home: string, own: Labels): End => ({
    kind: 'pod',
    id: `${home}/stranger`,
    address: '10.244.250.1',
    namespace: home,
    namespaceLabels: namespaceLabelsOf(world, home),
    labels: own,
  })
  return [
    ...Object.entries(labels).map(([key, value]) => stranger(namespace, { [key]: value })),
    stranger(namespace, labels),
    stranger('later', { ...selector, ...labels }),
  ]
}

function distinct(ends: readonly End[]): End[] {
  return [...new Map(ends.map((end) => [JSON.stringify([end.id, end.address, end.labels]), end])).values()]
}
