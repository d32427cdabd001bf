/** Runs a command line in this process and captures its output. */
import { type CapturedOutput, captureOutput } from '#cli/capture'
import type { Io } from '#cli/io'
import { runPortolan } from '#cli/run-portolan'

/** Streams that discard output and provide no input. */
export const quietIo: Io = {
  out: () => {},
  err: () => {},
  stdin: (async function* () {})(),
  isTerminal: false,
}

/** `own` overrides parts of the command's environment, such as its input or terminal. The JSON of a review must match its schema. */
export async function runWords(
  words: readonly string[],
  own: Partial<Omit<Io, 'out' | 'err'>> = {},
): Promise<CapturedOutput> {
  const output = await captureOutput({ ...quietIo, ...own }, (io) => runPortolan(words, { ...io, ...own }))
  if (words[0] === 'policy' && words[1] === 'review' && output.out.startsWith('{')) {
    const { rejectInvalidReview } = await import('./review-schema')
    rejectInvalidReview(JSON.parse(output.out))
  }
  return output
}
