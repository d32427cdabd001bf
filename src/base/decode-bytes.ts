/** Turns bytes into text as the WHATWG standard does: UTF-8, unless a byte order mark says UTF-16, as PowerShell writes it. */

import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js'
import { Failure } from './failure'

/** With `fatal`, invalid bytes throw a `TypeError`. Otherwise each becomes U+FFFD. `ignoreBOM` keeps the mark in the text. */
export type DecodeOptions = { readonly fatal?: boolean; readonly ignoreBOM?: boolean }

export const encodingOf = (head: Uint8Array): string => getBOMEncoding(head) ?? 'utf-8'

/** `head` has the first bytes of the input. */
export function createDecoder(head: Uint8Array, options: DecodeOptions): InstanceType<typeof TextDecoder> {
  return new TextDecoder(encodingOf(head), options)
}

export function decodeBytes(bytes: Uint8Array, options: DecodeOptions = {}): string {
  return createDecoder(bytes, options).decode(bytes)
}

/** Decodes a file that Portolan may write again. The text keeps its byte order mark, and no byte is replaced. */
export function decodeEditable(bytes: Uint8Array, name: string): string {
  try {
    return decodeBytes(bytes, { fatal: true, ignoreBOM: true })
  } catch (error) {
    throw notTextFailure(name, error)
  }
}

export function notTextFailure(name: string, cause?: unknown): Failure {
  return new Failure('input.unreadable', `${name} is not UTF-8 text; save it as UTF-8`, cause)
}
