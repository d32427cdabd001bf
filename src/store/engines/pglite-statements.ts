/** Runs statements on PGlite in one exchange each. Its own `query` takes six, and parses and plans every time. */
import { type PGlite, parse, protocol } from '@electric-sql/pglite'
import type { QueryResult, Statement } from './engine'

const { serialize } = protocol
/** Without autovacuum nothing invalidates a plan that was made while a table was small. */
const planLifetimeMs = 30_000

/** The caller must wait for each result before it sends the next statement. */
export function statementRunner(database: PGlite): (statement: Statement) => Promise<QueryResult<unknown>> {
  const prepared = new Set<string>()
  let plannedAt = performance.now()
  const exchange = (messages: readonly Uint8Array[]): ReturnType<PGlite['execProtocolStream']> =>
    database.execProtocolStream(Buffer.concat([...messages, serialize.sync()]), { syncToFs: false })

  return async ({ text, values = [], name = '' }) => {
    if (name !== '' && performance.now() - plannedAt > planLifetimeMs) {
      await exchange([serialize.parse({ text: 'discard plans' }), serialize.bind(), serialize.execute()])
      plannedAt = performance.now()
    }
    if (name !== '' && !prepared.has(name)) {
      await exchange([serialize.parse({ name, text })])
      prepared.add(name)
    }
    const messages = await exchange([
      ...(name === '' ? [serialize.parse({ text })] : []),
      serialize.bind({ statement: name, values: values.map((value) => (value === null ? null : String(value))) }),
      serialize.describe({ type: 'P' }),
      serialize.execute(),
    ])
    const [result] = parse.parseResults(messages, database.parsers)
    return { rows: result?.rows ?? [], affected: result?.affectedRows ?? 0 }
  }
}
