/** Unpacks gzip, and decodes a whole input as text or recognizes it as an archive. */
import { constants } from 'node:buffer'
import { promisify } from 'node:util'
import { gunzip, gunzipSync, constants as zlib } from 'node:zlib'
import { decodeBytes, encodingOf } from '#base/decode-bytes'
import { errorCodeOf, Failure, undefinedOnError } from '#base/failure'
import { isGzip } from './peek-stream'

/** V8's maximum string length, about 512 MB. */
export const maxInputBytes = constants.MAX_STRING_LENGTH

/** The decoded input. `foreign` is for input that is not text, with a message that says what it is and how to fix it. */
export type DecodedInput =
  | { readonly kind: 'text'; readonly text: string; readonly encoding: string }
  | {
      readonly kind: 'foreign'
      readonly message: string
      readonly archive?: Archive
      /** The readable part of its start. That shows whether the file was meant as a manifest, and is never parsed. */
      readonly excerpt?: string
    }

type Archive = { readonly format: 'tar' | 'zip'; readonly bytes: Buffer }

/** `name` is the input's name in messages, and `remedy` is the advice when it is too large. */
export type InputName = { readonly name: string; readonly remedy: string }

/** Throws a `Failure` for corrupt or oversized gzip data. */
export async function decodeText(bytes: Buffer, named: InputName): Promise<DecodedInput> {
  const plain = isGzip(bytes) ? await decompress(bytes, named, maxUnpackedBytes(bytes.length)) : bytes
  const format = archiveFormatOf(plain)
  if (format === undefined) return decodePlain(plain)
  const command = format === 'zip' ? 'unzip FILE' : 'tar -xf FILE'
  const message = `is a ${format} archive, not text; unpack it (${command}) and pass the extracted files`
  return { kind: 'foreign', message, archive: { format, bytes: plain } }
}

const alwaysUnpackedBytes = 8e6
const maxExpansion = 200

export function maxUnpackedBytes(packedBytes: number): number {
  return Math.min(maxInputBytes, Math.max(alwaysUnpackedBytes, packedBytes * maxExpansion))
}

/** The start of a file's content, from the start of the file. It is empty for damaged gzip data. */
export function unpackedHead(head: Buffer): Buffer {
  try {
    return isGzip(head)
      ? gunzipSync(head.subarray(0, 4096), { finishFlush: zlib.Z_SYNC_FLUSH })
      : head.subarray(0, 16_384)
  } catch {
    return Buffer.alloc(0)
  }
}

/** Reads the signature of the two archive formats that Portolan opens. */
export function archiveFormatOf(head: Buffer): Archive['format'] | undefined {
  if (head.toString('latin1', 0, 4) === 'PK\x03\x04') return 'zip'
  return head.toString('latin1', 257, 262) === 'ustar' ? 'tar' : undefined
}

export function decompressionLimitError({ name, remedy }: InputName, maxBytes: number): Failure {
  if (maxBytes === maxInputBytes) return inputTooLargeFailure(name, remedy)
  return new Failure(
    'input.too-large',
    `${name} expands to more than ${maxExpansion} times its size; unpack it first if that is expected`,
  )
}

export function inputTooLargeFailure(name: string, remedy: string): Failure {
  const max = Math.floor(maxInputBytes / 1e6)
  return new Failure('input.too-large', `${name} contains more than ${max} MB, the size limit; ${remedy}`)
}

export async function decompress(bytes: Buffer, { name, remedy }: InputName, maxBytes: number): Promise<Buffer> {
  try {
    return await promisify(gunzip)(bytes, { maxOutputLength: maxBytes })
  } catch (error) {
    if (errorCodeOf(error) === 'ERR_BUFFER_TOO_LARGE') throw decompressionLimitError({ name, remedy }, maxBytes)
    throw gzipFailure(name, error)
  }
}

export function gzipFailure(name: string, error: unknown): Failure {
  const fact = errorCodeOf(error) === 'Z_BUF_ERROR' ? 'the gzip data ends too early' : 'its gzip data is damaged'
  return new Failure('input.unreadable', `${name} cannot be read: ${fact}; write the file again`, error)
}

function decodePlain(bytes: Buffer): DecodedInput {
  const text = undefinedOnError(() => decodeBytes(bytes, { fatal: true }))
  // No format that Portolan reads allows a null character, and UTF-16 without its mark is full of them.
  if (text !== undefined && !text.includes('\0'))
    return { kind: 'text', text: withLineFeeds(text), encoding: encodingOf(bytes) }
  const damaged = text ?? decodeBytes(bytes)
  const line = damaged.slice(0, damaged.search(/[\0\ufffd]/)).split('\n').length
  return {
    kind: 'foreign',
    message: `is not UTF-8 text (invalid bytes in line ${line}); save it as UTF-8, or unpack it if it is compressed`,
    excerpt: damaged.slice(0, 65_536).replaceAll(/[\0\ufffd]/g, ''),
  }
}

/** The parsers would read a file with CR line endings as one line. */
function withLineFeeds(text: string): string {
  return text.includes('\n') ? text : text.replaceAll('\r', '\n')
}
