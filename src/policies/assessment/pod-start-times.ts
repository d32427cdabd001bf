/** When each recorded pod began to run, as far as the objects and the flows show that. */

import { groupBy } from '#base/group-by'
import { memoize } from '#base/memoize'
import { programmingMicros } from '#diagnosis/policy/find-passages'
import { type Instant, microsPerSecond, parseInstant } from '#flows/instant'
import type { LocalEndpoint } from '#flows/intern-endpoints'
import type { Cluster } from '#objects/model/cluster'
import type { FlowCollector } from '#policies/record/gather-flows'
import { ownerOfPod, type PodOwner } from '#policies/record/pod-owners'
import type { ClusterAssessment } from './assess-cluster'

export type PodStart = {
  /** When the kubelet accepted the pod. It is undefined if the input has only the pod's flows. */
  readonly startedAt: Instant | undefined
  readonly firstFlow: Instant | undefined
}

export type RecordedStarts = Pick<ClusterAssessment, 'record' | 'today' | 'inventory'>

/** `pod` is `NAMESPACE/NAME`. */
export function startOfPod({ record: { collector }, today }: RecordedStarts, pod: string): PodStart {
  const ends = endsByPod(collector).get(pod) ?? []
  const firstFlows = ends.flatMap(({ id }) => collector.firstFlows[id] ?? [])
  const starts = ends.flatMap((end) => end.pod?.startedAt ?? [])
  return {
    // A StatefulSet gives the name of a pod to its successor.
    startedAt: starts.length > 0 ? Math.max(...starts) : startInObjects(today.policyIndex.cluster, pod),
    firstFlow: firstFlows.length > 0 ? Math.min(...firstFlows) : undefined,
  }
}

export function startsOfOwner(recorded: RecordedStarts, owner: PodOwner): readonly PodStart[] {
  const pods = podsByOwner(recorded.inventory)(recorded.record.collector).get(owner) ?? []
  return pods.map((pod) => startOfPod(recorded, pod))
}

/** Without the time of its start, only the first seconds of a pod's own flows count. */
const firstFlowsMicros = 10 * microsPerSecond

/** Whether the network plugin can still have been programming the pod at that time. */
export function isAtStart({ startedAt, firstFlow }: PodStart, time: Instant): boolean {
  if (startedAt !== undefined) return time >= startedAt - microsPerSecond && time - startedAt <= programmingMicros
  return time - (firstFlow ?? time) <= firstFlowsMicros
}

export function isJob({ kind }: Pick<PodOwner, 'kind'>): boolean {
  return kind === 'Job' || kind === 'CronJob'
}

function startInObjects({ pods }: Cluster, pod: string): Instant | undefined {
  return parseInstant(pods.get(pod)?.startTime ?? '')
}

const endsByPod = memoize(({ ends }: FlowCollector): ReadonlyMap<string, readonly LocalEndpoint[]> => {
  const all = [...ends.own.values()].flat().map(({ end }) => end)
  return groupBy(all, ({ namespace, name }) => `${namespace}/${name}`)
})

const podsByOwner = memoize((inventory: RecordedStarts['inventory']) =>
  memoize((collector: FlowCollector): ReadonlyMap<PodOwner | undefined, readonly string[]> => {
    const ends = endsByPod(collector)
    return groupBy([...ends.keys()], (pod) => {
      const [end] = ends.get(pod) ?? []
      return end?.namespace ? ownerOfPod(inventory, { ...end, namespace: end.namespace }) : undefined
    })
  }),
)
