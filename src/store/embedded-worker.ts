/** The thread that runs the embedded database, so that a long statement does not stop the broker from answering. */
import { inspect } from 'node:util'
import { parentPort, workerData } from 'node:worker_threads'
import type { PGlite } from '@electric-sql/pglite'
import { openPglite } from './open-pglite'
import type { WorkerAnswer, WorkerQuestion, WorkerStart } from './worker-messages'

function answer(message: WorkerAnswer): void {
  parentPort?.postMessage(message)
}

async function run(database: PGlite, { id, text, values }: Extract<WorkerQuestion, { kind: 'query' }>): Promise<void> {
  try {
    const { rows, affectedRows } = await database.query(text, [...values])
    answer({ kind: 'rows', id, rows, affected: affectedRows ?? rows.length })
  } catch (error) {
    answer({ kind: 'error', id, ...describeError(error) })
  }
}

function describeError(error: unknown): { readonly message: string; readonly code: string } {
  if (!(error instanceof Error)) return { message: inspect(error, { breakLength: Number.POSITIVE_INFINITY }), code: '' }
  return { message: error.message, code: 'code' in error ? String(error.code) : '' }
}

try {
  const database = await openPglite(workerData as WorkerStart)
  parentPort?.on('message', (question: WorkerQuestion) => {
    if (question.kind === 'query') void run(database, question)
    else void database.close().finally(() => process.exit(0))
  })
  answer({ kind: 'opened' })
} catch (error) {
  answer({ kind: 'not-opened', ...describeError(error) })
}
