/** Reads a large file, a pipe or standard input (`-`) in chunks, decompressing gzip. */

import { createReadStream } from 'node:fs'
import { notTextFailure } from '#base/decode-bytes'
import { errorCodeOf, errorMessageOf, Failure } from '#base/failure'
import { decodeStream } from './decode-stream'
import { archiveFormatOf, decodeText, gzipFailure } from './decode-text'
import { explainFileError } from './explain-file-error'
import { peek, unpack } from './peek-stream'
import {
  archiveMembersOf,
  kindOfPath,
  progressFromOptions,
  type ReadOptions,
  readStream,
  requireTextContent,
} from './read-text'

/** Throws a `Failure`, possibly midway, if the input is unreadable or is not text. */
export async function* readChunks(path: string, options: ReadOptions = {}): AsyncGenerator<string> {
  const name = path === '-' ? 'standard input' : path
  const progress = progressFromOptions(options)
  const bytes = path === '-' ? (options.stdin ?? process.stdin) : await openFile(path)
  let size = 0
  try {
    const { head, whole } = await peek(unpack(bytes))
    if (archiveFormatOf(head) !== undefined) {
      const named = { name, remedy: 'extract the files first' }
      const packed = await readStream(whole, named, progress)
      const decoded = await decodeText(packed, named)
      for (const member of await archiveMembersOf({ name, size: packed.length, decoded }))
        yield `${requireTextContent(member)}\n`
      return
    }
    for await (const text of decodeStream(whole, { fatal: true })) {
      size += text.length
      const done = size
      progress.report(() => `reading ${name}: ${Math.floor(done / 1e6)} MB so far`)
      yield text
    }
  } catch (error) {
    throw error instanceof Failure ? error : await explainChunk(path, name, error)
  }
}

async function openFile(path: string): Promise<AsyncIterable<Uint8Array>> {
  if ((await kindOfPath(path)) === 'folder') {
    throw new Failure('input.unreadable', `${path} is a directory; specify a file`)
  }
  return createReadStream(path, { highWaterMark: 512 * 1024 })
}

async function explainChunk(path: string, name: string, error: unknown): Promise<Failure> {
  if (errorCodeOf(error).startsWith('Z_')) return gzipFailure(name, error)
  if (error instanceof TypeError) return notTextFailure(name, error)
  if (path === '-')
    return new Failure('input.unreadable', `standard input cannot be read: ${errorMessageOf(error)}`, error)
  return explainFileError(path, error)
}
