/** The cluster objects that a broker watches, for a client without access to the cluster. */
import Type from 'typebox'
import type { RawRecord } from '#objects/manifests/text/raw-object'
import type { Gap } from '#objects/model/gap'

const open = { additionalProperties: true }

export const ObjectsRecord = Type.Object({
  isLive: Type.Boolean({ description: 'False if the objects come from files' }),
  serverVersion: Type.Optional(Type.String({ description: 'The version of the API server' })),
  ageSeconds: Type.Optional(Type.Number({ description: 'How long ago the broker took this copy of its objects' })),
  warning: Type.Optional(Type.String({ description: 'Why the objects can be incomplete or outdated' })),
  items: Type.Array(Type.Unsafe<RawRecord>(Type.Object({ kind: Type.String() }, open)), {
    description: 'Only the fields that Portolan reads, as in an archive of portolan collect',
  }),
  gaps: Type.Array(Type.Unsafe<Gap>(Type.Object({ message: Type.String(), hint: Type.String() }, open)), {
    description: 'The kinds that could not be read',
  }),
})
