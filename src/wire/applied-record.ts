/** The broker's review of the applied policies, and the Events that the controller writes from it. */
import Type, { type Static } from 'typebox'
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
      policies: Type.Array(
        Type.Object({ kind: Type.String(), namespace: Type.Optional(Type.String()), name: Type.String() }),
      ),
    }),
  ),
  command: Type.String({ description: 'Writes its rules into the policy directory DIR' }),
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
  isOnTrial: Type.Boolean(),
  recordedSince: Type.Optional(nullableText('Null without flows. Absent until the broker has looked it up')),
})

export const AppliedReview = Type.Object({
  time: Type.String({ description: 'When the broker made this review' }),
  namespaces: Type.Array(AppliedNamespace),
  blocked: Type.Array(BlockedConnection, { description: 'Usual and declared connections come first' }),
  notEnforced: Type.Array(Connection, { description: 'The policies deny these, but they keep succeeding' }),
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
export type WantedEvent = Static<typeof WantedEvent>
export type EventWriterState = Static<typeof EventWriterState>
