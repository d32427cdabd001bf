/** Prints the command that reviews a saved record. */

import { shellCommand } from '#base/shell-command'
import type { Io } from '../io'

export function printReviewCommand(io: Io, words: readonly string[], intro = 'To review it, run:'): void {
  const line = ['portolan', ...words].map((word) => shellCommand`${word}`).join(' ')
  io.err(`${intro}\n  ${line}\n`)
}
