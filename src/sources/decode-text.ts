/** Decodes UTF-8, UTF-16 and gzip input to text. Other formats are rejected with a suggested fix. */
import { constants, isUtf8 } from 'node:buffer'
import { promisify } from 'node:util'
import { gunzip, gunzipSync, constants as zlib } from 'node:zlib'
import { errorCodeOf, Failure } from '#base/failure'

/** V8's maximum string length, about 512 MB. */
export const maxInputBytes = constants.MAX_STRING_LENGTH

/** The decoded input. `foreign` is for input that is not text, with a message that says what it is and how to fix it. */
export type DecodedInput =
  | { readonly kind: 'text'; readonly text: string; readonly isUtf16?: true }
  | {
      readonly kind: 'foreign'
      readonly message: string
      readonly archive?: Archive
      /** Set for an encoding such as Windows-1252: the text as kubectl reads it, with U+FFFD for each invalid byte. */
      readonly lossyText?: string
      /** Set for null bytes or broken UTF-16: the start of the input without them, which shows what it was meant to be. */
      readonly excerpt?: string
    }

type ForeignInput = Extract<DecodedInput, { readonly kind: 'foreign' }>

type Archive = { readonly format: 'tar' | 'zip'; readonly bytes: Buffer }

/** `name` is the input's name in messages, and `remedy` is the advice when it is too large. */
export type InputName = { readonly name: string; readonly remedy: string }

/** Throws a `Failure` for corrupt or oversized gzip data. */
export async function decodeText(bytes: Buffer, named: InputName): Promise<DecodedInput> {
  const plain = isGzip(bytes) ? await decompress(bytes, named, maxUnpackedBytes(bytes.length)) : bytes
  const decoded = decodePlain(plain)
  const format = detectArchiveFormat(plain)?.format
  return format === undefined || decoded.kind === 'text' ? decoded : { ...decoded, archive: { format, bytes: plain } }
}

/** Returns the text as kubectl decodes it: UTF-16 after a byte order mark, and otherwise UTF-8, whose mark is kept. */
export function decodeLeniently(bytes: Buffer): string {
  const encoding = utf16EncodingOf(bytes)
  return encoding === undefined ? bytes.toString() : new TextDecoder(encoding).decode(bytes)
}

function utf16EncodingOf(bytes: Buffer): 'utf-16le' | 'utf-16be' | undefined {
  if (startsWith(bytes, [0xff, 0xfe])) return 'utf-16le'
  return startsWith(bytes, [0xfe, 0xff]) ? 'utf-16be' : undefined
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

export function isGzip(bytes: Buffer): boolean {
  return startsWith(bytes, [0x1f, 0x8b])
}

export function detectArchiveFormat(bytes: Buffer): Packing | undefined {
  const packing = packings.find(({ magic }) => startsWith(bytes, magic))
  return packing ?? (isTarHeader(bytes) ? { magic: [], what: 'a tar archive', format: 'tar' } : undefined)
}

/** The v7 format lacks the mark, so only its checksum shows it. That counts its own field as spaces. */
function isTarHeader(bytes: Buffer): boolean {
  if (bytes.toString('latin1', 257, 262) === 'ustar') return true
  if (bytes[511] !== 0) return false
  const sum = bytes.subarray(0, 512).reduce((total, byte, at) => total + (at >= 148 && at < 156 ? 32 : byte), 0)
  return Number.parseInt(bytes.toString('latin1', 148, 156), 8) === sum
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
  const encoding = utf16EncodingOf(bytes)
  if (encoding !== undefined) return decodeUtf16(bytes, encoding)
  const packed = detectArchiveFormat(bytes)
  const command = packed?.format === 'zip' ? 'unzip FILE' : 'tar -xf FILE for a tar archive'
  if (packed) return foreign(`is ${packed.what}, not text; unpack it (${command}) and pass the extracted files`)
  if (bytes.subarray(0, 8192).includes(0)) return { ...refuseNulls(bytes), excerpt: excerptOf(bytes) }
  const start = startsWith(bytes, [0xef, 0xbb, 0xbf]) ? 3 : 0
  const text = withLineFeeds(bytes.toString('utf8', start))
  return isUtf8(bytes) ? { kind: 'text', text } : { ...refuseEncoding(bytes), lossyText: text }
}

function excerptOf(bytes: Buffer): string {
  return bytes.toString('utf8', 0, 65_536).replaceAll('\0', '').replaceAll('\ufffd', '')
}

/** The parsers would read a file with CR line endings as one line. */
function withLineFeeds(text: string): string {
  return text.includes('\n') ? text : text.replaceAll('\r', '\n')
}

function decodeUtf16(bytes: Buffer, encoding: 'utf-16le' | 'utf-16be'): DecodedInput {
  try {
    return {
      kind: 'text',
      text: withLineFeeds(new TextDecoder(encoding, { fatal: true }).decode(bytes)),
      isUtf16: true,
    }
  } catch {
    const message =
      'has a UTF-16 byte order mark but is not valid UTF-16; write it as UTF-8, or write the whole file again'
    return { ...foreign(message), excerpt: excerptOf(bytes) }
  }
}

type Packing = {
  readonly magic: readonly number[]
  readonly what: string
  readonly format?: Archive['format']
}

const packings: readonly Packing[] = [
  { magic: [0x50, 0x4b, 0x03, 0x04], what: 'a zip archive', format: 'zip' },
  { magic: [0x28, 0xb5, 0x2f, 0xfd], what: 'compressed with zstd' },
  { magic: [0xfd, 0x37, 0x7a, 0x58, 0x5a], what: 'compressed with xz' },
  { magic: [0x42, 0x5a, 0x68, 0x39], what: 'compressed with bzip2' },
]

function refuseNulls(bytes: Buffer): ForeignInput {
  const isWide = bytes.length > 3 && (bytes[0] === 0) !== (bytes[1] === 0) && (bytes[2] === 0) !== (bytes[3] === 0)
  if (isWide) return foreign('looks like UTF-16 text without a byte order mark; write it as UTF-8')
  return foreign('is a binary file, not text; provide YAML, JSON or a ruleset as its command prints it')
}

function refuseEncoding(bytes: Buffer): ForeignInput {
  let line = 1
  for (let start = 0; ; line++) {
    const newline = bytes.indexOf(10, start)
    if (newline < 0 || !isUtf8(bytes.subarray(start, newline))) break
    start = newline + 1
  }
  return foreign(`is not UTF-8 text (invalid bytes in line ${line}); write it as UTF-8`)
}

function foreign(message: string): ForeignInput {
  return { kind: 'foreign', message }
}

function startsWith(bytes: Buffer, magic: readonly number[]): boolean {
  return bytes.length >= magic.length && magic.every((byte, index) => bytes[index] === byte)
}
