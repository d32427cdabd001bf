/** Reads the lines that a person types. */

import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import type { Io } from '../io'

/** Returns undefined at the end of the input. */
export type ReadLine = (prompt: string) => Promise<string | undefined>

/**
 * Returns a reader of the lines on standard input.
 * The terminal edits a line until Enter. Call `close` to let the process end.
 */
export function openLineReader(io: Io): { readonly readLine: ReadLine; readonly close: () => Promise<void> } {
  const input = io.stdin instanceof Readable ? io.stdin : Readable.from(io.stdin)
  const reader = createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })
  const lines = reader[Symbol.asyncIterator]()
  return {
    async readLine(prompt) {
      io.out(prompt)
      return (await lines.next()).value
    },
    async close() {
      reader.close()
    },
  }
}
