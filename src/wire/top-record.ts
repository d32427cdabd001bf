/** The response of `/api/v1/top`. */
import Type, { type Static, type TSchema } from 'typebox'
import { CauseRecord, FailureRecord, HealthRecord, HealthStateRecord } from './health-record'
import { nullableText } from './schema-parts'

const End = Type.Object({
  id: Type.String({ description: 'The ID of the map node' }),
  namespace: nullableText('Null for nodes and for peers outside the cluster'),
  name: Type.String(),
})

const Connection = Type.Object({
  from: End,
  to: End,
  port: Type.String({ description: 'Such as 5432/TCP' }),
  connections: Type.Number({ description: 'A connection that both ends reported counts once' }),
  bytes: Type.Union([Type.Number(), Type.Null()]),
  firstSeen: Type.String(),
  lastSeen: Type.String(),
})

const Failing = Type.Object({
  ...Connection.properties,
  cause: CauseRecord,
  failure: FailureRecord,
  policies: Type.Array(Type.String(), {
    description: 'The recorded rule, or the current policies that deny the connection',
  }),
  reviewIds: Type.Optional(
    Type.Array(Type.String(), { description: 'If it is blocked now: its ids in portolan policy review' }),
  ),
  perHour: Type.Union([Type.Number(), Type.Null()], {
    description: 'Failures per hour; null for a single observation',
  }),
  isCurrent: Type.Boolean({ description: 'The state is failing or intermittent' }),
  state: Type.Optional(HealthStateRecord),
  health: Type.Optional(HealthRecord),
})

const ranked = <Item extends TSchema>(item: Item) => ({ total: Type.Integer(), items: Type.Array(item) })

export const TopRecord = Type.Object({
  since: Type.String({ description: 'The start of the range, rounded down to a bucket' }),
  until: Type.String({ description: 'The end of the range, rounded up to a bucket' }),
  newestFlow: nullableText('Null if no flow is recorded'),
  upgradedAt: Type.Optional(
    Type.String({
      description: 'Set if the range has flows from before an upgrade. Flows up to this time are not counted',
    }),
  ),
  failing: Type.Object({ ...ranked(Failing), current: Type.Integer() }),
  new: Type.Object(ranked(Connection)),
  gone: Type.Object(ranked(Connection)),
  largest: Type.Object(ranked(Connection)),
  notes: Type.Array(Type.String()),
  captureGaps: Type.Array(Type.String(), { description: 'Why recorded flows may be incomplete' }),
})

export type TopRecord = Static<typeof TopRecord>
export type TopConnection = Static<typeof Connection>
