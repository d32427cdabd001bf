/** The broker's review of the applied policies, and the Events that the controller writes from it. */

import Type, { type Static } from 'typebox'
import type { Breach } from '#flows/breach'
import { enumSchema, nullableText } from './schema-parts'

const direction = enumSchema(['ingress', 'egress'], 'Egress is decided at the client, and ingress at the server')

const End = Type.Object({
  namespace: nullableText('Null unless the end is a workload'),
  name: Type.String(),
})

const Connection = Type.Object({
  id: Type.String({ description: 'The id that portolan policy review takes' }),
  title: Type.String(),
  source: End,
  destination: End,
  port: Type.Integer(),
  protocol: Type.String(),
})

const PolicyRef = Type.Object({ kind: Type.String(), namespace: Type.Optional(Type.String()), name: Type.String() })

const BlockedConnection = Type.Object({
  ...Connection.properties,
  services: Type.Array(Type.Object({ ...End.properties, port: Type.Integer() }), {
    description: 'The Services through which the client called',
  }),
  since: Type.String(),
  lastAttempt: Type.String(),
  attempts: Type.Number(),
  workedDays: Type.Integer({ description: 'The number of days on which it worked' }),
  isExpected: Type.Boolean({ description: 'It worked regularly, or a setting declares it' }),
  denials: Type.Array(
    Type.Object({
      direction,
      policies: Type.Array(PolicyRef),
    }),
  ),
  command: Type.String({ description: 'Writes its rules into the policy directory DIR' }),
})

export const BreachRecord = Type.Unsafe<Breach>(
  Type.Object({
    id: Type.String({ description: 'The id of its acceptance in the decisions file' }),
    title: Type.String(),
    namespaces: Type.Array(Type.String()),
    client: Type.String({ description: 'A pod as NAMESPACE/NAME, or an address' }),
    nodes: Type.Array(Type.String(), { description: 'The nodes that should have stopped it' }),
    policies: Type.Optional(Type.Array(PolicyRef, { description: 'The policies that admitted it against a decision' })),
    from: Type.Number({ description: 'Unix microseconds' }),
    until: Type.Number({ description: 'Unix microseconds' }),
    connections: Type.Number(),
    bytes: Type.Number(),
    isUpperBound: Type.Boolean({ description: 'The start and the counts can include earlier traffic' }),
  }),
)

const ForbiddenAccess = Type.Object({
  id: Type.String({ description: 'The id of the guarantee or the denial' }),
  decision: Type.String({ description: 'The pattern of the guarantee, or the denied connection' }),
  namespaces: Type.Array(Type.String(), { description: 'The namespaces whose default deny carries the decision' }),
  example: Type.String({ description: 'A connection that the policies admit' }),
  policies: Type.Array(PolicyRef, { description: 'The policies that admit it. Empty if no policy isolates its ends' }),
})

const AppliedTrial = Type.Object({
  id: Type.String(),
  namespace: nullableText('The namespace of its subject, or else of its first policy'),
  title: Type.String(),
  until: nullableText('Null if it has no valid date'),
  faults: Type.Array(Type.String(), { description: 'Why it must be ended or renewed' }),
  endCommand: Type.String(),
})

const AppliedNamespace = Type.Object({
  name: Type.String(),
  enforced: Type.Array(direction, { description: 'The directions with a default deny that nothing bypasses' }),
  enforcement: Type.Optional(
    Type.Object({
      answer: enumSchema(['yes', 'no', 'unknown'], 'Whether the network plugin enforces its default deny'),
      reason: Type.String(),
      fix: Type.Optional(Type.String()),
    }),
  ),
  isOnTrial: Type.Boolean(),
  isUnexpectedlyOpen: Type.Optional(
    Type.Boolean({ description: 'It has no default deny, although --start all has closed the cluster' }),
  ),
  hasInvalidDecisions: Type.Optional(
    Type.Boolean({ description: 'Its copy of the decisions is ignored. A note says why' }),
  ),
  recordedSince: Type.Optional(nullableText('Null without flows. Absent until the broker has looked it up')),
})

export const AppliedReview = Type.Object({
  time: Type.String({ description: 'When the broker made this review' }),
  namespaces: Type.Array(AppliedNamespace),
  blocked: Type.Array(BlockedConnection, { description: 'Usual and declared connections come first' }),
  notEnforced: Type.Array(Connection, { description: 'The policies deny these, but they keep succeeding' }),
  blockedOnPurpose: Type.Optional(Type.Array(Connection, { description: 'A denial or a guarantee forbids these' })),
  breaches: Type.Optional(
    Type.Array(BreachRecord, { description: 'The denied connections that got through, unless they are accepted' }),
  ),
  forbiddenAccess: Type.Optional(Type.Array(ForbiddenAccess)),
  trials: Type.Array(AppliedTrial),
  notes: Type.Array(Type.Object({ text: Type.String(), namespace: nullableText('Null if it concerns all') }), {
    description: 'Why the review may be incomplete',
  }),
})

const dnsName = Type.String({ pattern: '^[a-z0-9][a-z0-9.-]{0,252}$' })

const WantedEvent = Type.Object({
  name: dnsName,
  object: Type.Object({
    apiVersion: Type.String(),
    kind: Type.String(),
    namespace: dnsName,
    name: Type.String(),
    uid: Type.String(),
  }),
  reason: Type.String(),
  message: Type.String(),
  count: Type.Integer(),
  firstTime: Type.String(),
  lastTime: Type.String(),
})

export const WantedEvents = Type.Object({ items: Type.Array(WantedEvent, { description: 'The most urgent first' }) })

export const EventWriterReport = Type.Object({
  problem: Type.Optional(Type.String({ maxLength: 1000, description: 'Why no Events can be written' })),
})

export const EventWriterState = Type.Object({
  isOn: Type.Boolean({ description: 'Whether a controller has asked for Events in the last five minutes' }),
  ...EventWriterReport.properties,
})

export type AppliedReview = Static<typeof AppliedReview>
export type AppliedConnection = Static<typeof Connection>
export type AppliedTrial = Static<typeof AppliedTrial>
export type BlockedConnection = Static<typeof BlockedConnection>
export type ForbiddenAccess = Static<typeof ForbiddenAccess>
export type WantedEvent = Static<typeof WantedEvent>
export type EventWriterState = Static<typeof EventWriterState>
