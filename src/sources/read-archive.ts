/** Streams the files and links of a tar or zip archive. Nothing is written to disk. */

import { on } from 'node:events'
import { pipeline, Readable } from 'node:stream'
import { promisify } from 'node:util'
import type { Entry, ZipFile } from 'yauzl'
import { errorMessageOf, Failure } from '#base/failure'
import { posix } from '#system/paths'
import {
  type DecodedInput,
  decodeText,
  decompress,
  decompressionLimitError,
  type InputName,
  maxUnpackedBytes,
} from './decode-text'
import { isGzip, unpack } from './peek-stream'

type Bytes = AsyncIterable<Uint8Array>

/** A zip archive has its index at the end, so it needs a path or a buffer. `size` is the packed size that is known so far. */
export type ArchiveSource = { readonly size: () => number } & (
  | { readonly tar: Bytes }
  | { readonly zip: string | Buffer }
)

export type ArchiveFile = {
  /** The name in messages, and the path inside the archive or directory. */
  readonly name: string
  readonly path: string
  /** For a link that is not followed, the path that it names. */
  readonly target?: string | undefined
  /** Undefined for a link or a device. */
  readonly open: () => Promise<Bytes | undefined>
  /** `opened` is the result of `open`, which an archive can give only once. */
  readonly read: (
    opened?: Bytes,
  ) => Promise<{ readonly name: string; readonly size: number; readonly decoded: DecodedInput }>
}

type Packed = {
  readonly path: string
  readonly target?: string
  readonly size: number
  readonly open: () => Promise<Bytes>
}

const maxArchiveBytes = 20e9

/** Files are named `ARCHIVE/PATH`, and hidden ones are skipped. Those that are read whole share one size limit. */
export async function* archiveFiles(source: ArchiveSource, named: InputName): AsyncGenerator<ArchiveFile> {
  let [totalBytes, keptBytes, visibleFiles] = [0, 0, 0]
  let hidden: string | undefined
  const explain = (error: unknown): Failure => {
    const message = `${named.name} is a damaged or unsupported ${'tar' in source ? 'tar' : 'zip'} archive: ${errorMessageOf(error)}`
    return error instanceof Failure ? error : new Failure('input.unreadable', message, error)
  }
  async function* bytesOf({ open }: Packed): Bytes {
    try {
      yield* await open()
    } catch (error) {
      throw explain(error)
    }
  }
  const readWhole = async (name: string, opened: Bytes): ReturnType<ArchiveFile['read']> => {
    const chunks: Uint8Array[] = []
    for await (const chunk of opened) {
      keptBytes += chunk.length
      if (keptBytes >= maxUnpackedBytes(source.size()))
        throw decompressionLimitError(named, maxUnpackedBytes(source.size()))
      chunks.push(chunk)
    }
    let bytes: Buffer = Buffer.concat(chunks)
    while (isGzip(bytes)) {
      bytes = await decompress(bytes, { ...named, name }, Math.max(1, maxUnpackedBytes(source.size()) - keptBytes))
      keptBytes += bytes.length
    }
    return { name, size: bytes.length, decoded: await decodeText(bytes, { ...named, name }) }
  }
  try {
    for await (const file of 'tar' in source ? tarFiles(source.tar, named.name) : zipFiles(source.zip)) {
      totalBytes += file.size
      if (totalBytes > maxArchiveBytes)
        throw new Failure(
          'input.too-large',
          `${named.name} unpacks to more than ${maxArchiveBytes / 1e9} GB, the size limit; ${named.remedy}`,
        )
      hidden ??= /^(?:.*?\/)??\.[^./][^/]*(?=\/)/.exec(file.path)?.[0]
      if (/(?:^|\/)\.[^./]/.test(file.path)) continue
      visibleFiles++
      const path = file.path.replace(/^\.\//, '')
      const name = `${named.name}/${path}`
      yield {
        name,
        path,
        target: file.target,
        open: async () => bytesOf(file),
        read: (opened = bytesOf(file)) => readWhole(name, opened),
      }
    }
    if (visibleFiles === 0 && hidden !== undefined)
      throw new Failure(
        'input.unreadable',
        `${named.name} has only hidden files, which are skipped; extract it, and pass the directory ${hidden}`,
      )
  } catch (error) {
    throw explain(error)
  }
}

async function* tarFiles(bytes: Bytes, archive: string): AsyncGenerator<Packed> {
  // The v7 format needs this option, which the types lack.
  const options: object = { allowUnknownFormat: true }
  const entries = (await import('tar-stream')).extract(options)
  let tail = Buffer.alloc(0)
  async function* watched(): Bytes {
    for await (const chunk of unpack(bytes)) {
      tail = Buffer.concat([tail, chunk.subarray(-512)]).subarray(-512)
      yield chunk
    }
  }
  // The loop over the archive throws the errors of the pipeline and of each entry.
  pipeline(Readable.from(watched(), { objectMode: false }), entries, () => {})
  for await (const entry of entries) {
    entry.on('error', () => {})
    const { type, name, linkname, size = 0 } = entry.header
    const chunks = (entry as Bytes)[Symbol.asyncIterator]()
    // Closing an entry early would destroy the archive, so its reader gets no `return`.
    const rest: Bytes = { [Symbol.asyncIterator]: () => ({ next: () => chunks.next() }) }
    if (type === 'file') yield { path: name, size, open: async () => rest }
    if (type === 'link' || type === 'symlink') {
      const target = posix.join(type === 'link' ? '' : posix.dirname(name), linkname ?? '')
      yield { path: name, target, size: 0, open: async () => rest }
    }
    while ((await chunks.next()).done !== true);
  }
  if (tail.some((byte) => byte !== 0))
    throw new Failure(
      'input.unreadable',
      `${archive} ends too early, without the end marker of a tar archive; copy it again`,
    )
}

async function* zipFiles(source: string | Buffer): AsyncGenerator<Packed> {
  const yauzl = await import('yauzl')
  const options = { lazyEntries: true }
  const zip = await (typeof source === 'string'
    ? promisify<string, object, ZipFile>(yauzl.open)(source, options)
    : promisify<Buffer, object, ZipFile>(yauzl.fromBuffer)(source, options))
  const open = promisify<Entry, Readable>(zip.openReadStream.bind(zip))
  const entries = on(zip, 'entry', { close: ['end'] })
  zip.readEntry()
  for await (const [entry] of entries) {
    if (!entry.fileName.endsWith('/'))
      yield { path: entry.fileName, size: entry.uncompressedSize, open: () => open(entry) }
    zip.readEntry()
  }
}
