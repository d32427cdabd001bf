/** Flows prepared once for many policy edits. */

import type { Finding } from '#base/finding'
import type { Context } from '#diagnosis/context/context'
import { preparedPoliciesOf } from '#diagnosis/context/policies'
import type { DirectoryIndex } from '#flows/directory'
import { type Instant, printInstant } from '#flows/instant'
import type { EndpointPool } from '#flows/intern-endpoints'
import type { ObservedFlow } from '#flows/observed-flow'
import type { EndpointPair } from '#network/policy/audit/denials'
import { createFlowEvaluator, endpointPairsOfFlow } from '#network/policy/audit/evaluate-flow'
import type { FlowSet } from '#wire/analysis-record'
import { createPodPairMapper, type PodPair } from './equivalence'

export type FlowSummary = Readonly<FlowSet['items'][number]>

/** `pair` is set for a flow between pods of two workloads. */
export type GroupedFlow = { readonly flow: ObservedFlow; readonly pair: PodPair | undefined }

/** The flows with one source, destination and port. */
export type FlowGroup = {
  readonly summary: FlowSummary
  readonly lastSeen: Instant
  readonly wasDropped: boolean
  readonly members: readonly GroupedFlow[]
}

export type RecordedFlows = {
  readonly flows: readonly ObservedFlow[]
  /** The flow groups, busiest first. */
  readonly groups: readonly FlowGroup[]
  readonly directory: DirectoryIndex
  readonly ends: EndpointPool
  /** The workloads whose flows are incomplete. */
  readonly captureGaps?: readonly Finding[]
}

type Names = Omit<FlowSummary, 'connections' | 'lastSeen'>

export function prepareFlows(
  context: Context,
  flows: readonly ObservedFlow[],
  directory: DirectoryIndex,
): RecordedFlows {
  const evaluator = createFlowEvaluator(preparedPoliciesOf(context).base, directory)
  const podPairOf = createPodPairMapper(context.cluster)
  const byNames = new Map<string, { readonly names: Names; readonly all: GroupedFlow[] }>()
  for (const flow of flows) {
    const pairs = endpointPairsOfFlow(evaluator, flow)
    const names = namesOf(flow, pairs)
    const key = `${names.source} ${names.destination} ${names.port}`
    const group = byNames.get(key) ?? { names, all: [] }
    byNames.set(key, group)
    group.all.push({ flow, pair: podPairOf(pairs) })
  }
  const groups = [...byNames.values()].map(({ names, all }) => groupOf(names, all))
  return {
    flows,
    directory,
    ends: evaluator.ends,
    groups: groups.sort((a, b) => b.summary.connections - a.summary.connections),
  }
}

/** `isKept` has one entry for each member. */
export function partOfGroup({ summary, members }: FlowGroup, isKept: readonly boolean[]): FlowGroup {
  return groupOf(
    summary,
    members.filter((_, index) => isKept[index]),
  )
}

function namesOf(flow: ObservedFlow, pairs: readonly EndpointPair[]): Names {
  const list = (nameOf: (pair: EndpointPair) => string): string => [...new Set(pairs.map(nameOf))].join(', ')
  const [own, peer] = [flow.pod.name, flow.peer?.name ?? flow.peerAddress ?? 'unknown']
  return {
    source: list(({ source }) => source.name) || (flow.direction === 'EGRESS' ? own : peer),
    destination: list(({ target }) => target.name) || (flow.direction === 'EGRESS' ? peer : own),
    port: list(({ port, protocol }) => `${port}/${protocol}`) || flow.protocol,
  }
}

/** A sender cannot see that its datagram was denied, so for UDP the destination's record decides. */
function groupOf(names: Names, all: readonly GroupedFlow[]): FlowGroup {
  const [received = [], sent = []] = ['INGRESS', 'EGRESS'].map((direction) =>
    all.filter(({ flow }) => flow.direction === direction),
  )
  const isDrop = ({ flow }: GroupedFlow): boolean => flow.decision === 'DROP'
  const wasDropped = all.every(isDrop) || (received[0]?.flow.protocol === 'UDP' && received.every(isDrop))
  const counts = (member: GroupedFlow): boolean => wasDropped || !isDrop(member)
  // Both ends can report the same connection, so the larger count applies.
  const connections = Math.max(
    ...[received, sent].map((side) => side.filter(counts).reduce((sum, { flow }) => sum + flow.hits, 0)),
  )
  const members = all.filter(counts)
  const lastSeen = members.reduce((time, { flow }) => Math.max(time, flow.lastSeen), 0)
  return { summary: { ...names, connections, lastSeen: printInstant(lastSeen) }, lastSeen, wasDropped, members }
}
