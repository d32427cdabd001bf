/** Reads each file of a source tree once, although a review checks it, parses it, traces it and compares it. */

import { readFileSync } from 'node:fs'
import { decodeBytes } from '#base/decode-bytes'
import { memoize } from '#base/memoize'
import { resolve } from '#system/paths'

/** Throws like `readFileSync`. The caller must not change the bytes. */
export type ReadBytes = (path: string) => Buffer

/** The text of a file, with its byte order mark. Each invalid byte becomes U+FFFD. The steps that share the bytes share the text. */
export const textOfBytes = memoize((bytes: Buffer): string => decodeBytes(bytes, { ignoreBOM: true }))

/** Larger files are rare, and keeping them would cost more memory than it saves time. */
const maxKeptBytes = 256 * 1024

/** The reader returns a file as it first found it, so it cannot show whether the file has changed. */
export function createTreeReader(): ReadBytes {
  const known = new Map<string, Buffer>()
  return (path) => {
    const key = resolve(path)
    const bytes = known.get(key) ?? readFileSync(path)
    if (bytes.length <= maxKeptBytes) known.set(key, bytes)
    return bytes
  }
}
