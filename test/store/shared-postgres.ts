/** One PostgreSQL server for a whole test run. Each suite gets a database of its own on it. */
import { randomBytes } from 'node:crypto'
import pg from 'pg'
import { findPostgres, startPostgres } from './postgres'

export type TestDatabase = { readonly url: (database?: string) => string }

/** Vitest's global setup. The workers inherit the environment. */
export async function setup() {
  if (!findPostgres().ok) return undefined
  const server = await startPostgres(['fsync=off', 'max_connections=200'])
  process.env.PORTOLAN_TEST_POSTGRES_URL = server.url()
  return server.remove
}

export async function createDatabase(): Promise<TestDatabase> {
  const serverUrl = process.env.PORTOLAN_TEST_POSTGRES_URL
  const name = `test_${randomBytes(8).toString('hex')}`
  const client = new pg.Client(serverUrl)
  await client.connect()
  await client.query(`create database ${name}`).finally(() => client.end())
  return { url: (database = name) => new URL(`/${database}`, serverUrl).href }
}
