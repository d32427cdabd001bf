/** Keeps which pods have failed to reach a server in the cluster, and when. A connection adds up all pods of its client. */

import { getOrAdd } from '#base/get-or-add'
import { programmingMicros } from '#diagnosis/policy/find-passages'
import { failedPodsOf } from '#flows/failed-pods'
import type { Instant } from '#flows/instant'
import type { FlowCollector, ObservedConnection } from './gather-flows'

/** For each failed connection: the time of the last attempt, by the name of the client's pod. */
export type FailedAttempts = Map<ObservedConnection, Map<string, Instant>>

const maxPodsOfConnection = 64

export function keepFailedAttempts(into: FailedAttempts): NonNullable<FlowCollector['onFlow']> {
  return (observed, flow, { own, peer: { identity } }) => {
    if (observed.isAllowed || !observed.isEgress || observed.protocol !== 'TCP') return
    if (identity.kind !== 'pod' && identity.kind !== 'service') return
    const attempts = getOrAdd(into, observed, () => new Map<string, Instant>())
    for (const { pod, lastSeen } of failedPodsOf(flow))
      attempts.set(pod.name, Math.max(attempts.get(pod.name) ?? 0, lastSeen))
    // A sum names only its latest pod. The others matter only if that one has failed at its start.
    if (flow.lastSeen - (own.pod?.startedAt ?? flow.lastSeen) <= programmingMicros) flow.sum?.requestFlows?.()
    if (attempts.size <= 2 * maxPodsOfConnection) return
    for (const [name] of [...attempts].sort(([, a], [, b]) => b - a).slice(maxPodsOfConnection)) attempts.delete(name)
  }
}
