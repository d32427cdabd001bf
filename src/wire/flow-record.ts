/** The /api/v1 type of a flow, with both ends and the result of peer resolution. */
import Type, { type Static } from 'typebox'
import type { PeerResolutionOutcome, StoredFlow } from '#flows/flow'
import { type CalledService, type FlowBackend, flowFailures } from '#flows/flow-detail'
import type { FlowSum } from '#flows/flow-sum'
import { printInstant } from '#flows/instant'
import { IsApiServer, RemotePodRecord, WasOpen } from './agent-report'
import { SignalsRecord } from './health-record'
import { enumSchema, nullableEnumSchema, nullableObject, nullableText } from './schema-parts'

export const WorkloadRecord = Type.Unsafe<{ readonly kind: string; readonly name: string } | null>({
  type: ['object', 'null'],
  properties: { kind: { type: 'string' }, name: { type: 'string' } },
  required: ['kind', 'name'],
  description: 'The top-level controller; null for a bare pod',
})

const portNumber = Type.Unsafe<number | null>({
  type: ['integer', 'null'],
  description: '0 or null for a client port or an unreported port',
})

const Nearest = Type.Object({
  kind: enumSchema(['pod', 'node', 'service'], 'Peer kind'),
  namespace: Type.String(),
  name: Type.String(),
})

const Outcome = Type.Object(
  {
    kind: enumSchema(['resolved', 'rejected', 'never-held'], 'Lookup result'),
    reason: Type.Optional(
      enumSchema(
        ['started-after', 'start-unknown', 'ended-before', 'end-unknown'],
        'Why the nearest candidate was rejected',
      ),
    ),
    nearest: Type.Optional(Nearest),
  },
  { description: 'The result of the peer lookup' },
)

const counter = (description: string): Type.TUnsafe<number | null> =>
  Type.Unsafe<number | null>({ type: ['integer', 'null'], description })

const place = {
  namespace: nullableText('Namespace; null if the address had no known owner'),
  name: nullableText('Name; null if the address had no known owner'),
  address: nullableText('IP address'),
  port: portNumber,
}

/** These fields are optional in the schema, so that the CLI also accepts responses from a broker without flow capture. */
const Captured = Type.Partial(
  Type.Object({
    node: nullableText('The node that observed the flow'),
    packets: counter('Packets in both directions; null if the sender does not count them'),
    bytes: counter('IP bytes in both directions; null if the sender does not count them'),
    signals: SignalsRecord,
    wasOpen: WasOpen,
    lookup: Type.String({ description: 'A name that the pod failed to resolve' }),
    failure: nullableEnumSchema(flowFailures, 'Why the connection failed'),
    rule: nullableText('The recorded policy rule that denied the flow, or would have denied it in audit mode'),
    service: Type.Unsafe<CalledService | null>({
      type: ['object', 'null'],
      properties: place,
      required: Object.keys(place),
      description: 'The Service that the client called',
    }),
    backend: Type.Unsafe<FlowBackend | null>({
      type: ['object', 'null'],
      properties: { ...place, address: Type.String(), port: Type.Integer(), workload: WorkloadRecord },
      required: [...Object.keys(place), 'workload'],
      description: 'The destination after DNAT, if the observing node translated it',
    }),
  }),
)

