/** One PostgreSQL server for a whole test run. Each suite gets a database of its own on it. */
import { randomBytes } from 'node:crypto'
import pg from 'pg'
import { findPostgres, startPostgres } from './postgres'

export type TestDatabase = { readonly url: (database?: string) => string }

/** Vitest's global setup. The workers inherit the environment. */
export async function setup() {
  if (!findPostgres().ok) return undefined
  const memory = process.env.PORTOLAN_TEST_TMPDIR
  const settings = ['fsync=off', 'max_connections=200']
  const server = await startPostgres(settings, memory && `${memory}/postgres`)
  process.env.PORTOLAN_TEST_POSTGRES_URL = server.url()
  return server.remove
}

export const citusUrl = process.env.PORTOLAN_TEST_CITUS_URL

export async function createDatabase(
  serverUrl = process.env.PORTOLAN_TEST_POSTGRES_URL ?? '',
  name = `test_${randomBytes(8).toString('hex')}`,
): Promise<TestDatabase> {
  await runSql(serverUrl, `create database ${name}`)
  return { url: (database = name) => new URL(`/${database}`, serverUrl).href }
}

/** Creates a database on the coordinator and on each of its workers. Use a disposable cluster: nothing is removed. */
export async function createCitusDatabase(): Promise<TestDatabase> {
  const name = `test_${randomBytes(8).toString('hex')}`
  const coordinator = await createDatabase(citusUrl, name)
  await runSql(coordinator.url(), 'create extension citus')
  for (const { nodename, nodeport, groupid } of await runSql(
    citusUrl ?? '',
    'select * from pg_dist_node order by groupid',
  )) {
    if (groupid !== 0) {
      const worker = await createDatabase(
        Object.assign(new URL(citusUrl ?? ''), { host: `${nodename}:${nodeport}` }).href,
        name,
      )
      await runSql(worker.url(), 'create extension citus')
    }
    await runSql(
      coordinator.url(),
      `select ${groupid === 0 ? 'citus_set_coordinator_host' : 'citus_add_node'}('${nodename}', ${nodeport})`,
    )
  }
  return coordinator
}

export async function runSql(url: string, text: string) {
  const client = new pg.Client(url)
  await client.connect()
  return (await client.query(text).finally(() => client.end())).rows
}
