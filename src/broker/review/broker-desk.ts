/** The cluster's review on a broker. It writes no file, and ends with the command that repeats its decisions in a checkout. */

import { randomUUID } from 'node:crypto'
import { invariant } from '#base/invariant'
import { microsPerSecond, printInstant } from '#flows/instant'
import type { UiBackend } from '../ui/ui-backend'
import { readRecordedFlows } from '../ui/workload-flows'
import type { ClusterRecord } from './record-inbox'
import type { DeskRequest, ReviewDesk } from './review-desk'

/** All viewers share one read of the record for this long, so that a decision needs no database query. */
const keepMs = 5 * 60_000
const windowMicros = 14 * 86_400 * microsPerSecond

type Read = { readonly id: string; readonly at: string; readonly record: Promise<ClusterRecord> }

export function openBrokerDesk(backend: UiBackend): ReviewDesk {
  let latest: Read | undefined
  const readRecord = ({ isFresh }: DeskRequest): Read => {
    if (latest !== undefined && !isFresh) return latest
    const read = { id: randomUUID(), at: printInstant(backend.clock.now()), record: readCluster(backend) }
    const forget = (): void => {
      if (latest === read) latest = undefined
    }
    read.record.then(() => setTimeout(forget, keepMs).unref(), forget)
    latest = read
    return read
  }
  return {
    async screen(request) {
      const read = readRecord(request)
      const result = await ask(read, (id, given) =>
        backend.analyze(backend.current(), 'inboxScreen', id, request, given),
      )
      return { ...result, readAt: read.at }
    },
    files: (request) =>
      ask(readRecord(request), (id, given) => backend.analyze(backend.current(), 'inboxFiles', id, request, given)),
    access: (request, question) =>
      ask(readRecord(request), (id, given) =>
        backend.analyze(backend.current(), 'inboxAccess', id, request, question, given),
      ),
    preview: (request, question) =>
      ask(readRecord(request), (id, given) =>
        backend.analyze(backend.current(), 'inboxPreview', id, request, question, given),
      ),
  }
}

/** Runs a task in the worker, and sends it the record only if it lacks it. */
async function ask<Result>(
  { id, record }: Read,
  task: (id: string, given?: ClusterRecord) => Promise<Result | undefined>,
): Promise<Result> {
  const result = (await task(id)) ?? (await task(id, await record))
  invariant(result !== undefined, 'the worker answers once it has the record')
  return result
}

async function readCluster(backend: UiBackend): Promise<ClusterRecord> {
  const { broker, recordedFor } = backend
  const inputFlags = backend.brokerFlag?.() ?? '--from PATH --flows FILE'
  if (broker === undefined) return { flows: [], directory: await backend.directory(), now: undefined, inputFlags }
  const now = broker.clock.now()
  const recorded = await readRecordedFlows(backend, undefined, { terms: [] }, now - windowMicros)
  return { ...recorded, now, inputFlags, recordedFor }
}
