/** Tells the failed packets to a deleted pod that do no harm from those of a client that reaches no replica. */
import { groupBy } from '#base/group-by'
import type { AssessedDependency } from '#flows/dependency-health'
import { emptyDirectory, indexDirectory } from '#flows/directory'
import type { FlowCondition } from '#flows/filter'
import type { StoredFlow } from '#flows/flow'
import { serverAddressOf } from '#flows/group-dependencies'
import { microsPerSecond } from '#flows/instant'
import type { PodIpOwner } from '#flows/ip-owner'
import { leftoverOf } from '#flows/leftover'
import type { Broker } from '../broker'
import { readFlows } from './dependency-past'

/** A stored flow names the nearest owner of its address, so no directory is needed. */
const noOwners = indexDirectory(emptyDirectory)
const recentMicros = 900 * microsPerSecond
/** A client pod whose last retry is this much older than that of another has given up. */
const retryPauseMicros = 60 * microsPerSecond
const maxClients = 10
/** The start of Linux's default `ip_local_port_range`. */
const firstEphemeralPort = 32_768

/** Whether every flow of the dependency went to a vacant pod address. */
export function hasOnlyLeftovers({ own }: AssessedDependency): boolean {
  return own.every(({ flow }) => leftoverOf(noOwners, flow) !== undefined)
}

/** Whether each pod that still sends such packets only replies late, or also reaches a replica of the deleted pod. */
export async function hasOnlyHarmlessLeftovers(broker: Broker, dependency: AssessedDependency): Promise<boolean> {
  if (!hasOnlyLeftovers(dependency)) return false
  const flows = dependency.own.map(({ flow }) => flow).sort((a, b) => b.lastSeen - a.lastSeen)
  const latest = flows.filter(({ lastSeen }) => lastSeen >= (flows[0]?.lastSeen ?? 0) - retryPauseMicros)
  for (const [flow] of [...groupBy(latest, ({ pod }) => pod.address).values()].slice(0, maxClients)) {
    const owner = await broker.store.holderAt(flow.peerAddress ?? '', flow.firstSeen)
    if (owner.kind !== 'rejected' || owner.nearest.kind !== 'pod' || owner.nearest.deathReason === 'stale') return false
    if (!(await isLateReply(broker, flow)) && !(await reachesReplica(broker, flow, owner.nearest))) return false
  }
  return true
}

/** Servers can listen on a high port too, so the deleted pod must only have been a client. */
async function isLateReply(broker: Broker, flow: StoredFlow): Promise<boolean> {
  if ((flow.peerPort ?? 0) < firstEphemeralPort) return false
  const earlier = await readFlows(broker, flow.firstSeen - recentMicros, [
    ...successesOfPod(flow),
    { field: 'ip', side: 'either', address: flow.peerAddress ?? '' },
  ])
  return (
    earlier.some(({ direction }) => direction === 'INGRESS') &&
    !earlier.some(({ direction, peerPort }) => direction === 'EGRESS' && peerPort === flow.peerPort)
  )
}

async function reachesReplica(broker: Broker, flow: StoredFlow, former: PodIpOwner): Promise<boolean> {
  // Replicas that form a cluster need only one connection for each pair, which either of them opens.
  const isAmongReplicas = isReplicaOf(former, flow.pod)
  const calls = await readFlows(broker, Math.max(former.diedAt ?? 0, flow.lastSeen - recentMicros), [
    ...successesOfPod(flow),
    { field: 'port', port: flow.peerPort ?? 0 },
    { field: 'namespace', side: 'to', namespace: former.namespace },
  ])
  const addresses = calls
    .filter(({ direction }) => direction === 'EGRESS' || isAmongReplicas)
    .filter(({ detail, peer }) => isReplicaOf(former, detail?.backend ?? peer))
    .flatMap((call) => (call.direction === 'EGRESS' ? serverAddressOf(call) : call.peerAddress) ?? [])
  for (const address of new Set(addresses))
    if ((await broker.store.podAt(address, flow.lastSeen)) !== undefined) return true
  return false
}

type Member = Pick<StoredFlow['pod'], 'namespace' | 'workload'> & { readonly name: string | null }

function isReplicaOf({ namespace, workload, name }: PodIpOwner, other: Member | null): boolean {
  if (other?.namespace !== namespace || other.workload?.kind !== workload?.kind) return false
  return (other.workload?.name ?? other.name) === (workload?.name ?? name)
}

function successesOfPod({ pod, protocol }: StoredFlow): readonly FlowCondition[] {
  return [
    { field: 'reporter', namespace: pod.namespace ?? '', name: pod.name },
    { field: 'protocol', protocol },
    { field: 'decision', decision: 'ALLOW' },
  ]
}
