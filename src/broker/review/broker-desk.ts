/** The cluster's review on a broker. The files come with each request and leave as an archive, so nothing is stored. */

import { randomUUID } from 'node:crypto'
import { invariant } from '#base/invariant'
import { microsPerSecond, printInstant } from '#flows/instant'
import { posix } from '#system/paths'
import type { ClusterReviewRequest } from '#wire/cluster-review-record'
import type { UiBackend } from '../ui/ui-backend'
import { readRecordedFlows } from '../ui/workload-flows'
import type { InboxFilesRequest } from './open-inbox'
import { packFiles } from './pack-files'
import type { ReviewDesk } from './review-desk'
import type { ClusterRecord, Upload } from './uploaded-inbox'

/** All viewers share one read of the record for this long, so that a decision needs no database query. */
const keepMs = 5 * 60_000
const windowMicros = 14 * 86_400 * microsPerSecond

type Read = { readonly id: string; readonly at: string; readonly record: Promise<ClusterRecord> }

export function openBrokerDesk(backend: UiBackend): ReviewDesk {
  let latest: Read | undefined
  const readRecord = ({ isFresh }: ClusterReviewRequest): Read => {
    if (latest !== undefined && !isFresh) return latest
    const read = { id: randomUUID(), at: printInstant(backend.clock.now()), record: readCluster(backend) }
    const forget = (): void => {
      if (latest === read) latest = undefined
    }
    read.record.then(() => setTimeout(forget, keepMs).unref(), forget)
    latest = read
    return read
  }
  const uploadOf = ({ directory = 'policies', files }: ClusterReviewRequest): Upload =>
    (files === undefined && backend.defaultUpload) || { directory, files }
  /** Runs a task in the worker, and sends it the record only if it lacks it. */
  const ask = async <Result>(
    { record }: Read,
    task: (given?: ClusterRecord) => Promise<Result | undefined>,
  ): Promise<Result> => {
    const result = (await task()) ?? (await task(await record))
    invariant(result !== undefined, 'the worker answers once it has the record')
    return result
  }
  const sessionOf = ({ start, direction, rounds }: ClusterReviewRequest) => ({ start, direction, rounds })
  return {
    async screen(request) {
      const read = readRecord(request)
      const asked = { id: read.id, upload: uploadOf(request), session: sessionOf(request) }
      const listsUsual = request.listsUsual === true
      const result = await ask(read, (given) =>
        backend.analyze(backend.current(), 'inboxScreen', asked, listsUsual, given),
      )
      return { ...result, readAt: read.at }
    },
    async files(request) {
      const read = readRecord(request)
      const session: InboxFilesRequest = { ...sessionOf(request), omitsPullRequest: request.omitsPullRequest }
      const asked = { id: read.id, upload: uploadOf(request), session }
      const result = await ask(read, (given) => backend.analyze(backend.current(), 'inboxFiles', asked, given))
      const { directory, files = [] } = asked.upload
      const texts = new Map<string, string | null>([
        ...files.map(({ path, text }) => [posix.join(directory, path), text] as const),
        ...result.changes.map(({ path, after }) => [path, after] as const),
      ])
      const archive = await packFiles([...texts].flatMap(([path, text]) => (text === null ? [] : { path, text })))
      return { ...result, archive }
    },
    access(request, question) {
      const read = readRecord(request)
      const asked = { id: read.id, upload: uploadOf(request), session: sessionOf(request) }
      return ask(read, (given) => backend.analyze(backend.current(), 'inboxAccess', asked, question, given))
    },
    preview(request, question) {
      const read = readRecord(request)
      const asked = { id: read.id, upload: uploadOf(request), session: sessionOf(request) }
      return ask(read, (given) => backend.analyze(backend.current(), 'inboxPreview', asked, question, given))
    },
  }
}

async function readCluster(backend: UiBackend): Promise<ClusterRecord> {
  if (backend.broker === undefined) return { flows: [], directory: await backend.directory(), now: undefined }
  const now = backend.broker.clock.now()
  return { ...(await readRecordedFlows(backend, undefined, { terms: [] }, now - windowMicros)), now }
}