export const FlowRecord = Type.Object(
  {
    id: Type.String(),
    firstSeen: Type.String({ format: 'date-time' }),
    lastSeen: Type.String({ format: 'date-time' }),
    hits: Type.Integer({ description: 'Number of observations on this UTC day' }),
    direction: enumSchema(['INGRESS', 'EGRESS'], 'Relative to the reporting pod'),
    protocol: Type.String(),
    decision: Type.String(),
    pod: Type.Object({
      namespace: nullableText('Namespace'),
      name: Type.String(),
      uid: nullableText('UID'),
      address: nullableText('IP address'),
      port: portNumber,
      workload: WorkloadRecord,
      labels: nullableObject('Labels that survive a rollout'),
    }),
    peer: Type.Object({
      address: nullableText('The observed peer IP'),
      port: portNumber,
      kind: nullableEnumSchema(
        ['pod', 'node', 'service'],
        'Null if the IP had no known owner when the flow was stored',
      ),
      namespace: nullableText('Namespace'),
      name: nullableText('Name'),
      uid: nullableText('UID'),
      workload: WorkloadRecord,
      labels: nullableObject('Labels that survive a rollout, as recorded with the flow'),
      resolvedAt: nullableText('When the peer was resolved'),
      outcome: Type.Union([Outcome, Type.Null()], { description: 'null on rows of older versions' }),
      inferred: Type.Optional(
        Type.Object(Nearest.properties, {
          description: "If kind is null: the IP's owner at the flow's time, reported after the late resolution window",
        }),
      ),
      dnsName: Type.Optional(nullableText('The name that the pod resolved to this address')),
      remotePod: Type.Optional(RemotePodRecord),
      isApiServer: Type.Optional(IsApiServer),
    }),
    ...Captured.properties,
    days: Type.Optional(
      Type.Array(Type.String(), { description: 'The UTC days with traffic, if the row adds up several' }),
    ),
    dailyBytes: Type.Optional(
      Type.Record(Type.String(), Type.Number(), {
        description: 'The bytes by UTC date, if the row adds up several days of a call to a server outside the cluster',
      }),
    ),
    sum: Type.Optional(
      Type.Object(
        {
          id: Type.String({ description: 'The value of the parameter sum that lists its flows' }),
          pods: Type.Array(
            Type.Object({
              name: Type.String(),
              uid: nullableText('UID'),
              address: nullableText('IP address'),
              firstSeen: Type.String({ format: 'date-time' }),
              lastSeen: Type.String({ format: 'date-time' }),
            }),
            {
              description:
                'Pods of this workload with these labels. Each is in one sum, with the times of all its sums.',
            },
          ),
        },
        { description: 'With sums=true: set if the row can add up several flows' },
      ),
    ),
    merged: Type.Optional(
      Type.Object(
        {
          count: Type.Integer(),
          ports: Type.Array(Type.Integer(), { description: 'The lowest and the highest' }),
          range: Type.Optional(Type.String({ description: 'The CIDR that covers the peers' })),
          hasOtherEnds: Type.Boolean(),
          hasOtherNames: Type.Boolean(),
        },
        { description: 'Set on a summary of the connections that the long memory merged at a limit' },
      ),
    ),
  },
  { description: 'All observations of one flow on one UTC day.' },
)

export type FlowRecord = Static<typeof FlowRecord>

export function printFlowRecord(flow: StoredFlow): FlowRecord {
  const { pod, peer, detail, inferredPeer: late } = flow
  return {
    id: flow.id,
    firstSeen: printInstant(flow.firstSeen),
    lastSeen: printInstant(flow.lastSeen),
    hits: flow.hits,
    direction: flow.direction,
    protocol: flow.protocol,
    decision: flow.decision,
    pod: {
      namespace: pod.namespace,
      name: pod.name,
      uid: pod.uid,
      address: pod.address,
      port: flow.ownPort,
      workload: pod.workload,
      labels: pod.labels,
    },
    peer: {
      address: flow.peerAddress,
      port: flow.peerPort,
      kind: peer?.kind ?? null,
      namespace: peer?.namespace ?? null,
      name: peer?.name ?? null,
      uid: peer?.uid ?? null,
      workload: peer?.workload ?? null,
      labels: peer?.labels ?? null,
      resolvedAt: peer === null ? null : printInstant(peer.resolvedAt),
      outcome: flow.outcome === null ? null : printOutcome(flow.outcome),
      ...(late && { inferred: { kind: late.kind, namespace: late.namespace, name: late.name } }),
      dnsName: detail?.dnsName ?? null,
      ...(detail?.remotePod && { remotePod: detail.remotePod }),
      ...(detail?.isApiServer && { isApiServer: true }),
    },
    node: detail?.node ?? null,
    packets: flow.packets ?? null,
    bytes: flow.bytes ?? null,
    ...(flow.signals && { signals: flow.signals }),
    ...(detail?.wasOpen && { wasOpen: true }),
    ...(detail?.lookup && { lookup: detail.lookup }),
    ...(flow.days && { days: [...flow.days] }),
    ...(flow.dailyBytes && { dailyBytes: flow.dailyBytes }),
    ...(flow.sum && { sum: printSum(flow.sum) }),
    ...(detail?.merged && { merged: { ...detail.merged, ports: [...detail.merged.ports] } }),
    failure: detail?.failure ?? null,
    rule: detail?.rule ?? null,
    service: calledService(flow),
    backend: detail?.backend ?? null,
  }
}

function printSum({ id, pods }: FlowSum): NonNullable<FlowRecord['sum']> {
  return {
    id,
    pods: pods.map((pod) => ({ ...pod, firstSeen: printInstant(pod.firstSeen), lastSeen: printInstant(pod.lastSeen) })),
  }
}

function calledService({ direction, peer, peerAddress, peerPort, detail }: StoredFlow): CalledService | null {
  if (direction !== 'EGRESS' || peer?.kind !== 'service') return detail?.service ?? null
  return { namespace: peer.namespace, name: peer.name, address: peerAddress, port: peerPort }
}

function printOutcome(outcome: PeerResolutionOutcome): Static<typeof Outcome> {
  return outcome.kind === 'rejected'
    ? { kind: outcome.kind, reason: outcome.reason, nearest: { ...outcome.nearest } }
    : { kind: outcome.kind }
}
