/** The /api/v1 types of namespaces: what a watcher reports, and what the broker has recorded. */
import Type, { type Static } from 'typebox'

const name = Type.String({ minLength: 1, maxLength: 253 })
const labels = Type.Record(Type.String(), Type.String())
const time = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER, description: 'Unix microseconds' })

const ReportedNamespace = Type.Object({
  name,
  labels,
  createdAt: Type.Optional(time),
  isDeleted: Type.Optional(Type.Boolean({ description: 'It was deleted since the last report' })),
})
export type ReportedNamespace = Static<typeof ReportedNamespace>

export const NamespaceReport = Type.Object({ items: Type.Array(ReportedNamespace) })

export const NamespaceList = Type.Object({
  items: Type.Array(Type.Object({ name, labels, firstSeen: time, deletedAt: Type.Union([time, Type.Null()]) })),
})
