/** The entrance stage: the backends that get a call to a node port, an external IP, a load balancer or a host port. */

import { groupBy } from '#base/group-by'
import type { Context } from '#diagnosis/context/context'
import { mayReachBackend, whyNotForwarded } from '#diagnosis/context/entrances/evaluate-entrance'
import type { EntranceCall } from '#diagnosis/context/entrances/seen-ends'
import type { Client, Progress } from '#diagnosis/dependencies/dependency'
import { podOfSet } from '#diagnosis/dependencies/pod-sets'
import type { Endpoint } from '#network/policy/evaluate/endpoint'
import { isTerminated } from '#network/policy/evaluate/endpoint-facts'

export function resolveEntrance(context: Context, progress: Progress): Progress {
  const { dependency, results = [] } = progress
  const { client, entrance } = dependency
  const [ready] = results.filter(({ isReady, port }) => isReady && port !== undefined)
  if (entrance === undefined || ready === undefined) return progress
  const calls = entranceSources(client).map((source): EntranceCall => ({ source, entrance, protocol: ready.protocol }))
  // The rules of `check` have the causes and the fixes for external clients.
  const inside = calls.filter(({ source }) => source.kind !== 'address')
  const [reason] = inside.flatMap((call) => whyNotForwarded(context, call) ?? [])
  if (reason !== undefined) return { ...progress, outcome: { kind: 'not-forwarded', reason } }
  const reached = results.filter(({ endpoint }) => calls.some((call) => mayReachBackend(context, call, endpoint)))
  return reached.length === 0 ? progress : { ...progress, results: reached }
}

const maxClientNodes = 8

/** What a node does with the call depends on whether it has the client, so one pod of each node is a source. */
export function entranceSources(client: Client): readonly Endpoint[] {
  if (client.kind === 'outside') return client.endpoints
  if (client.kind !== 'workload') return []
  const running = client.workload.pods.filter((pod) => !isTerminated(pod) && pod.nodeName !== undefined)
  const byNode = groupBy(running.length > 0 ? running : [podOfSet(client.workload)], ({ nodeName }) => nodeName)
  return [...byNode.values()].slice(0, maxClientNodes).map(([pod]) => ({ kind: 'pod', pod }))
}
