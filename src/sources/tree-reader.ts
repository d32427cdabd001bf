/** Reads each file of a source tree once, although a review checks it, parses it, traces it and compares it. */

import { readFileSync } from 'node:fs'
import { resolve } from '#system/paths'

/** Throws like `readFileSync`. The caller must not change the bytes. */
export type ReadBytes = (path: string) => Buffer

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
