/** Finds the allowed connections that keep failing on the way to a ready server, as under a stopped network plugin. */
import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import type { Tally } from '#flows/assess-health'
import { type FailureRuns, failuresAfter, isLasting, totalOf } from '#flows/failure-runs'
import type { Peer, StoredFlow } from '#flows/flow'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import type { EndpointPair } from '#network/policy/audit/denials'
import { endpointPairsOfFlow, evaluateFlow, type FlowEvaluator } from '#network/policy/audit/evaluate-flow'
import { policiesSelecting } from '#network/policy/evaluate/select-rules'
import type { Cluster } from '#objects/model/cluster'
import { labelsMatchSelector } from '#objects/model/meta'
import type { Pod } from '#objects/model/pod'

export type Interruption = {
  readonly client: Pod
  readonly server: Peer
  readonly flow: StoredFlow
  readonly failures: Tally
}

const currentMicros = 120 * microsPerSecond

export function findInterrupted(
  evaluator: FlowEvaluator,
  { runs, arrivals }: FailureRuns,
  now: Instant,
): readonly Interruption[] {
  const { cluster } = evaluator.policyIndex
  const arrivalsAt = groupBy(arrivals, ({ pod, ownPort }) => `${pod.namespace}/${pod.name} ${ownPort}`)
  return runs.flatMap(({ flow, failures: all }) => {
    const client = presentPod(cluster, flow.pod)
    if (client === undefined || flow.peer === null || !isLasting(totalOf(all))) return []
    const pairs = endpointPairsOfFlow(evaluator, flow)
    if (evaluateFlow(evaluator, flow).kind !== 'allowed' || !pairs.some((pair) => isIsolated(evaluator, pair)))
      return []
    const servers = podsOf(cluster, flow.peer).filter(isObservedServer)
    if (servers.length === 0) return []
    const readySince = Math.min(...servers.map((pod) => parseInstant(pod.readySince ?? '') ?? 0))
    // The server can see the address of a node, so its refusal of any client counts.
    const lastArrival = servers
      .flatMap(({ meta }) =>
        pairs.flatMap(({ port }) => arrivalsAt.get(`${meta.namespace}/${meta.name} ${port}`) ?? []),
      )
      .reduce((time, { lastSeen }) => Math.max(time, lastSeen), 0)
    const failures = totalOf(failuresAfter(all, Math.max(readySince, lastArrival)))
    return isLasting(failures) && now - failures.last < currentMicros
      ? { client, server: flow.peer, flow, failures }
      : []
  })
}

/** A pod without a UID only stands for a template. No agent records what arrives at a pod on the host network. */
function isObservedServer({ meta, isReady, hostNetwork }: Pod): boolean {
  return isReady && meta.uid !== undefined && !hostNetwork
}

function isIsolated({ policyIndex }: FlowEvaluator, { source, target }: EndpointPair): boolean {
  return [
    policiesSelecting(policyIndex, 'egress', source.of),
    policiesSelecting(policyIndex, 'ingress', target.of),
  ].some(({ policies }) => policies.some(({ isolates }) => isolates))
}

/** A StatefulSet gives the name of a pod to its successor. */
function presentPod(
  { pods }: Cluster,
  recorded: Pick<StoredFlow['pod'], 'namespace' | 'name' | 'uid'>,
): Pod | undefined {
  const pod = pods.get(`${recorded.namespace}/${recorded.name}`)
  const isSame = recorded.uid === null || recorded.uid === pod?.meta.uid
  return isSame && pod?.meta.deletionTimestamp === undefined ? pod : undefined
}

const podsByNamespace = memoize(({ pods }: Cluster) => groupBy(pods.values(), ({ meta }) => meta.namespace))

/** The pods that can answer a call to the peer. */
function podsOf(cluster: Cluster, peer: Peer): readonly Pod[] {
  if (peer.kind === 'pod') return [presentPod(cluster, peer)].filter((pod) => pod !== undefined)
  const selector = cluster.services.get(`${peer.namespace}/${peer.name}`)?.selector ?? {}
  if (peer.kind !== 'service' || Object.keys(selector).length === 0) return []
  return (podsByNamespace(cluster).get(peer.namespace) ?? []).filter(
    ({ meta }) => meta.deletionTimestamp === undefined && labelsMatchSelector(selector, meta.labels),
  )
}
