/** Reads error text or a whole log from standard input, as a stream. */

import { errorCodeOf, Failure } from '#base/failure'
import { compactLineOf } from '#flows/hubble/compact-line'
import { describeCutLines } from '#objects/reports/log-reader'
import type { Symptom } from '#objects/reports/symptom'
import { createSymptomCounter } from '#objects/reports/symptom-counter'
import { decodeStream } from '#sources/decode-stream'
import { unpack } from '#sources/peek-stream'
import type { Io } from '../io'

const patienceMs = 2000

/** A log can have a few bytes that are not text, such as a scanner's request, so only its start must be text. */
export async function readSymptoms(io: Io): Promise<readonly Symptom[]> {
  const counter = createSymptomCounter(compactLineOf)
  let isEmpty = true
  try {
    for await (const text of decodeStream(unpack(untilInterrupt(io)))) {
      if (isEmpty && isBinary(text.slice(0, 4096)))
        throw new Failure('input.unreadable', 'standard input is not text; if the log is compressed, unpack it first')
      isEmpty &&= text.trim() === ''
      counter.add(text)
    }
  } catch (error) {
    if (!errorCodeOf(error).startsWith('Z_')) throw error
    throw new Failure('input.unreadable', 'standard input has damaged gzip data; pipe it through zcat to read a part')
  }
  if (isEmpty)
    throw new Failure(
      'input.unreadable',
      'standard input is empty; add 2>&1 if the command prints its error to standard error, or --previous for a container that restarted',
    )
  const symptoms = counter.finish()
  if (counter.cutLines() > 0) io.err(`warning: ${describeCutLines(counter.cutLines())} was not read\n`)
  return symptoms
}

/** `kubectl logs -f` never ends, so Ctrl-C ends the input instead of the command. A second one ends the command. */
async function* untilInterrupt({ stdin, err }: Io): AsyncGenerator<Uint8Array> {
  const timer = setTimeout(
    () => err('waiting for the end of the log; press Ctrl-C to get the answer now\n'),
    patienceMs,
  )
  let isInterrupted = false
  const interrupt = (): void => {
    isInterrupted = true
    process.stdin.destroy()
  }
  if (stdin === process.stdin) process.once('SIGINT', interrupt)
  try {
    yield* stdin
  } catch (error) {
    if (!isInterrupted) throw error
  } finally {
    clearTimeout(timer)
    process.off('SIGINT', interrupt)
  }
}

function isBinary(text: string): boolean {
  return [...text].filter((character) => character === '\0' || character === '\ufffd').length > text.length / 10
}
