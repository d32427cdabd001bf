/** Reads what came before a dependency's recent time slots, and what its servers did for other clients. */

import { LRUCache } from 'lru-cache'
import { memoize } from '#base/memoize'
import type { Store } from '#broker/store/store'
import { currentFailureMicros } from '#flows/assess-health'
import type { AssessedDependency } from '#flows/dependency-health'
import type { FlowCondition } from '#flows/filter'
import type { Peer, StoredFlow } from '#flows/flow'
import { type DependencyFlows, groupKeyOf, serverAddressOf } from '#flows/group-dependencies'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import { targetPort } from '#flows/matches-flow'
import type { Cluster } from '#objects/model/cluster'
import { routesByService, selectedPods, servicesSelecting } from '#objects/model/cluster-index'
import { keyOf } from '#objects/model/meta'
import { isHeadless } from '#objects/model/service'
import type { Broker } from '../broker'

const pastMicros = 3 * 86_400 * microsPerSecond
const maxFlows = 200
const reuseMicros = 60 * microsPerSecond
/** An agent reports the responses on an open connection up to 10 s late. */
const reportLagMicros = 15 * microsPerSecond

type Read = { readonly time: Instant; readonly flows: readonly StoredFlow[] }
const cacheOf = memoize((_: Store) => new LRUCache<string, Read>({ max: 1000 }))

export async function readFlows(
  { store }: Broker,
  since: Instant,
  conditions: readonly FlowCondition[],
): Promise<readonly StoredFlow[]> {
  return (await store.flows({ since, terms: conditions.map((one) => ({ anyOf: [one] })) }, { limit: maxFlows })).rows
}

/** The flows of earlier days and pods. For a name that does not resolve, the connections that were made to that name. */
export async function readEarlierFlows(
  broker: Broker,
  { key, own: [{ flow }] }: DependencyFlows,
): Promise<readonly StoredFlow[]> {
  const now = broker.clock.now()
  const known = cacheOf(broker.store).get(key)
  if (known !== undefined && now - known.time < reuseMicros) return known.flows
  const { pod, peer, direction, detail } = flow
  const [side, otherSide] = direction === 'EGRESS' ? (['from', 'to'] as const) : (['to', 'from'] as const)
  const namespace = pod.namespace ?? ''
  const name = detail?.lookup ?? (peer === null ? detail?.dnsName : undefined)
  const rows = await readFlows(broker, now - pastMicros, [
    pod.workload
      ? { field: 'workload', side, namespace, name: pod.workload.name }
      : { field: 'reporter', namespace, name: pod.name },
    { field: 'direction', direction },
    ...(name === undefined ? [] : [{ field: 'dns-name', name } as const]),
    ...(detail?.lookup === undefined ? [{ field: 'port', port: targetPort(flow) ?? 0 } as const] : []),
    ...(peer?.kind === 'service' ? [{ field: 'ip', side: otherSide, address: flow.peerAddress ?? '' } as const] : []),
  ])
  const flows = rows.filter((one) =>
    detail?.lookup === undefined ? groupKeyOf(one) === key : one.detail?.lookup === undefined,
  )
  cacheOf(broker.store).set(key, { time: now, flows })
  return flows
}

/** Whether every backend that is silent for this client has gone on responding to another workload. */
export async function respondsToOthers(broker: Broker, { key, flow, health }: AssessedDependency): Promise<boolean> {
  const [since, last] = [parseInstant(health.since) ?? 0, parseInstant(health.lastFailure) ?? 0]
  const from = Math.max(since + reportLagMicros, last - 2 * reportLagMicros)
  const rows = await readFlows(broker, from, [
    { field: 'ip', side: 'to', address: flow.peerAddress ?? '' },
    { field: 'port', port: targetPort(flow) ?? 0 },
    { field: 'direction', direction: 'EGRESS' },
  ])
  const responding = rows
    .filter((one) => (one.signals?.respondedAt ?? 0) > from && groupKeyOf(one) !== key)
    .map(serverAddressOf)
  const silent = health.backends.filter(({ failed }) => failed > 0).map(({ address }) => address)
  return (silent.length > 0 ? silent : [serverAddressOf(flow)]).every((address) => responding.includes(address))
}

/**
 * Whether the refusing pods have never accepted a connection on that port, while the client reaches one of their siblings. A
 * client that connects to the addresses of pods chooses among them itself.
 */
export async function isRefusedByStandbys(
  broker: Broker,
  cluster: Cluster | undefined,
  { flow, health }: AssessedDependency,
): Promise<boolean> {
  const refusing = health.backends.filter(({ failed }) => failed > 0)
  if (refusing.length === 0 || flow.direction !== 'EGRESS' || flow.peer?.kind !== 'pod') return false
  const isSibling = cluster === undefined ? sharesLabelWith(flow.peer) : sharesHeadlessServiceWith(cluster, flow.peer)
  if (isSibling === undefined) return false
  const opened = (since: Instant, side: 'from' | 'to', address: string): Promise<readonly StoredFlow[]> =>
    readFlows(broker, since, [
      { field: 'ip', side, address },
      { field: 'port', port: targetPort(flow) ?? 0 },
      { field: 'decision', decision: 'ALLOW' },
    ])
  for (const { address } of refusing) {
    const started = (await broker.store.podAt(address))?.startedAt ?? 0
    if ((await opened(Math.max(started, broker.clock.now() - pastMicros), 'to', address)).length > 0) return false
  }
  const since = (parseInstant(health.lastFailure) ?? 0) - currentFailureMicros
  return (await opened(since, 'from', flow.pod.address ?? '')).some(
    (call) => call.direction === 'EGRESS' && isSibling(call),
  )
}

type CallTest = (call: StoredFlow) => boolean

function sharesHeadlessServiceWith(cluster: Cluster, { namespace, name }: Peer): CallTest | undefined {
  const pod = cluster.pods.get(`${namespace}/${name}`)
  if (pod === undefined) return undefined
  const services = servicesSelecting(cluster, { meta: pod.meta, template: { labels: pod.meta.labels, spec: pod } })
  const siblings = services
    .filter(isHeadless)
    .flatMap((service) => selectedPods(cluster, service).flatMap(({ podIPs }) => podIPs))
  // A proxy sends its share of the requests to each pod of a routed Service.
  if (siblings.length < 2 || services.some(({ meta }) => routesByService(cluster).has(keyOf(meta)))) return undefined
  return (call) => siblings.includes(serverAddressOf(call) ?? '')
}

/** A broker without objects knows no headless Service. One can select two pods only if they have a label in common. */
function sharesLabelWith({ namespace, labels }: Peer): CallTest {
  return ({ peer }) =>
    peer?.kind === 'pod' &&
    peer.namespace === namespace &&
    Object.entries(labels ?? {}).some(([key, value]) => peer.labels?.[key] === value)
}
