/** The embedded database's worker thread, which keeps long statements from blocking the broker. */
import { inspect } from 'node:util'
import { parentPort, workerData } from 'node:worker_threads'
import { violatedConstraint } from '../database-failure'
import { openPglite } from './open-pglite'
import { statementRunner } from './pglite-statements'
import type { WorkerRequest, WorkerResponse, WorkerStart } from './worker-messages'

function answer(message: WorkerResponse): void {
  parentPort?.postMessage(message)
}

function describeError(error: unknown): { readonly message: string; readonly code: string } {
  if (!(error instanceof Error)) return { message: inspect(error, { breakLength: Number.POSITIVE_INFINITY }), code: '' }
  return { message: error.message, code: 'code' in error ? String(error.code) : '' }
}

try {
  const database = await openPglite(workerData as WorkerStart)
  const run = statementRunner(database)
  const handle = async (question: WorkerRequest): Promise<void> => {
    if (question.kind === 'close') return database.close().finally(() => process.exit(0))
    try {
      answer({ kind: 'rows', id: question.id, ...(await run(question.statement)) })
    } catch (error) {
      answer({ kind: 'error', id: question.id, ...describeError(error), constraint: violatedConstraint(error) })
    }
  }
  let previous = Promise.resolve()
  parentPort?.on('message', (question: WorkerRequest) => {
    previous = previous.then(() => handle(question))
  })
  answer({ kind: 'opened' })
} catch (error) {
  answer({ kind: 'not-opened', ...describeError(error) })
}
