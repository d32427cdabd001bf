/** Keeps the newest part of each log in a bundle, compressed, until the objects show which logs matter. */

import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { parseLog } from '#objects/reports/log-reader'
import { decodeStream } from '../decode-stream'
import { isGzip, peek, unpack } from '../peek-stream'

/** `path` is inside the bundle. With `isTail`, the log has older lines. `problem` says why its end was not read. */
export type SavedLog = {
  readonly path: string
  readonly packed: Buffer
  readonly isTail: boolean
  readonly problem?: string | undefined
}

const maxSavedBytes = 512 * 1024
/** A small gzip file can expand for hours, so each has a limit, and all of a bundle share another. */
const maxUnpackedLogBytes = 100e6
export const maxUnpackedBundleBytes = 1e9

/** One file can have the logs of several containers, as `kubectl cluster-info dump` writes them. */
export async function readLogEnds(
  path: string,
  bytes: AsyncIterable<Uint8Array> | undefined,
  budget: { unpackedBytes: number },
): Promise<readonly SavedLog[]> {
  if (bytes === undefined) return [saveLog(path, '', 'is a link, or cannot be opened')]
  const logs: SavedLog[] = []
  let [text, size] = ['', 0]
  let problem: string | undefined
  const reduce = (): void => {
    const framed = framedLogsIn(text)
    logs.push(...framed.logs)
    // Either end can be the newest. Each is longer than what is saved, so that the seam is left out.
    const kept = 1.5 * maxSavedBytes
    text = framed.rest.length > 2 * kept ? framed.rest.slice(0, kept) + framed.rest.slice(-kept) : framed.rest
  }
  try {
    const { head, whole } = await peek(bytes)
    const maxBytes = isGzip(head) ? Math.min(maxUnpackedLogBytes, budget.unpackedBytes) : Number.POSITIVE_INFINITY
    for await (const part of decodeStream(unpack(whole))) {
      size += part.length
      if (isGzip(head)) budget.unpackedBytes -= part.length
      if (size > maxBytes) return [...logs, saveLog(path, '', 'unpacks to more than the size limit')]
      text += part
      if (text.length > 8 * maxSavedBytes) reduce()
    }
  } catch {
    // A damaged log must not cost the objects. A damaged archive fails at its next file.
    problem = 'is damaged'
    text = text.slice(0, text.lastIndexOf('\n') + 1)
  }
  reduce()
  return logs.length > 0 && problem === undefined ? logs : [...logs, saveLog(path, text, problem)]
}

/** The logs between the markers of `kubectl cluster-info dump`, and the text after the last one. */
export function framedLogsIn(text: string): { readonly logs: readonly SavedLog[]; readonly rest: string } {
  const logs: SavedLog[] = []
  let start = 0
  for (const { 0: marker, 1: container, 2: pod, index } of text.matchAll(
    /==== END logs for container (\S+) of pod (\S+) ====/g,
  )) {
    const lines =
      text
        .slice(start, index)
        .split(/==== START logs for container .*\r?\n/)
        .at(-1) ?? ''
    logs.push(saveLog(`${pod}/${container}.log`, lines))
    start = index + marker.length
  }
  return { logs, rest: text.slice(start) }
}

function saveLog(path: string, text: string, problem?: string): SavedLog {
  const isTail = text.length > maxSavedBytes
  const end = isTail ? newestPartOf(text) : text
  return { path, packed: Buffer.from(deflateRawSync(end, { level: 1 })), isTail, problem }
}

function newestPartOf(text: string): string {
  const [first = 0, middle = 0, last = 0] = [0, maxSavedBytes / 2, text.length - 16_000].map(
    (at) => parseLog(text.slice(at, at + 16_000).replace(/^.*/, '')).lines.findLast(({ time }) => time)?.time,
  )
  // The third time tells a reversed log from a clock that was set back once.
  if (last > 0 && first > last && first >= middle && middle >= last)
    return text.slice(0, text.lastIndexOf('\n', maxSavedBytes) + 1)
  // A line without its start can lack the word that marks a credential.
  return text.slice(-maxSavedBytes).replace(/^[^\n]*/, '')
}

export function textOfLog({ packed }: SavedLog): string {
  return inflateRawSync(packed).toString()
}
