/** A PostgreSQL connection that loads the list of partitions while one is attached can keep the old list. */
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Session } from '#broker/store/engines/engine'
import { createStore, openEngine } from '#broker/store/open-store'
import { ensurePartitions, listPartitionDays, partitionName } from '#broker/store/schema/partitions'
import { printDay } from '#flows/instant'
import { describePostgres } from './describe-stores'
import { allFlows, egress, ingest, noon } from './fixtures'
import { createDatabase } from './shared-postgres'

const flow = egress('8.8.8.8', noon)
const day = printDay(flow.time)

async function connect(database: string) {
  const { engine } = await openEngine({ database, poolSize: 1 })
  onTestFinished(engine.close)
  return { engine, store: createStore(engine, [], database) }
}

/** Attaches the flow's day while `reader` is stopped halfway through loading the list. */
async function attachDuringRead(database: string, reader: Session, afterwards: 'refresh' | 'nothing') {
  const { engine, store } = await connect(database)
  const [other = ''] = await listPartitionDays(engine)
  const { rows } = await reader.query<{ pid: number }>({ text: 'select pg_backend_pid() as pid' })
  // Another process, such as an autovacuum worker, can wait for the same lock.
  const readerIsBlocked = { text: 'select where pg_backend_pid() = any (pg_blocking_pids($1))', values: [rows[0]?.pid] }
  // Afterwards the reader has everything cached, except the list and one partition's row in pg_class.
  await reader.query({ text: 'select from flows' })
  for (const table of ['flows', partitionName(other)])
    await engine.query({ text: `alter table ${table} reset (fillfactor)` })
  await reader.query({ text: 'select from only flows' })
  let isAttached = false
  await ensurePartitions(
    {
      query: (statement) => engine.query(isAttached && afterwards === 'nothing' ? { text: 'select' } : statement),
      transaction: async (attach) => {
        let reading: Promise<unknown> | undefined
        const result = await engine.transaction(async (session) => {
          const made = await attach(session)
          await session.query({ text: 'lock pg_class' })
          reading = reader.query({ text: 'select from flows' })
          await vi.waitFor(async () => expect((await session.query(readerIsBlocked)).rows).toHaveLength(1), 30_000)
          return made
        })
        await reading
        isAttached = true
        return result
      },
    },
    [day],
  )
  return store
}

describePostgres('a partition that is attached during a read', () => {
  test('the connection that was reading sees the flows of the new day', async () => {
    const database = (await createDatabase()).url()
    const reader = await connect(database)
    await ingest(await attachDuringRead(database, reader.engine, 'refresh'), [flow])
    expect(await allFlows(reader.store)).toMatchObject([{ hits: 1 }])
  })

  test('the partitions job corrects a connection that has kept the old list', async () => {
    const database = (await createDatabase()).url()
    const reader = await connect(database)
    const other = await attachDuringRead(database, reader.engine, 'nothing')
    await ingest(other, [flow])
    expect(await other.passes.ensurePartitions(Date.now() * 1000)).toMatchObject({ kind: 'done' })
    expect(await allFlows(reader.store)).toMatchObject([{ hits: 1 }])
  })

  test('a connection that has kept the old list still stores a batch', async () => {
    const database = (await createDatabase()).url()
    const writer = await connect(database)
    const other = await attachDuringRead(database, writer.engine, 'nothing')
    await ingest(writer.store, [flow])
    expect(await allFlows(other)).toMatchObject([{ hits: 1 }])
  })
})
