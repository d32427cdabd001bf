/** Responses behind the web UI's frame, map and histogram. */
import Type, { type Static } from 'typebox'
import { CauseRecord, FailureRecord } from './health-record'
import { enumSchema, nullableText } from './schema-parts'

export const ServerRecord = Type.Object({
  version: Type.String(),
  hasFlows: Type.Boolean({ description: 'False for `portolan ui`, which has no database' }),
  hasObjects: Type.Boolean({ description: 'Whether the server reads policies, Services and nodes' }),
  isSample: Type.Boolean({ description: 'True for the demo' }),
  source: nullableText('The cluster or files that the objects come from'),
  warning: nullableText('Why the objects may be incomplete or outdated'),
  newestFlowAgeSeconds: Type.Optional(
    Type.Union([Type.Integer(), Type.Null()], {
      description: 'Null without flows. Absent for a caller with only some namespaces',
    }),
  ),
  review: Type.Optional(
    Type.String({
      description: 'checkout for policy review --web, or else broker. Absent for a caller with only some namespaces',
    }),
  ),
  writesTo: Type.Optional(Type.String({ description: 'The directory to which the review writes, if it has one' })),
  reviewCommand: Type.Optional(Type.String({ description: 'For a checkout, the command with its scope' })),
  mayAudit: Type.Optional(Type.Boolean({ description: 'Whether the caller may start and stop audits' })),
  keepsAnswers: Type.Optional(
    Type.Boolean({
      description: 'Whether the server saves the answers, and shares them between its tabs',
    }),
  ),
  sendsEndLines: Type.Optional(
    Type.Boolean({ description: 'With Accept: application/x-ndjson; end=true, the last line counts the rows' }),
  ),
  captureGaps: Type.Optional(Type.Array(Type.String(), { description: 'Why recorded flows may be incomplete' })),
})

const MapNode = Type.Object({
  /** `namespace/Kind/name` for objects in a namespace. */
  id: Type.String(),
  kind: enumSchema(['workload', 'pod', 'service', 'node', 'external', 'unattributed'], 'The type of peer'),
  namespace: nullableText('Null for nodes and for peers outside the cluster'),
  name: Type.String(),
  detail: Type.String({ description: 'The Kubernetes kind, or a short description' }),
  addresses: Type.Array(Type.String(), { description: 'Up to 20 IP addresses' }),
  role: Type.Optional(
    enumSchema(['entry', 'database', 'absent'], 'On the declared map. absent: the input lacks the Service or its pods'),
  ),
})

const MapEdge = Type.Object({
  from: Type.String(),
  to: Type.String(),
  port: Type.String({ description: '5432/TCP, a range, or "all ports"' }),
  verdict: enumSchema(['allowed', 'dropped', 'mixed', 'unused', 'unknown'], 'mixed: some connections were dropped'),
  connections: Type.Integer({ description: 'A connection that both ends reported counts once' }),
  dropped: Type.Integer({ description: 'The connections that have failed' }),
  bytes: Type.Union([Type.Number(), Type.Null()]),
  service: Type.Optional(Type.String({ description: 'The node ID of the Service that the client called' })),
  servicePort: Type.Optional(Type.String({ description: 'The Service port that the client called' })),
  /** A filter on the backend would not find these flows. */
  serviceAddress: Type.Optional(Type.String({ description: 'Set when the flows name only the Service IP' })),
  firstSeen: Type.Optional(Type.String()),
  lastSeen: Type.Optional(Type.String()),
  cause: Type.Optional(CauseRecord),
  failure: FailureRecord,
  policies: Type.Optional(
    Type.Array(Type.String(), { description: 'The current policies that deny a failed connection' }),
  ),
  reasons: Type.Optional(
    Type.Array(Type.String(), { description: 'The rules that allow the edge, or why its verdict is unknown' }),
  ),
  lastFailure: Type.Optional(Type.String()),
  /** Measured at the time of the map's newest flow. */
  isFailing: Type.Optional(
    Type.Boolean({
      description: 'The connection is failing or intermittent',
    }),
  ),
  hasRecovered: Type.Optional(Type.Boolean({ description: 'The failures have ended, and most connections worked' })),
  isEstimate: Type.Optional(Type.Boolean({ description: 'The counts are a proportional share of a whole day' })),
  declaredBy: Type.Optional(Type.Array(Type.String(), { description: 'The fields that declare the edge' })),
  possibleClients: Type.Optional(
    Type.Array(Type.String(), {
      description: 'The workloads that share the setting, if the source is a ConfigMap or Secret',
    }),
  ),
  target: Type.Optional(Type.String({ description: 'The URL or DNS name that the client uses' })),
  problem: Type.Optional(
    Type.Object(
      {
        severity: enumSchema(['error', 'warning', 'info'], 'As in portolan check'),
        cause: Type.String({ description: 'Such as denied, no-service, no-port or no-backends' }),
        label: Type.String(),
        message: Type.String(),
        object: Type.Optional(Type.String()),
        hint: Type.Optional(Type.String()),
      },
      { description: 'Why a declared connection does not work' },
    ),
  ),
  usage: Type.Optional(enumSchema(['used', 'unused', 'undeclared'], 'How the declared map compares with the flows')),
})

export const MapRecord = Type.Object({
  nodes: Type.Array(MapNode),
  edges: Type.Array(MapEdge),
  notes: Type.Array(Type.String(), { description: 'Reasons why the map may be incomplete' }),
})

export const TimelineRecord = Type.Object({
  buckets: Type.Array(
    Type.Object({ since: Type.String(), until: Type.String(), connections: Type.Integer(), dropped: Type.Integer() }),
  ),
})

export const TargetList = Type.Object({
  workloads: Type.Array(Type.String(), { description: 'NAMESPACE/KIND/NAME' }),
  services: Type.Array(Type.String(), { description: 'NAMESPACE/svc/NAME:PORT' }),
  nodes: Type.Array(Type.String(), { description: 'node/NAME' }),
})

export type ServerRecord = Static<typeof ServerRecord>
export type TimelineRecord = Static<typeof TimelineRecord>
export type TargetList = Static<typeof TargetList>
export type MapNodeRecord = Static<typeof MapNode>
export type MapEdgeRecord = Static<typeof MapEdge>
