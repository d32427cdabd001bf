/** The /api/v1 type of a map edge: traffic from one workload to another on one port. */
import Type, { type Static } from 'typebox'
import { type Instant, printInstant } from '#flows/instant'
import { WorkloadRecord } from './flow-record'
import { enumSchema, nullableText } from './schema-parts'

const EdgeEnd = Type.Object({
  kind: enumSchema(
    ['pod', 'node', 'service', 'internet', 'private-network', 'unattributed'],
    'unattributed: the IP had an owner in the cluster, but not at that time',
  ),
  namespace: nullableText('Namespace'),
  workload: WorkloadRecord,
  name: nullableText('Name of a Service, or of a pod without a workload'),
})

export const EdgeRecord = Type.Object(
  {
    from: EdgeEnd,
    to: EdgeEnd,
    protocol: Type.String(),
    port: Type.Integer(),
    decision: Type.String(),
    observedAt: enumSchema(
      ['from', 'to'],
      'The side that observed the traffic. Traffic between two monitored pods appears on both sides',
    ),
    hits: Type.Integer(),
    firstSeen: Type.String(),
    lastSeen: Type.String(),
  },
  { description: 'All flows between two workloads on one port, summed by the hour.' },
)

export type EdgeRecord = Static<typeof EdgeRecord>

/** An end of an edge: a workload, a bare pod, a Service, or a group of external addresses. */
export type EdgeEndpoint = Readonly<Static<typeof EdgeEnd>>

export type Edge = Readonly<Omit<EdgeRecord, 'firstSeen' | 'lastSeen'> & { firstSeen: Instant; lastSeen: Instant }>

export function printEdge(edge: Edge): EdgeRecord {
  return { ...edge, firstSeen: printInstant(edge.firstSeen), lastSeen: printInstant(edge.lastSeen) }
}
