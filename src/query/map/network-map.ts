/** The network map: workloads and other peers, with one edge per pair and port. */

import type { FailureKind } from '#flows/assess-health'
import type { Workload } from '#flows/ip-owner'
import type { MapEdgeRecord, MapNodeRecord } from '#wire/map-record'

export type MapNode = Readonly<MapNodeRecord>

/** What `check` reports about a declared connection. `label` is a few words for the drawing. */
export type EdgeProblem = NonNullable<MapEdgeRecord['problem']>

export type MapVerdict = MapEdgeRecord['verdict']

/** Why a connection failed. `dropped` means that no cause was recorded and the current policies do not explain it. */
export type FailureCause = FailureKind

/** `cause` is that of the latest failure. The response splits it into `cause` and `failure`. */
export type MapEdge = Readonly<Omit<MapEdgeRecord, 'cause' | 'failure'> & { cause?: FailureCause }>

/** Whether `check` reports an error or a warning for the edge. */
export const isBroken = ({ problem }: Pick<MapEdge, 'problem'>): boolean =>
  problem !== undefined && problem.severity !== 'info'

/** A slow edge has a cause, although none of its connections has failed. */
export const hasFailure = (edge: MapEdge): boolean =>
  ((edge.dropped > 0 || edge.cause !== undefined) && edge.hasRecovered !== true) || isBroken(edge)

export function verdictOfCounts(connections: number, dropped: number): MapVerdict {
  return dropped === 0 ? 'allowed' : dropped === connections ? 'dropped' : 'mixed'
}

/** Returns one edge with the traffic of all. Its ends and its cause are those of the worst. */
export function sumEdges(edges: readonly [MapEdge, ...MapEdge[]]): MapEdge {
  const sum = (count: (one: MapEdge) => number): number => edges.reduce((total, one) => total + count(one), 0)
  const [connections, dropped] = [sum((one) => one.connections), sum((one) => one.dropped)]
  const main =
    edges.find((one) => one.isFailing) ?? edges.find(hasFailure) ?? edges.find((one) => one.dropped > 0) ?? edges[0]
  const times = edges.flatMap(({ firstSeen, lastSeen }) => [firstSeen ?? [], lastSeen ?? []].flat())
  const [firstSeen, ...later] = times.sort((a, b) => Date.parse(a) - Date.parse(b))
  return {
    ...main,
    ...(connections > 0 && { verdict: verdictOfCounts(connections, dropped) }),
    ...(firstSeen !== undefined && { firstSeen, lastSeen: later.at(-1) ?? firstSeen }),
    connections,
    dropped,
    bytes: edges.every(({ bytes }) => bytes === null) ? null : sum(({ bytes }) => bytes ?? 0),
  }
}

export type NetworkMap = {
  readonly nodes: MapNode[]
  readonly edges: MapEdge[]
  /** Reasons why the map may be incomplete. */
  readonly notes: string[]
}

/** The source of a connection that policies allow from every workload. */
export const anyWorkloadId = 'any-workload'

export const maxAddressesPerNode = 20

export function objectNode(namespace: string, { kind, name }: Workload): MapNode {
  const nodeKind = kind === 'Pod' ? 'pod' : kind === 'Service' ? 'service' : 'workload'
  return { id: `${namespace}/${kind}/${name}`, kind: nodeKind, namespace, name, detail: kind, addresses: [] }
}

export function externalNode(kind: 'node' | 'external' | 'unattributed', name: string, detail: string): MapNode {
  return { id: `${kind}:${name}`, kind, namespace: null, name, detail, addresses: [] }
}
