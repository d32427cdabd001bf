/** The size of the broker's database, and the space that is left for it. */
import Type, { type Static } from 'typebox'
import { enumSchema } from './schema-parts'

const optional = (description: string): Type.TOptional<Type.TNumber> => Type.Optional(Type.Number({ description }))

export const StorageRecord = Type.Object({
  engine: enumSchema(['embedded', 'postgres'], 'The kind of database'),
  state: enumSchema(
    ['ok', 'low', 'full', 'unknown'],
    'low: under 7 days left, or under 10% and 1 GB free; full: writes are refused; unknown: the free space is not visible',
  ),
  retentionDays: Type.Number({ description: 'How long flows are kept; 0 means forever' }),
  sizeBytes: optional('The data directory with the WAL, or the PostgreSQL database. Absent until it is measured'),
  volumeBytes: optional("The size of the embedded database's volume"),
  freeBytes: optional('How much more can be stored before writes are refused'),
  daysLeft: optional('Whole days until the volume is full at the current traffic. Absent if that is over a year'),
})

export type StorageRecord = Static<typeof StorageRecord>
