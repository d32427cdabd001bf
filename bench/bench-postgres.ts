/** A PostgreSQL of the bench’s own, with the broker’s schema, and room enough not to be what is measured. */
import type { Engine } from '#store/engines/engine'
import { openPostgres } from '#store/engines/postgres-engine'
import { migrate } from '#store/schema/migrate'
import { findPostgres, startPostgres } from '../test/store/postgres'

export type BenchRows = readonly (readonly string[])[]

export type BenchDatabase = { readonly engine: Engine; readonly url: string }

type Bench = {
  readonly subject: string
  readonly connections: number
  readonly say: (sentence: string) => void
  readonly keptFolder?: string | undefined
}

/** What the work returns, or no rows with a sentence why `subject` is not measured. */
export async function onPostgres(
  { subject, connections, say, keptFolder }: Bench,
  work: (database: BenchDatabase) => Promise<BenchRows>,
): Promise<BenchRows> {
  const found = findPostgres()
  if (!found.ok) {
    say(`${subject} not measured: ${found.reason}`)
    return []
  }
  const postgres = await startPostgres(
    ['shared_buffers=512MB', 'max_wal_size=4GB', 'checkpoint_timeout=30min'],
    keptFolder,
  )
  return onDatabase(postgres.url(), connections, work).finally(postgres.remove)
}

export async function onDatabase<Result>(
  url: string,
  connections: number,
  work: (database: BenchDatabase) => Promise<Result>,
): Promise<Result> {
  const engine = openPostgres({ database: url, poolSize: connections, batchConnections: 2, statementTimeoutMillis: 0 })
  try {
    await migrate(engine)
    return await work({ engine, url })
  } finally {
    await engine.close()
  }
}
