/** SHA-256 in the two encodings that chain names use: RFC 4648 base32 and hex. */
import { sha256 } from '@noble/hashes/sha2.js'

const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ234567'

/** The first `length` base32 digits (upper case, no padding) of the text's SHA-256; `length` is at most 51. */
export function sha256Base32(text: string, length: number): string {
  const bytes = digestOf(text)
  const digits: number[] = []
  let buffer = 0
  let bits = 0
  for (let index = 0; digits.length < length; index++) {
    buffer = ((buffer << 8) | (bytes[index] ?? 0)) & 0xffff
    bits += 8
    while (bits >= 5 && digits.length < length) {
      bits -= 5
      digits.push(alphabet.charCodeAt((buffer >>> bits) & 31))
    }
  }
  return String.fromCharCode(...digits)
}

/** The first `length` upper-case hex digits of the text's SHA-256. */
export function sha256Hex(text: string, length: number): string {
  const bytes = digestOf(text).subarray(0, Math.ceil(length / 2))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))
    .join('')
    .slice(0, length)
    .toUpperCase()
}

/** A global in Node and in browsers. Pure modules compile without the types of either. */
declare const TextEncoder: new () => {
  encode(text: string): Uint8Array
  encodeInto(text: string, into: Uint8Array): { read: number; written: number }
}

const [initial, hasher] = [sha256.create(), sha256.create()]
const encoder = new TextEncoder()
const [input, output] = [new Uint8Array(1024), new Uint8Array(32)]

/** Reuses its buffers, because allocating them costs more than hashing a short name. The next call overwrites the result. */
function digestOf(text: string): Uint8Array {
  const { read, written } = encoder.encodeInto(text, input)
  const bytes = read === text.length ? input.subarray(0, written) : encoder.encode(text)
  initial._cloneInto(hasher).update(bytes).digestInto(output)
  return output
}
