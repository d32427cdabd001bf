/** `policy review --web`: serves the review on loopback, and writes the user's decisions to the checkout. */

import { openLog } from '#broker/log'
import { startReviewServer } from '#broker/review/start-review-server'
import { describeMap } from '#query/inbox/describe-map'
import { printScope } from '#query/inbox/prove-session'
import { openAnswerStore } from '#sources/policies/saved-answers'
import { waitForInterrupt } from '../broker/serving'
import type { ExitCode } from '../command'
import type { Io } from '../io'
import { version } from '../version'
import { createCheckoutReview, openCheckout } from './checkout-review'
import type { ReviewFlags } from './review-input'

/** Serves the review until the user interrupts it. `command` repeats the review, without its scope. */
export async function reviewInBrowser(
  io: Io,
  directory: string,
  flags: ReviewFlags,
  command: string,
): Promise<ExitCode> {
  const server = await serveReview(io, directory, flags, command)
  const interrupted = waitForInterrupt()
  io.out(`Review ${directory} in your browser: ${server.url}\n`)
  io.out('No file changes until you choose Write files. Press Ctrl-C to stop.\n')
  await interrupted
  await server.stop()
  return 0
}

export async function serveReview(
  io: Io,
  directory: string,
  flags: ReviewFlags,
  command: string,
): ReturnType<typeof startReviewServer> {
  const replaying = { ...io, stdin: replayable(io.stdin) }
  const open = (): ReturnType<typeof openCheckout> => openCheckout(replaying, directory, flags, command)
  const answers = openAnswerStore(directory, flags)
  // A damaged file ends the command here, as it does with -i.
  answers.read()
  const first = await open()
  const checkout = createCheckoutReview(io, { directory, answers, open, first })
  return startReviewServer({
    ...checkout,
    readMap: async () => describeMap(await checkout.read({})),
    server: {
      version,
      hasFlows: true,
      hasObjects: first.hasObjects,
      isSample: false,
      source: checkout.directory,
      writesTo: checkout.directory,
      keepsAnswers: true,
      warning: null,
      review: 'checkout',
      reviewCommand: command + printScope(flags),
    },
    log: openLog(io.err, 'error'),
  })
}

/** Buffers standard input, so that the user can have the input read again. */
function replayable(stdin: Io['stdin']): Io['stdin'] {
  let chunks: Promise<readonly Uint8Array[]> | undefined
  const readAll = async (): Promise<readonly Uint8Array[]> => {
    const all: Uint8Array[] = []
    for await (const chunk of stdin) all.push(chunk)
    return all
  }
  return {
    async *[Symbol.asyncIterator]() {
      chunks ??= readAll()
      yield* await chunks
    },
  }
}
