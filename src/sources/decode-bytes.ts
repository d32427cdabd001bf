/** Turns bytes into text as the WHATWG standard does: UTF-8, unless a byte order mark says UTF-16, as PowerShell writes it. */

import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js'
import { Failure } from '#base/failure'
import { peek } from './peek-stream'

/** With `fatal`, invalid bytes throw a `TypeError`. Otherwise each becomes U+FFFD. `ignoreBOM` keeps the mark in the text. */
type DecodeOptions = { readonly fatal?: boolean; readonly ignoreBOM?: boolean }

export const encodingOf = (head: Uint8Array): string => getBOMEncoding(head) ?? 'utf-8'

export function decodeBytes(bytes: Uint8Array, options: DecodeOptions = {}): string {
  return new TextDecoder(encodingOf(bytes), options).decode(bytes)
}

export async function* decodeStream(
  bytes: AsyncIterable<Uint8Array>,
  options: DecodeOptions = {},
): AsyncGenerator<string> {
  const { head, whole } = await peek(bytes, 3)
  const decoder = new TextDecoder(encodingOf(head), options)
  for await (const chunk of whole) yield decoder.decode(chunk, { stream: true })
  yield decoder.decode()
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
