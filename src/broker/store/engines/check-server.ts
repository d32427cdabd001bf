/** Start-up checks of a PostgreSQL URL and of the server behind it. */

import { Client } from 'pg'
import { badArgument, errorMessageOf, Failure } from '#base/failure'
import { requireKnownSchema } from '../schema/migrate'
import { migrations } from '../schema/migrations'
import type { Engine, Session } from './engine'
import { tlsModeOf } from './tls-mode'

export function checkUrl(url: string): void {
  let reason = 'it lists several hosts'
  try {
    if (!new Client(tlsModeOf(url).config).host.includes(',')) return
  } catch (error) {
    reason = errorMessageOf(error)
  }
  throw badArgument(
    `cannot use the database URL: ${reason}; write postgres://user@host:5432/name, with one host that leads to the primary`,
  )
}

export async function checkServer(engine: Engine): Promise<{ readonly isReadOnly: boolean }> {
  const { rows } = await engine.query<{ version: number; is_read_only: boolean }>({
    text: `select current_setting('server_version_num')::int / 10000 as version,
      current_setting('transaction_read_only')::boolean as is_read_only`,
  })
  const version = rows[0]?.version ?? 0
  if (version < 15)
    throw new Failure('database-refused', `PostgreSQL ${version} is too old: Portolan needs 15 or later`)
  if (await engine.session((first) => sharesBackends(first, engine.bulk))) {
    throw new Failure(
      'database-refused',
      'the database is behind a pooler in transaction mode, which breaks locks and prepared statements; set pool_mode=session or connect directly',
    )
  }
  return { isReadOnly: rows[0]?.is_read_only === true }
}

/**
 * Detects a connection pooler in transaction mode, which gives two clients the same server process, or one client a
 * different one each time.
 */
async function sharesBackends(first: Session, second: Session): Promise<boolean> {
  const pidOf = async (session: Session): Promise<unknown> =>
    (await session.query({ text: 'select pg_backend_pid() as pid' })).rows[0]?.pid
  const pid = await pidOf(first)
  return (await pidOf(first)) !== pid || (await pidOf(second)) === pid || (await pidOf(first)) !== pid
}

export async function requireCurrentSchema(session: Session): Promise<void> {
  if ((await requireKnownSchema(session)).length === Object.keys(migrations).length) return
  throw new Failure(
    'database-refused',
    'the schema does not match this version, and cannot be migrated read-only; start a broker of this version on the primary first',
  )
}
