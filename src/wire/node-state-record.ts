/** Requests for node state, their responses, and recorded failures. */
import Type, { type Static } from 'typebox'
import { failureKinds, handshakeFailures } from '#flows/assess-health'
import { failureCauses } from '#flows/recorded-failure'
import { HealthRecord } from './health-record'
import { enumSchema } from './schema-parts'
import { patternOf } from './text-patterns'

export const maxRequestAddresses = 16
export const maxFailureDestinations = 100

export const NodeStateRequest = Type.Object({
  id: Type.String({ format: 'uuid' }),
  addresses: Type.Array(Type.String({ maxLength: 45 }), { maxItems: maxRequestAddresses }),
  maps: Type.Boolean(),
})

const content = {
  snapshot: Type.Optional(Type.String({ description: 'The snapshot as JSON, compressed with gzip, in base64' })),
  gap: Type.Optional(
    Type.String({ maxLength: 1024, pattern: patternOf('line'), description: 'Why there is no snapshot' }),
  ),
}

export const NodeStateResponse = Type.Object({ id: NodeStateRequest.properties.id, ...content })

export const NodeStateRecord = Type.Object({ node: Type.String(), ...content })

const RecordedFailure = Type.Object({
  pod: Type.Optional(Type.String({ description: 'The client, as NAMESPACE/NAME' })),
  source: Type.String(),
  destination: Type.String(),
  port: Type.Integer(),
  protocol: enumSchema(['TCP', 'UDP', 'SCTP'], 'Protocol'),
  backend: Type.Optional(Type.String({ description: 'IP:PORT after DNAT' })),
  failure: enumSchema([...failureKinds, 'pinned'], 'dropped: no reason was recorded'),
  rule: Type.Optional(Type.String()),
  count: Type.Number({ description: 'Failures of this flow on its UTC day' }),
  lastSeen: Type.String(),
  arrival: enumSchema(
    ['answered', 'refused', 'unanswered', 'denied', 'absent', 'unknown'],
    'What the destination pod saw',
  ),
  isRecovered: Type.Boolean({ description: 'The failures have ended' }),
  name: Type.Optional(Type.String({ description: 'The name that the client resolved, or failed to resolve' })),
  formerPod: Type.Optional(Type.String({ description: 'The deleted pod that last had the destination address' })),
  isFromOwnNode: Type.Optional(Type.Boolean({ description: "The client is the destination pod's node" })),
  health: Type.Optional(HealthRecord),
})

export const FailureList = Type.Object({
  items: Type.Array(
    Type.Object({
      ...RecordedFailure.properties,
      failure: enumSchema(handshakeFailures, 'dropped: no reason was recorded'),
    }),
    { description: 'Connections that did not open' },
  ),
  signals: Type.Optional(
    Type.Array(RecordedFailure, { description: 'Problems after the handshake, and names that do not resolve' }),
  ),
  patterns: Type.Optional(Type.Array(RecordedFailure, { description: 'Symptoms that were always there' })),
  audited: Type.Optional(
    Type.Array(
      Type.Object({
        object: Type.Object({ kind: Type.String(), namespace: Type.String(), name: Type.String() }),
        auditedBy: enumSchema(['broker', 'node'], 'broker: the object is the policy; node: it is the workload'),
        peers: Type.Array(Type.String()),
        flows: Type.Number(),
        lastSeen: Type.String(),
      }),
      { description: 'What policies in audit mode would have denied. Only without `to`' },
    ),
  ),
})

export const DiagnosisRecord = Type.Object({
  cause: Type.String({ description: `One of ${failureCauses.join(', ')}. Later versions can add values` }),
  message: Type.String(),
  predicted: Type.String(),
  observed: Type.String(),
  disagrees: Type.Boolean({ description: 'The prediction allows a connection that still fails' }),
  evidence: Type.Array(Type.String()),
  hint: Type.String(),
  gaps: Type.Array(Type.String(), { description: 'The nodes on the path whose state was not read' }),
})

export type NodeStateRequest = Static<typeof NodeStateRequest>
export type NodeStateResponse = Static<typeof NodeStateResponse>
export type NodeStateRecord = Static<typeof NodeStateRecord>
